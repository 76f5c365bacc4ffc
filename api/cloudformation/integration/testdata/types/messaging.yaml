Parameters:
  Version: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, "1"]
  V3: !Equals [!Ref Version, "3"]
Resources:
  Dead:
    Type: AWS::SQS::Queue
    Properties: {RedriveAllowPolicy: !If [V1, {redrivePermission: allowAll}, !Ref AWS::NoValue], FifoQueue: false}
  Queue:
    Type: AWS::SQS::Queue
    Properties:
      QueueName: !If [V3, new, old]
      DelaySeconds: !If [V1, 5, !Ref AWS::NoValue]
      VisibilityTimeout: !If [V1, 60, 90]
      KmsDataKeyReusePeriodSeconds: 300
      SqsManagedSseEnabled: !If [V1, false, !Ref AWS::NoValue]
      RedrivePolicy: !If [V1, {deadLetterTargetArn: !GetAtt Dead.Arn, maxReceiveCount: 3}, !Ref AWS::NoValue]
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  Fifo:
    Type: AWS::SQS::Queue
    Properties:
      FifoQueue: true
      ContentBasedDeduplication: !If [V1, true, !Ref AWS::NoValue]
      DeduplicationScope: !If [V1, messageGroup, !Ref AWS::NoValue]
      FifoThroughputLimit: !If [V1, perMessageGroupId, !Ref AWS::NoValue]
  QueuePolicy:
    Type: AWS::SQS::QueuePolicy
    Properties:
      Queues: !If [V1, [!Ref Queue, !Ref Dead], [!Ref Queue, !Ref Fifo]]
      PolicyDocument:
        Statement: [{Sid: !Sub "V${Version}", Effect: Allow, Principal: {Service: sns.amazonaws.com}, Action: sqs:SendMessage, Resource: "*"}]
  Topic:
    Type: AWS::SNS::Topic
    Properties:
      TopicName: !If [V3, new, old]
      DisplayName: !If [V1, First, !Ref AWS::NoValue]
      SignatureVersion: !If [V1, "2", !Ref AWS::NoValue]
      TracingConfig: PassThrough
      Subscription: !If [V1, [{Protocol: sqs, Endpoint: !GetAtt Dead.Arn}], []]
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  Ordered:
    Type: AWS::SNS::Topic
    Properties:
      FifoTopic: true
      ContentBasedDeduplication: !If [V1, true, !Ref AWS::NoValue]
      FifoThroughputScope: !If [V1, MessageGroup, !Ref AWS::NoValue]
      Subscription: !If [V1, !Ref AWS::NoValue, [{Protocol: sqs, Endpoint: !GetAtt Fifo.Arn}]]
  Subscription:
    Type: AWS::SNS::Subscription
    Properties:
      TopicArn: !Ref Topic
      Protocol: sqs
      Endpoint: !GetAtt Queue.Arn
      Region: !Ref AWS::Region
      RawMessageDelivery: !If [V1, true, !Ref AWS::NoValue]
      RedrivePolicy: !If [V1, {deadLetterTargetArn: !GetAtt Dead.Arn}, !Ref AWS::NoValue]
      FilterPolicyScope: !If [V1, MessageBody, !Ref AWS::NoValue]
      FilterPolicy: !If [V1, {order: {state: [paid]}}, {state: [paid]}]
  TopicPolicy:
    Type: AWS::SNS::TopicPolicy
    Properties:
      Topics: [!Ref Topic]
      PolicyDocument:
        Statement: [{Sid: !Sub "V${Version}", Effect: Allow, Principal: {Service: events.amazonaws.com}, Action: sns:Publish, Resource: !Ref Topic}]
  OrderedPolicy:
    Type: AWS::SNS::TopicInlinePolicy
    Properties:
      TopicArn: !Ref Ordered
      PolicyDocument:
        Statement: [{Sid: !Sub "V${Version}", Effect: Allow, Principal: {AWS: !Ref AWS::AccountId}, Action: sns:Publish, Resource: !Ref Ordered}]
  Bus:
    Type: AWS::Events::EventBus
    Properties:
      Name: !If [V3, new, old]
      Description: !If [V1, first, !Ref AWS::NoValue]
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  OpenBus:
    Type: AWS::Events::EventBus
    Properties:
      Name: open
      Policy: !If
        - V3
        - !Ref AWS::NoValue
        - Statement: [{Sid: !Sub "V${Version}", Effect: Allow, Principal: "*", Action: events:PutEvents, Resource: "*"}]
  Permission:
    Type: AWS::Events::EventBusPolicy
    Properties:
      EventBusName: !Ref Bus
      StatementId: plain
      Action: events:PutEvents
      Principal: !If [V1, "*", "111122223333"]
      Condition: !If [V1, {Type: StringEquals, Key: aws:PrincipalOrgID, Value: o-1234567890}, !Ref AWS::NoValue]
  Statement:
    Type: AWS::Events::EventBusPolicy
    Properties:
      EventBusName: !Ref Bus
      StatementId: full
      Statement: {Effect: !If [V1, Allow, Deny], Principal: {AWS: "arn:aws:iam::444455556666:root"}, Action: events:PutEvents, Resource: !GetAtt Bus.Arn}
  Rule:
    Type: AWS::Events::Rule
    Properties:
      Name: orders
      EventBusName: !If [V1, !Ref Bus, !GetAtt Bus.Arn]
      Description: !If [V1, first, !Ref AWS::NoValue]
      State: !If [V1, DISABLED, !Ref AWS::NoValue]
      EventPattern: {source: [!Sub "app${Version}"]}
      Targets:
        - {Id: fifo, Arn: !GetAtt Fifo.Arn, SqsParameters: {MessageGroupId: !Ref Version}, RetryPolicy: {MaximumRetryAttempts: 0}}
        - !If
          - V1
          - {Id: topic, Arn: !Ref Topic, InputTransformer: {InputPathsMap: {id: $.id}, InputTemplate: '"<id>"'}}
          - {Id: log, Arn: !GetAtt Group.Arn, DeadLetterConfig: {Arn: !GetAtt Dead.Arn}}
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  Schedule:
    Type: AWS::Events::Rule
    Properties: {ScheduleExpression: !If [V1, rate(1 day), rate(2 days)]}
  Group:
    Type: AWS::Logs::LogGroup
    Properties:
      LogGroupName: !If [V3, /app/new, !Ref AWS::NoValue]
      LogGroupClass: STANDARD
      RetentionInDays: !If [V1, 7, !Ref AWS::NoValue]
      ResourcePolicyDocument: !If
        - V1
        - Statement: [{Effect: Allow, Principal: {Service: events.amazonaws.com}, Action: logs:PutLogEvents, Resource: "*"}]
        - !Ref AWS::NoValue
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  Protected: # has no stream, which could not be deleted
    Type: AWS::Logs::LogGroup
    Properties:
      DeletionProtectionEnabled: !If [V1, true, !Ref AWS::NoValue]
  Stream:
    Type: AWS::Logs::LogStream
    Properties: {LogGroupName: !Ref Group, LogStreamName: main}
  Filter:
    Type: AWS::Logs::MetricFilter
    Properties:
      LogGroupName: !Ref Group
      FilterPattern: !If [V1, '{ $.level = "error" }', ""]
      MetricTransformations:
        - !If
          - V1
          - {MetricName: Errors, MetricNamespace: App, MetricValue: "1", Dimensions: [{Key: Host, Value: $.host}]}
          - {MetricName: Lines, MetricNamespace: App, MetricValue: "1", DefaultValue: 0, Unit: Count}
  LogsPolicy:
    Type: AWS::Logs::ResourcePolicy
    Properties:
      PolicyName: !If [V3, new, old]
      PolicyDocument: !Sub |
        {"Statement": [{"Sid": "V${Version}", "Effect": "Allow", "Principal": {"Service": "events.amazonaws.com"}, "Action": "logs:PutLogEvents", "Resource": "*"}]}
