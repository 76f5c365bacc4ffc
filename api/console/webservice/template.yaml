Description: >-
  Web servers in an Auto Scaling group behind a load balancer. New versions are rolled out on the console's page Web
  services, and not by updates of this stack.

Parameters:
  ImageId: {Type: String}
  InstanceType: {Type: String}
  IamInstanceProfile: {Type: String, Default: ""}
  Port: {Type: Number, Description: On which the servers listen.}
  HealthCheckPath: {Type: String}
  GracePeriod: {Type: Number}
  MinSize: {Type: Number}
  MaxSize: {Type: Number}
  TargetValue: {Type: Number, Description: The average CPU load in percent that the group keeps.}
  VpcId: {Type: "AWS::EC2::VPC::Id"}
  SubnetId: {Type: "List<AWS::EC2::Subnet::Id>"}
  Scheme: {Type: String, AllowedValues: [internet-facing, internal]}
  Clients: {Type: String, Description: The IPv4 range that may send requests.}

Conditions:
  HasProfile: !Not [!Equals [!Ref IamInstanceProfile, ""]]

Resources:
  BalancerAccess:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: HTTP from clients
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 80, ToPort: 80, CidrIp: !Ref Clients}

  ServerAccess:
    Type: AWS::EC2::SecurityGroup
    Properties:
      GroupDescription: HTTP from the load balancer
      VpcId: !Ref VpcId
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: !Ref Port, ToPort: !Ref Port, SourceSecurityGroupId: !Ref BalancerAccess}

  Balancer:
    Type: AWS::ElasticLoadBalancingV2::LoadBalancer
    Properties:
      Scheme: !Ref Scheme
      Subnets: !Ref SubnetId
      SecurityGroups: [!Ref BalancerAccess]

  Targets:
    Type: AWS::ElasticLoadBalancingV2::TargetGroup
    Properties:
      VpcId: !Ref VpcId
      Protocol: HTTP
      Port: !Ref Port
      HealthCheckPath: !Ref HealthCheckPath
      HealthCheckIntervalSeconds: 10
      HealthyThresholdCount: 2
      TargetGroupAttributes:
        - {Key: deregistration_delay.timeout_seconds, Value: "30"}

  Listener:
    Type: AWS::ElasticLoadBalancingV2::Listener
    Properties:
      LoadBalancerArn: !Ref Balancer
      Protocol: HTTP
      Port: 80
      DefaultActions:
        - {Type: forward, TargetGroupArn: !Ref Targets}

  Template:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateData:
        ImageId: !Ref ImageId
        InstanceType: !Ref InstanceType
        IamInstanceProfile: !If [HasProfile, {Name: !Ref IamInstanceProfile}, !Ref AWS::NoValue]
        SecurityGroupIds: [!Ref ServerAccess]
        Monitoring: {Enabled: true}
        TagSpecifications:
          - {ResourceType: instance, Tags: [{Key: Name, Value: !Ref AWS::StackName}]}
          - {ResourceType: volume, Tags: [{Key: Name, Value: !Ref AWS::StackName}]}
        UserData: "USER_DATA"

  Servers:
    Type: AWS::AutoScaling::AutoScalingGroup
    DependsOn: Listener
    # An update keeps the sizes that were set outside the stack, and replaces no instance.
    UpdatePolicy:
      AutoScalingScheduledAction: {IgnoreUnmodifiedGroupSizeProperties: true}
    Properties:
      MinSize: !Ref MinSize
      MaxSize: !Ref MaxSize
      LaunchTemplate:
        LaunchTemplateId: !Ref Template
        Version: !GetAtt Template.LatestVersionNumber
      VPCZoneIdentifier: !Ref SubnetId
      TargetGroupARNs: [!Ref Targets]
      HealthCheckType: ELB
      HealthCheckGracePeriod: !Ref GracePeriod
      DefaultInstanceWarmup: 30

  Scaling:
    Type: AWS::AutoScaling::ScalingPolicy
    Properties:
      AutoScalingGroupName: !Ref Servers
      PolicyType: TargetTrackingScaling
      TargetTrackingConfiguration:
        PredefinedMetricSpecification: {PredefinedMetricType: ASGAverageCPUUtilization}
        TargetValue: !Ref TargetValue

Outputs:
  URL:
    Value: !Sub http://${Balancer.DNSName}/
