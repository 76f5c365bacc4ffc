// Package wire holds the inputs and outputs of RDS, generated from AWS's model.
package wire

//go:generate go -C ../../../scripts/genwire run . generate -model model/rds.json -tables ../../api/rds

// The model leaves out these limits.
//genwire:set *Input.AvailabilityZones max=10
//genwire:set *Input.BackupRetentionPeriod min=0 max=35
//genwire:set *Input.*Description max=255
//genwire:set *Input.EnableCloudwatchLogsExports max=10
//genwire:set *Input.EngineLifecycleSupport pattern=open-source-rds-extended-support(-disabled)?
//genwire:set *Input.EventCategories max=30
//genwire:set *Input.Filters max=20
//genwire:set *Input.Iops min=0
//genwire:set *Input.MaxRecords min=1 max=1000
//genwire:set *Input.MonitoringInterval min=0 max=60
//genwire:set *Input.MonitoringRoleArn max=2048
//genwire:set *Input.Parameters max=20
//genwire:set *Input.PerformanceInsightsKMSKeyId max=2048
//genwire:set *Input.PerformanceInsightsRetentionPeriod min=0 max=731
//genwire:set *Input.PromotionTier min=0 max=15
//genwire:set *Input.SourceIds max=100
//genwire:set *Input.StorageThroughput min=0
//genwire:set *Input.SubnetIds max=20
//genwire:set *Input.TagKeys max=1000
//genwire:set *Input.Tags max=1000
//genwire:set *Input.VpcSecurityGroupIds max=16
//genwire:set ApplyPendingMaintenanceActionInput.OptInType enum=immediate,next-maintenance,undo-opt-in
//genwire:set CloudwatchLogsExportConfiguration.* max=10
//genwire:set DescribeEventsInput.Duration min=0
//genwire:set Filter.Values max=100
//genwire:set Modify*SnapshotAttributeInput.AttributeName enum=restore
//genwire:set Parameter.ParameterName required=true
//genwire:set RestoreDBClusterToPointInTimeInput.RestoreType enum=full-copy,copy-on-write ignored=true
//genwire:set ServerlessV2ScalingConfiguration.M*Capacity min=0 max=256
//genwire:set Tag.Key max=128
//genwire:set Tag.Value max=256

// A marker of a log file is a position in it.
//genwire:set DownloadDBLogFilePortion*.Marker role=
//genwire:set DownloadDBLogFilePortionInput.NumberOfLines role= min=0

// Other engines, Active Directory, RDS Custom, Outposts, other regions, and Aurora's own storage.
//genwire:set *Input.AdditionalStorageVolumes unsupported=true
//genwire:set *Input.AssociatedRoles unsupported=true
//genwire:set *Input.AutomationMode unsupported=true
//genwire:set *Input.AwsBackupRecoveryPointArn unsupported=true
//genwire:set *Input.BacktrackWindow unsupported=true
//genwire:set *Input.BackupTarget unsupported=true except=region
//genwire:set *Input.*CharacterSetName unsupported=true
//genwire:set *Input.ClusterScalabilityType unsupported=true except=standard
//genwire:set *Input.CopyOptionGroup unsupported=true
//genwire:set *Input.CustomIamInstanceProfile unsupported=true
//genwire:set *Input.DBClusterInstanceClass unsupported=true
//genwire:set *Input.DBSecurityGroups unsupported=true
//genwire:set *Input.DBSystemId unsupported=true
//genwire:set *Input.DedicatedLogVolume unsupported=true
//genwire:set *Input.Domain* unsupported=true
//genwire:set *Input.EnableCustomerOwnedIp unsupported=true
//genwire:set *Input.Enable*WriteForwarding unsupported=true
//genwire:set *Input.EnableInternetAccessGateway unsupported=true
//genwire:set *Input.EnableLimitlessDatabase unsupported=true
//genwire:set *Input.EnableVPCNetworking unsupported=true except=true
//genwire:set *Input.GlobalClusterIdentifier unsupported=true
//genwire:set *Input.MasterUserAuthenticationType unsupported=true except=password
//genwire:set *Input.MultiTenant unsupported=true
//genwire:set *Input.NetworkType unsupported=true except=IPV4
//genwire:set *Input.PreSignedUrl unsupported=true
//genwire:set *Input.ProcessorFeatures unsupported=true
//genwire:set *Input.RdsCustomClusterConfiguration unsupported=true
//genwire:set *Input.ReplicaMode unsupported=true
//genwire:set *Input.ReplicationSourceIdentifier unsupported=true
//genwire:set *Input.ResumeFullAutomationModeMinutes unsupported=true
//genwire:set *Input.SnapshotAvailabilityZone unsupported=true
//genwire:set *Input.SnapshotTarget unsupported=true except=region
//genwire:set *Input.TagSpecifications unsupported=true
//genwire:set *Input.TargetCustomAvailabilityZone unsupported=true
//genwire:set *Input.TdeCredential* unsupported=true
//genwire:set *Input.Timezone unsupported=true
//genwire:set *Input.WithExpressConfiguration unsupported=true
//genwire:set *DBCluster*Input.AllocatedStorage unsupported=true except=1
//genwire:set *DBCluster*Input.Iops unsupported=true
//genwire:set *DBCluster*Input.OptionGroupName unsupported=true
//genwire:set *DBCluster*Input.PubliclyAccessible unsupported=true
//genwire:set CopyDBSnapshotInput.OptionGroupName unsupported=true
//genwire:set CreateDBInstanceReadReplicaInput.SourceDBClusterIdentifier unsupported=true
//genwire:set RestoreDBInstanceFromDBSnapshotInput.DBClusterSnapshotIdentifier unsupported=true

// These permit or undo only what is refused.
//genwire:set *Input.Allow* ignored=true
//genwire:set *Input.CertificateRotationRestart ignored=true
//genwire:set *Input.DisableDomain ignored=true
//genwire:set *Input.UpgradeStorageConfig ignored=true
//genwire:set *Input.UseDefaultProcessorFeatures ignored=true

// Nothing is shared or deprecated, and only other engines have such lists.
//genwire:set Describe*Input.Include* ignored=true
//genwire:set DescribeDBEngineVersionsInput.ListSupported* ignored=true
//genwire:set DescribeOrderableDBInstanceOptionsInput.AvailabilityZoneGroup unsupported=true
//genwire:set Modify*SnapshotAttributeInput.ValuesToRemove ignored=true

// All defaults fit one page.
//genwire:set DescribeEngineDefault*Input.Ma* ignored=true

// AWS ignores these.
//genwire:set Describe*Groups*Input.Filters ignored=true
//genwire:set DescribeCertificatesInput.Filters ignored=true
//genwire:set DescribeDBLogFilesInput.Filters ignored=true
//genwire:set DescribeEvent*Input.Filters ignored=true
//genwire:set DescribeOrderableDBInstanceOptionsInput.Filters ignored=true
//genwire:set ListTagsForResourceInput.Filters ignored=true
//genwire:set Parameter.AllowedValues ignored=true
//genwire:set Parameter.ApplyType ignored=true
//genwire:set Parameter.D* ignored=true
//genwire:set Parameter.IsModifiable ignored=true
//genwire:set Parameter.MinimumEngineVersion ignored=true
//genwire:set Parameter.S* ignored=true
