Parameters:
  Version: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, 1]
  V3: !Equals [!Ref Version, 3]
Resources:
  Topic: {Type: AWS::SNS::Topic}
  Single:
    Type: AWS::CloudWatch::Alarm
    Properties:
      AlarmName: !If [V3, second, first]
      AlarmDescription: !If [V1, busy, !Ref AWS::NoValue]
      AlarmActions: !If [V1, [!Ref Topic], !Ref AWS::NoValue]
      Namespace: AWS/EC2
      MetricName: CPUUtilization
      Dimensions: [{Name: AutoScalingGroupName, Value: web}]
      Statistic: !If [V1, Average, !Ref AWS::NoValue]
      ExtendedStatistic: !If [V1, !Ref AWS::NoValue, p90]
      Period: 300
      EvaluationPeriods: 2
      ComparisonOperator: GreaterThanThreshold
      Threshold: !If [V1, 60.5, 70]
      Tags: [{Key: !If [V1, first, second], Value: x}]
  Math:
    Type: AWS::CloudWatch::Alarm
    Properties:
      ActionsEnabled: !If [V1, false, true]
      Metrics:
        - {Id: m, ReturnData: false, MetricStat: {Metric: {Namespace: App, MetricName: Errors}, Period: 300, Stat: Sum}}
        - {Id: e, Expression: !If [V1, m * 2, m * 3]}
      EvaluationPeriods: 1
      ComparisonOperator: LessThanThreshold
      Threshold: 1
      TreatMissingData: notBreaching
  Composite:
    Type: AWS::CloudWatch::CompositeAlarm
    Properties:
      AlarmRule: !If [V1, !Sub "ALARM(${Single})", !Sub "ALARM(${Single}) OR ALARM(${Math})"]
      ActionsSuppressor: !If [V1, !Ref Math, !Ref AWS::NoValue]
      ActionsSuppressorWaitPeriod: !If [V1, 60, !Ref AWS::NoValue]
      ActionsSuppressorExtensionPeriod: !If [V1, 60, !Ref AWS::NoValue]
      OKActions: [!Ref Topic]
  Dashboard:
    Type: AWS::CloudWatch::Dashboard
    Properties:
      DashboardName: !If [V3, named, !Ref AWS::NoValue]
      DashboardBody: !Sub '{"widgets": [{"type": "text", "properties": {"markdown": "${Version}"}}]}'
