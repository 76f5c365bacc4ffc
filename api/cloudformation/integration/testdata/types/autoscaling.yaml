Parameters:
  Version: {Type: String}
  ImageId: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, 1]
  V3: !Equals [!Ref Version, 3]
Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Properties: {CidrBlock: 10.0.0.0/16}
  A:
    Type: AWS::EC2::Subnet
    Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.1.0/24, AvailabilityZone: test-1a}
  B:
    Type: AWS::EC2::Subnet
    Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.2.0/24, AvailabilityZone: test-1b}
  Topic: {Type: AWS::SNS::Topic}
  Targets:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties: {VpcId: !Ref Vpc, Protocol: HTTP, Port: !If [V3, 81, 80]}
  Configuration:
    Type: AWS::AutoScaling::LaunchConfiguration
    Properties:
      ImageId: !Ref ImageId
      InstanceType: !If [V3, t3.small, t3.micro]
      InstanceMonitoring: false
      MetadataOptions: {HttpTokens: required}
      UserData: {"Fn::Base64": hello}
  Template:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateData: {ImageId: !Ref ImageId, InstanceType: !If [V1, t3.micro, t3.small]}
  Group:
    Type: AWS::AutoScaling::AutoScalingGroup
    UpdatePolicy:
      AutoScalingRollingUpdate: {MinInstancesInService: 1, SuspendProcesses: [AZRebalance]}
    Properties:
      MinSize: 1
      MaxSize: !If [V1, 2, 3]
      DesiredCapacity: 1
      LaunchTemplate: {LaunchTemplateId: !Ref Template, Version: !GetAtt Template.LatestVersionNumber}
      VPCZoneIdentifier: !If [V1, [!Ref A], [!Ref B]]
      TargetGroupARNs: [!Ref Targets]
      Cooldown: !If [V1, 60, !Ref AWS::NoValue]
      DefaultInstanceWarmup: !If [V1, 30, !Ref AWS::NoValue]
      HealthCheckGracePeriod: !If [V1, 30, 60]
      HealthCheckType: !If [V1, ELB, !Ref AWS::NoValue]
      InstanceMaintenancePolicy: !If [V1, {MinHealthyPercentage: 100, MaxHealthyPercentage: 150}, !Ref AWS::NoValue]
      MaxInstanceLifetime: !If [V1, 86400, !Ref AWS::NoValue]
      NewInstancesProtectedFromScaleIn: !If [V1, !Ref AWS::NoValue, true]
      TerminationPolicies: !If [V1, [OldestInstance], !Ref AWS::NoValue]
      MetricsCollection: [{Granularity: 1Minute, Metrics: !If [V1, !Ref AWS::NoValue, [GroupMinSize]]}]
      NotificationConfigurations: !If
        - V1
        - [{TopicARN: !Ref Topic, NotificationTypes: ["autoscaling:EC2_INSTANCE_LAUNCH"]}]
        - !Ref AWS::NoValue
      Tags: [{Key: Name, Value: web, PropagateAtLaunch: !If [V1, true, false]}]
  Mixed:
    Type: AWS::AutoScaling::AutoScalingGroup
    Properties:
      MinSize: 0
      MaxSize: 1
      VPCZoneIdentifier: [!Ref A, !Ref B]
      TrafficSources: !If [V1, [{Identifier: !Ref Targets, Type: elbv2}], !Ref AWS::NoValue]
      LifecycleHookSpecificationList:
        - LifecycleHookName: !If [V3, second, first]
          LifecycleTransition: autoscaling:EC2_INSTANCE_TERMINATING
          NotificationMetadata: !If [V1, note, !Ref AWS::NoValue]
      MixedInstancesPolicy:
        InstancesDistribution: !If [V1, {OnDemandBaseCapacity: 1}, !Ref AWS::NoValue]
        LaunchTemplate:
          LaunchTemplateSpecification: {LaunchTemplateId: !Ref Template, Version: 1}
          Overrides: !If [V1, [{InstanceType: t3.micro}, {InstanceType: t3.small}], !Ref AWS::NoValue]
  Named:
    Type: AWS::AutoScaling::AutoScalingGroup
    Properties:
      AutoScalingGroupName: !If [V3, second, first]
      MinSize: 0
      MaxSize: 1
      LaunchConfigurationName: !Ref Configuration
      VPCZoneIdentifier: [!Ref A]
  Pool:
    Type: AWS::AutoScaling::WarmPool
    Properties:
      AutoScalingGroupName: !Ref Named
      PoolState: Running
      MaxGroupPreparedCapacity: !If [V1, 0, !Ref AWS::NoValue]
      InstanceReusePolicy: !If [V1, {ReuseOnScaleIn: true}, !Ref AWS::NoValue]
  Hook:
    Type: AWS::AutoScaling::LifecycleHook
    Properties:
      AutoScalingGroupName: !Ref Named
      LifecycleTransition: autoscaling:EC2_INSTANCE_TERMINATING
      HeartbeatTimeout: !If [V1, 60, 30]
      DefaultResult: !If [V1, CONTINUE, !Ref AWS::NoValue]
  Policy:
    Type: AWS::AutoScaling::ScalingPolicy
    Properties:
      AutoScalingGroupName: !Ref Named
      PolicyType: !If [V1, SimpleScaling, TargetTrackingScaling]
      Cooldown: 60
      AdjustmentType: !If [V1, ChangeInCapacity, !Ref AWS::NoValue]
      ScalingAdjustment: !If [V1, 1, !Ref AWS::NoValue]
      TargetTrackingConfiguration: !If
        - V1
        - !Ref AWS::NoValue
        - {PredefinedMetricSpecification: {PredefinedMetricType: ASGAverageCPUUtilization}, TargetValue: 50.5}
  Schedule:
    Type: AWS::AutoScaling::ScheduledAction
    Properties:
      AutoScalingGroupName: !Ref Named
      MaxSize: 1
      Recurrence: !If [V1, 0 9 1 6 *, 0 8 1 6 *]
      TimeZone: !If [V1, Europe/Paris, !Ref AWS::NoValue]
