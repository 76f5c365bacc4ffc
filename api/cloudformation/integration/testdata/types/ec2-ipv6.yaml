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
  Block:
    Type: AWS::EC2::VPCCidrBlock
    Properties: {VpcId: !Ref Vpc, AmazonProvidedIpv6CidrBlock: true}
  Subnet:
    Type: AWS::EC2::Subnet
    DependsOn: Block
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: 10.0.0.0/24
      Ipv6CidrBlock: !Select [0, !Cidr [!Select [0, !GetAtt Vpc.Ipv6CidrBlocks], 8, 64]]
  Renumbered:
    Type: AWS::EC2::Subnet
    DependsOn: Block
    Properties:
      VpcId: !Ref Vpc
      CidrBlock: 10.0.1.0/24
      Ipv6CidrBlock: !If
        - V3
        - !Ref AWS::NoValue
        - !Select [!Ref Version, !Cidr [!Select [0, !GetAtt Vpc.Ipv6CidrBlocks], 8, 64]]
      AssignIpv6AddressOnCreation: !If [V3, false, true]
      EnableDns64: !If [V1, true, !Ref AWS::NoValue]
  Plain:
    Type: AWS::EC2::Subnet
    Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.2.0/24}
  BlockOfPlain:
    Type: AWS::EC2::SubnetCidrBlock
    DependsOn: Block
    Properties:
      SubnetId: !Ref Plain
      Ipv6CidrBlock: !Select [!If [V3, 5, 4], !Cidr [!Select [0, !GetAtt Vpc.Ipv6CidrBlocks], 8, 64]]
  Gateway:
    Type: AWS::EC2::EgressOnlyInternetGateway
    Properties: {VpcId: !Ref Vpc, Tags: [{Key: Version, Value: !Ref Version}]}
  Table:
    Type: AWS::EC2::RouteTable
    Properties: {VpcId: !Ref Vpc}
  Route:
    Type: AWS::EC2::Route
    Properties: {RouteTableId: !Ref Table, DestinationIpv6CidrBlock: "::/0", EgressOnlyInternetGatewayId: !Ref Gateway}
  Interface:
    Type: AWS::EC2::NetworkInterface
    Properties:
      SubnetId: !Ref Subnet
      Ipv6AddressCount: !If [V2, 3, 1]
      EnablePrimaryIpv6: !If [V3, false, true]
      Ipv6PrefixCount: !If [V2, 1, !Ref AWS::NoValue]
      Ipv4Prefixes: !If [V1, [{Ipv4Prefix: 10.0.0.128/28}], !Ref AWS::NoValue]
