Parameters:
  Version: {Type: String}
  ImageId: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, "1"]
  V2: !Equals [!Ref Version, "2"]
  V3: !Equals [!Ref Version, "3"]
Resources:
  Placement:
    Type: AWS::EC2::PlacementGroup
    Properties: !If [V3, {Strategy: spread, SpreadLevel: host}, {Strategy: partition, PartitionCount: 3}]
  Reservation:
    Type: AWS::EC2::CapacityReservation
    Properties:
      AvailabilityZone: test-1a
      InstancePlatform: Linux/UNIX
      InstanceType: !If [V3, m5.xlarge, m5.large]
      InstanceCount: !Ref Version
      InstanceMatchCriteria: !If [V1, targeted, !Ref AWS::NoValue]
      EndDate: !If [V1, "2100-01-01T01:00:00+01:00", !Ref AWS::NoValue]
      TagSpecifications: [{ResourceType: capacity-reservation, Tags: [{Key: Name, Value: spare}]}]
  Host:
    Type: AWS::EC2::Host
    Properties:
      AvailabilityZone: test-1b
      InstanceFamily: m5
      AutoPlacement: !If [V1, "on", !Ref AWS::NoValue]
      HostRecovery: !If [V2, "on", "off"]
      Tags: [{Key: Version, Value: !Ref Version}]
  Template:
    Type: AWS::EC2::LaunchTemplate
    Properties:
      LaunchTemplateData: {ImageId: !Ref ImageId}
  Fleet:
    Type: AWS::EC2::EC2Fleet
    Properties:
      LaunchTemplateConfigs:
        - LaunchTemplateSpecification: {LaunchTemplateId: !Ref Template, Version: !GetAtt Template.LatestVersionNumber}
          Overrides: [{InstanceType: !If [V3, t3.small, t3.micro], AvailabilityZone: test-1a}]
      TargetCapacitySpecification: {TotalTargetCapacity: !If [V2, 2, 1], DefaultTargetCapacityType: on-demand}
      ExcessCapacityTerminationPolicy: !If [V1, no-termination, !Ref AWS::NoValue]
      TagSpecifications: [{ResourceType: fleet, Tags: [{Key: Name, Value: workers}]}]
  SpotFleet:
    Type: AWS::EC2::SpotFleet
    Properties:
      SpotFleetRequestConfigData:
        IamFleetRole: !Sub arn:aws:iam::${AWS::AccountId}:role/fleet
        TargetCapacity: !If [V2, 2, 1]
        TagSpecifications: [{ResourceType: spot-fleet-request, Tags: [{Key: Name, Value: workers}]}]
        LaunchSpecifications:
          - ImageId: !Ref ImageId
            InstanceType: !If [V3, t3.small, t3.micro]
            Placement: {AvailabilityZone: test-1a}
      Tags: [{Key: Version, Value: !Ref Version}]
  PrivateSnapshots:
    Type: AWS::EC2::SnapshotBlockPublicAccess
    Properties: {State: !If [V1, block-new-sharing, block-all-sharing]}
