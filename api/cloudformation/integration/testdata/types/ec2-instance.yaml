Parameters:
  Version: {Type: String}
  ImageId: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, "1"]
  V2: !Equals [!Ref Version, "2"]
  V3: !Equals [!Ref Version, "3"]
Resources:
  Key:
    Type: AWS::EC2::KeyPair
    Properties:
      KeyName: !If [V3, second, first]
      KeyType: ed25519
      Tags: [{Key: Version, Value: !Ref Version}]
  Group:
    Type: AWS::EC2::SecurityGroup
    Properties: {GroupDescription: server}
  Data:
    Type: AWS::EC2::Volume
    Properties:
      AvailabilityZone: test-1a
      Size: 2
      VolumeType: !If [V2, gp3, !Ref AWS::NoValue]
      Iops: !If [V2, 3000, !Ref AWS::NoValue]
      Throughput: !If [V2, 200, !Ref AWS::NoValue]
      AutoEnableIO: !If [V1, false, !Ref AWS::NoValue]
      Tags: [{Key: Version, Value: !Ref Version}]
  Logs:
    Type: AWS::EC2::Volume
    Properties: {AvailabilityZone: test-1a, Size: 1, Encrypted: true}
  Server:
    Type: AWS::EC2::Instance
    Properties:
      ImageId: !Ref ImageId
      KeyName: !Ref Key
      AvailabilityZone: test-1a
      InstanceType: !If [V1, t3.micro, t3.small]
      UserData: !If [V1, {Fn::Base64: "#!/bin/sh"}, !Ref AWS::NoValue]
      SecurityGroupIds: !If [V1, [!Ref Group], !Ref AWS::NoValue]
      SourceDestCheck: !If [V1, false, !Ref AWS::NoValue]
      Monitoring: !If [V1, true, !Ref AWS::NoValue]
      EbsOptimized: !If [V2, true, false]
      InstanceInitiatedShutdownBehavior: !If [V2, terminate, !Ref AWS::NoValue]
      CreditSpecification: !If [V2, {CPUCredits: standard}, !Ref AWS::NoValue]
      MetadataOptions: !If [V2, {HttpTokens: required, HttpPutResponseHopLimit: 3}, !Ref AWS::NoValue]
      PrivateDnsNameOptions: !If [V2, {HostnameType: resource-name, EnableResourceNameDnsARecord: true}, !Ref AWS::NoValue]
      BlockDeviceMappings: [{DeviceName: /dev/sdb, Ebs: {VolumeSize: 1, DeleteOnTermination: true}}]
      Volumes: !If [V3, !Ref AWS::NoValue, [{VolumeId: !Ref Other, Device: !If [V1, /dev/sdf, /dev/sdg]}]]
      PropagateTagsToVolumeOnCreation: true
      Tags: [{Key: Version, Value: !Ref Version}]
  Other:
    Type: AWS::EC2::Volume
    Properties: {AvailabilityZone: test-1a, Size: 1}
  Attachment:
    Type: AWS::EC2::VolumeAttachment
    Properties: {InstanceId: !Ref Server, VolumeId: !If [V1, !Ref Data, !Ref Logs], Device: /dev/sdh}
  Address:
    Type: AWS::EC2::EIP
    Properties:
      InstanceId: !If [V2, !Ref AWS::NoValue, !Ref Server]
      Tags: [{Key: Version, Value: !Ref Version}]
