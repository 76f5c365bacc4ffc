Parameters:
  Version: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, "1"]
  V2: !Equals [!Ref Version, "2"]
  V3: !Equals [!Ref Version, "3"]
Resources:
  Vpc:
    Type: AWS::EC2::VPC
    Properties:
      CidrBlock: 10.0.0.0/16
      InstanceTenancy: default
      EnableDnsSupport: !If [V1, false, !Ref AWS::NoValue]
      EnableDnsHostnames: !If [V1, !Ref AWS::NoValue, true]
      Tags: !If [V1, [{Key: Name, Value: one}, {Key: Old, Value: x}], [{Key: Name, Value: two}]]
  MoreAddresses:
    Type: AWS::EC2::VPCCidrBlock
    Properties: {VpcId: !Ref Vpc, CidrBlock: !If [V3, 10.2.0.0/16, 10.1.0.0/16]}
  Options:
    Type: AWS::EC2::DHCPOptions
    Properties:
      DomainName: !If [V3, example.org, example.com]
      DomainNameServers: [AmazonProvidedDNS]
      NetbiosNameServers: [10.0.0.5]
      NetbiosNodeType: 2
      NtpServers: [10.0.0.6, 10.0.0.7]
      Tags: [{Key: Version, Value: !Ref Version}]
  OptionsOfVpc:
    Type: AWS::EC2::VPCDHCPOptionsAssociation
    Properties: {VpcId: !Ref Vpc, DhcpOptionsId: !Ref Options}
  Subnet:
    Type: AWS::EC2::Subnet
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: !If [V3, 10.0.3.0/24, 10.0.1.9/24]
      AvailabilityZone: test-1a
      MapPublicIpOnLaunch: !If [V1, true, !Ref AWS::NoValue]
      PrivateDnsNameOptionsOnLaunch:
        !If [V2, {HostnameType: resource-name, EnableResourceNameDnsARecord: true}, !Ref AWS::NoValue]
  Gateway:
    Type: AWS::EC2::InternetGateway
  Attachment:
    Type: AWS::EC2::VPCGatewayAttachment
    Properties: {VpcId: !Ref Vpc, InternetGatewayId: !Ref Gateway}
  NatAddress:
    Type: AWS::EC2::EIP
    Properties: {Domain: vpc}
  OtherNatAddress:
    Type: AWS::EC2::EIP
    Condition: V3
  Nat:
    Type: AWS::EC2::NatGateway
    DependsOn: Attachment
    Properties:
      SubnetId: !Ref Subnet
      AllocationId: !If [V3, !GetAtt OtherNatAddress.AllocationId, !GetAtt NatAddress.AllocationId]
      Tags: [{Key: Version, Value: !Ref Version}]
  Table:
    Type: AWS::EC2::RouteTable
    Properties: {VpcId: !Ref Vpc}
  OtherTable:
    Type: AWS::EC2::RouteTable
    Properties: {VpcId: !Ref Vpc}
  TableOfSubnet:
    Type: AWS::EC2::SubnetRouteTableAssociation
    Properties: {SubnetId: !Ref Subnet, RouteTableId: !If [V1, !Ref Table, !Ref OtherTable]}
  Route: # it lacks a DependsOn on the attachment, as in many templates
    Type: AWS::EC2::Route
    Properties:
      RouteTableId: !Ref Table
      DestinationCidrBlock: !If [V3, 192.0.2.0/24, 0.0.0.0/0]
      GatewayId: !If [V1, !Ref Gateway, !Ref AWS::NoValue]
      NatGatewayId: !If [V1, !Ref AWS::NoValue, !Ref Nat]
  Acl:
    Type: AWS::EC2::NetworkAcl
    Properties: {VpcId: !Ref Vpc}
  OtherAcl:
    Type: AWS::EC2::NetworkAcl
    Properties: {VpcId: !Ref Vpc}
  Entry:
    Type: AWS::EC2::NetworkAclEntry
    Properties:
      NetworkAclId: !Ref Acl
      RuleNumber: !If [V3, 200, 100]
      CidrBlock: 0.0.0.0/0
      RuleAction: !If [V1, ALLOW, deny]
      Protocol: !If [V1, 6, 1]
      PortRange: !If [V1, {From: 80, To: 81}, !Ref AWS::NoValue]
      Icmp: !If [V1, !Ref AWS::NoValue, {Type: 8, Code: -1}]
  AclOfSubnet:
    Type: AWS::EC2::SubnetNetworkAclAssociation
    Properties: {SubnetId: !Ref Subnet, NetworkAclId: !If [V3, !Ref OtherAcl, !Ref Acl]}
  Prefixes:
    Type: AWS::EC2::PrefixList
    Properties:
      PrefixListName: !Sub offices-${Version}
      AddressFamily: IPv4
      MaxEntries: !If [V2, 3, 2]
      Entries: !If
        - V2
        - [{Cidr: 198.51.100.0/24, Description: renamed}, {Cidr: 10.9.0.1/16}, {Cidr: 10.10.0.0/16}]
        - [{Cidr: 198.51.100.0/24}, {Cidr: 203.0.113.0/24, Description: branch}]
  PeerVpc:
    Type: AWS::EC2::VPC
    Properties: {CidrBlock: !If [V3, 172.21.0.0/16, 172.20.0.0/16]}
  Peering:
    Type: AWS::EC2::VPCPeeringConnection
    Properties:
      VpcId: !Ref Vpc
      PeerVpcId: !Ref PeerVpc
      PeerOwnerId: !Ref AWS::AccountId
      Tags: [{Key: Version, Value: !Ref Version}]
  RouteToPeer:
    Type: AWS::EC2::Route
    Properties: {RouteTableId: !Ref Table, DestinationPrefixListId: !Ref Prefixes, VpcPeeringConnectionId: !Ref Peering}
  GatewayEndpoint:
    Type: AWS::EC2::VPCEndpoint
    Properties:
      VpcId: !Ref Vpc
      ServiceName: !Sub com.amazonaws.${AWS::Region}.s3
      RouteTableIds: [!If [V1, !Ref Table, !Ref OtherTable]]
      PolicyDocument: !If
        - V1
        - {Statement: [{Effect: Allow, Principal: "*", Action: "s3:GetObject", Resource: "*"}]}
        - !Ref AWS::NoValue
  Group:
    Type: AWS::EC2::SecurityGroup
    Properties: {VpcId: !Ref Vpc, GroupDescription: endpoint}
  InterfaceEndpoint:
    Type: AWS::EC2::VPCEndpoint
    Properties:
      VpcId: !Ref Vpc
      VpcEndpointType: Interface
      ServiceName: !If [V3, !Sub "com.amazonaws.${AWS::Region}.sns", !Sub "com.amazonaws.${AWS::Region}.sqs"]
      SubnetIds: [!Ref Subnet]
      SecurityGroupIds: !If [V2, [!Ref Group], !Ref AWS::NoValue]
      PrivateDnsEnabled: !If [V2, true, !Ref AWS::NoValue]
      IpAddressType: !If [V1, not-specified, ipv4]
      DnsOptions: !If [V2, {DnsRecordIpType: service-defined}, !Ref AWS::NoValue]
  FlowLog:
    Type: AWS::EC2::FlowLog
    Properties:
      ResourceId: !Ref Vpc
      ResourceType: VPC
      TrafficType: !If [V3, REJECT, ALL]
      LogGroupName: flows
      DeliverLogsPermissionArn: !Sub arn:aws:iam::${AWS::AccountId}:role/flows
      MaxAggregationInterval: 60
      Tags: [{Key: Version, Value: !Ref Version}]
