Metadata:
  EmptyAttributes:
    - AWS::RDS::DBInstance.AutomaticRestartTime
    - AWS::RDS::DBInstance.CertificateDetails.ValidTill
    - AWS::RDS::DBInstance.ReadReplicaDBInstanceIdentifiers # a stack reads the source before it adds a replica
Parameters:
  Version: {Type: String}
Conditions:
  V1: !Equals [!Ref Version, "1"]
  V3: !Equals [!Ref Version, "3"]
Resources:
  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}
  A: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.1.0/24, AvailabilityZone: test-1a}}
  B: {Type: AWS::EC2::Subnet, Properties: {VpcId: !Ref Vpc, CidrBlock: 10.0.2.0/24, AvailabilityZone: test-1b}}
  Access: {Type: AWS::EC2::SecurityGroup, Properties: {VpcId: !Ref Vpc, GroupDescription: databases}}
  Subnets:
    Type: AWS::RDS::DBSubnetGroup
    Properties:
      DBSubnetGroupName: MixedCase
      DBSubnetGroupDescription: !Sub version ${Version}
      SubnetIds: [!Ref A, !Ref B]
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  Settings:
    Type: AWS::RDS::DBParameterGroup
    Properties:
      Description: !If [V3, new, old]
      Family: postgres17
      Parameters: !If [V1, {work_mem: 8192, rds.force_ssl: 0}, {max_connections: 77, rds.force_ssl: 1}]
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  Options:
    Type: AWS::RDS::OptionGroup
    Properties: {EngineName: postgres, MajorEngineVersion: "17", OptionGroupDescription: none}
  Secret:
    Type: AWS::SecretsManager::Secret
    Properties:
      GenerateSecretString: {SecretStringTemplate: '{"username": "ann"}', GenerateStringKey: password, ExcludePunctuation: true}
  Main:
    Type: AWS::RDS::DBInstance
    DeletionPolicy: Delete
    Properties:
      Engine: postgres
      EngineVersion: "17"
      DBInstanceClass: !If [V1, db.t3.micro, db.t3.small]
      AllocatedStorage: 20
      MaxAllocatedStorage: !If [V1, 100, !Ref AWS::NoValue]
      MasterUsername: ann
      ManageMasterUserPassword: true
      DBSnapshotIdentifier: ""
      DBSubnetGroupName: !Ref Subnets
      DBParameterGroupName: !Ref Settings
      OptionGroupName: !If [V1, !Ref Options, !Ref AWS::NoValue]
      VPCSecurityGroups: !If [V1, [!Ref Access], !Ref AWS::NoValue]
      Port: !If [V1, 5433, !Ref AWS::NoValue]
      MultiAZ: !If [V1, !Ref AWS::NoValue, true]
      EnableCloudwatchLogsExports: !If [V1, [postgresql], !Ref AWS::NoValue]
      PreferredBackupWindow: 01:00-02:00
      PreferredMaintenanceWindow: Sun:03:00-Sun:04:00
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  Replica:
    Type: AWS::RDS::DBInstance
    Condition: V3
    Properties: {SourceDBInstanceIdentifier: !Ref Main, DBInstanceClass: db.t3.micro, Engine: postgres}
  ClusterSettings:
    Type: AWS::RDS::DBClusterParameterGroup
    Properties:
      Description: cluster
      Family: aurora-mysql8.0
      Parameters: {character_set_server: !If [V1, latin1, utf8mb4]}
  Cluster:
    Type: AWS::RDS::DBCluster
    DeletionPolicy: Delete
    UpdateReplacePolicy: Delete
    Properties:
      Engine: aurora-mysql
      EngineVersion: 8.0.mysql_aurora.3.08.2
      DatabaseName: !If [V3, second, first]
      MasterUsername: !Sub "{{resolve:secretsmanager:${Secret}:SecretString:username}}"
      MasterUserPassword: !If [V3, !Ref AWS::NoValue, !Sub "{{resolve:secretsmanager:${Secret}:SecretString:password}}"]
      ManageMasterUserPassword: !If [V3, true, !Ref AWS::NoValue]
      DBSubnetGroupName: !Ref Subnets
      DBClusterParameterGroupName: !If [V3, !Ref AWS::NoValue, !Ref ClusterSettings]
      BackupRetentionPeriod: !Ref Version
      ServerlessV2ScalingConfiguration: {MinCapacity: 0.5, MaxCapacity: !Ref Version}
      StorageEncrypted: true
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
  Writer:
    Type: AWS::RDS::DBInstance
    Properties:
      Engine: aurora-mysql
      DBClusterIdentifier: !Ref Cluster
      DBInstanceClass: db.serverless
      PromotionTier: !If [V1, 3, !Ref AWS::NoValue]
  Attachment:
    Type: AWS::SecretsManager::SecretTargetAttachment
    Properties: {SecretId: !Ref Secret, TargetId: !Ref Cluster, TargetType: AWS::RDS::DBCluster}
  Topic: {Type: AWS::SNS::Topic}
  Subscription:
    Type: AWS::RDS::EventSubscription
    Properties:
      SnsTopicArn: !Ref Topic
      SourceType: !If [V1, db-instance, db-cluster]
      SourceIds: [!If [V1, !Ref Main, !Ref Cluster]]
      EventCategories: !If [V1, [failover], !Ref AWS::NoValue]
      Enabled: !If [V1, false, !Ref AWS::NoValue]
      Tags: [{Key: !Sub "Key${Version}", Value: a}]
