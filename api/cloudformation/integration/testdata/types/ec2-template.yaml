Parameters:
  Version: {Type: String}
  ImageId: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, "1"]
  V2: !Equals [!Ref Version, "2"]
  V3: !Equals [!Ref Version, "3"]
Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Properties: {CidrBlock: 10.0.0.0/16}
  Subnet:
    Type: AWS::EC2::Subnet
    Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.1.0/24, AvailabilityZone: test-1a}
  Fixed: # in Subnet, the instance's random address could be one that Interface asks for
    Type: AWS::EC2::Subnet
    Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.0.0/24, AvailabilityZone: test-1a}
  Gateway:
    Type: AWS::EC2::InternetGateway
  GatewayAttachment:
    Type: AWS::EC2::VPCGatewayAttachment
    Properties: {VpcId: !Ref Vpc, InternetGatewayId: !Ref Gateway}
  Group:
    Type: AWS::EC2::SecurityGroup
    Properties: {VpcId: !Ref Vpc, GroupDescription: server}
  Template:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateName: !If [V3, named, !Ref AWS::NoValue]
      VersionDescription: !If [V1, first, !Ref AWS::NoValue]
      TagSpecifications:
        - {ResourceType: launch-template, Tags: [{Key: !Sub "Version${Version}", Value: x}]}
      LaunchTemplateData:
        ImageId: !Ref ImageId
        InstanceType: !If [V1, t3.small, t3.medium]
        UserData: {Fn::Base64: !Ref Version}
        EnclaveOptions: {Enabled: false}
        TagSpecifications: [{ResourceType: instance, Tags: [{Key: FromTemplate, Value: x}]}]
  Server:
    Type: AWS::EC2::Instance
    Properties:
      LaunchTemplate: {LaunchTemplateId: !Ref Template, Version: !GetAtt Template.DefaultVersionNumber}
      InstanceType: !If [V1, t3.large, !Ref AWS::NoValue]
      SourceDestCheck: !If [V2, false, true]
      NetworkInterfaces: [{DeviceIndex: "0", SubnetId: !Ref Subnet, GroupSet: [!Ref Group], Description: first}]
      Tags: [{Key: Name, Value: server}]
  Interface:
    Type: AWS::EC2::NetworkInterface
    Properties:
      SubnetId: !Ref Fixed
      Description: !If [V1, second, !Ref AWS::NoValue]
      GroupSet: !If [V1, [!Ref Group], !Ref AWS::NoValue]
      SourceDestCheck: !If [V1, false, !Ref AWS::NoValue]
      SecondaryPrivateIpAddressCount: !If [V1, 2, !Ref AWS::NoValue]
      PrivateIpAddresses:
        - {PrivateIpAddress: !If [V3, 10.0.0.202, 10.0.0.200], Primary: true}
        - !If [V2, {PrivateIpAddress: 10.0.0.201, Primary: false}, !Ref AWS::NoValue]
      Tags: [{Key: Version, Value: !Ref Version}]
  InterfaceAttachment:
    Type: AWS::EC2::NetworkInterfaceAttachment
    Properties:
      InstanceId: !Ref Server
      NetworkInterfaceId: !Ref Interface
      DeviceIndex: "1"
      DeleteOnTermination: !If [V1, false, !Ref AWS::NoValue]
  Address:
    Type: AWS::EC2::EIP
  AddressAssociation:
    Type: AWS::EC2::EIPAssociation
    DependsOn: GatewayAttachment
    Properties: {AllocationId: !GetAtt Address.AllocationId, NetworkInterfaceId: !Ref Interface}
