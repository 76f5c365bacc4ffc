Parameters:
  Version: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, "1"]
  V2: !Equals [!Ref Version, "2"]
  V3: !Equals [!Ref Version, "3"]
Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Properties: {CidrBlock: 10.0.0.0/16}
  Web:
    Type: AWS::EC2::SecurityGroup
    Properties:
      VpcId: !Ref Vpc
      GroupDescription: !If [V3, new, old]
      SecurityGroupIngress:
        - {IpProtocol: tcp, FromPort: 80, ToPort: 80, CidrIp: 0.0.0.0/0, Description: !Sub "version ${Version}"}
        - {IpProtocol: "6", FromPort: 22, ToPort: 22, CidrIp: 10.0.0.1/8}
        - {IpProtocol: TCP, FromPort: 22, ToPort: 22, CidrIp: 10.0.0.0/8}
        - !If [V1, {IpProtocol: icmpv6, CidrIpv6: "::/0"}, {IpProtocol: "-1", FromPort: 0, ToPort: 0, CidrIp: 10.1.0.0/16}]
      SecurityGroupEgress: !If [V2, [{IpProtocol: udp, FromPort: 53, ToPort: 53, CidrIp: 10.0.0.2/32}], !Ref AWS::NoValue]
      Tags: [{Key: Version, Value: !Ref Version}]
  Database:
    Type: AWS::EC2::SecurityGroup
    Properties:
      VpcId: !Ref Vpc
      GroupName: database
      GroupDescription: database
      SecurityGroupIngress: [{IpProtocol: tcp, FromPort: 5432, ToPort: 5432, SourceSecurityGroupId: !Ref Web}]
  Duplicate:
    Type: AWS::EC2::SecurityGroupIngress
    Properties: {GroupId: !Ref Database, IpProtocol: tcp, FromPort: 5432, ToPort: 5432, SourceSecurityGroupId: !Ref Web}
  Replication:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupId: !Ref Database
      IpProtocol: !If [V3, udp, tcp]
      FromPort: 5433
      ToPort: 5433
      SourceSecurityGroupId: !GetAtt Database.GroupId
      Description: !If [V1, replication, !Ref AWS::NoValue]
  Answers:
    Type: AWS::EC2::SecurityGroupEgress
    Properties:
      GroupId: !Ref Database
      IpProtocol: "-1"
      DestinationSecurityGroupId: !Ref Web
      Description: !Ref Version
  InDefaultVpc:
    Type: AWS::EC2::SecurityGroup
    Properties: {GroupDescription: classic, Tags: [{Key: Version, Value: !Ref Version}]}
  ByName:
    Type: AWS::EC2::SecurityGroupIngress
    Properties:
      GroupName: !Ref InDefaultVpc
      IpProtocol: icmp
      FromPort: -1
      ToPort: -1
      SourceSecurityGroupName: !Ref InDefaultVpc
