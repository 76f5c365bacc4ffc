package rds

import (
	"context"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
)

const (
	instanceID    = "DBInstanceIdentifier"
	sourceID      = "SourceDBInstanceIdentifier"
	replicaSource = "ReadReplicaSourceDBInstanceIdentifier" // in a description

	// backupSources say from which backup an instance is restored.
	backupSources = "DBSnapshotIdentifier RestoreTime SourceDBInstanceAutomatedBackupsArn SourceDbiResourceId " +
		"UseLatestRestorableTime"

	// sourceSettings are the properties that a replica has from its source, and clusterSettings a member from its cluster.
	sourceSettings  = "EngineVersion ManageMasterUserPassword MasterUserSecret " + password
	clusterSettings = sourceSettings + " AllocatedStorage BackupRetentionPeriod DeletionProtection Iops " +
		"MaxAllocatedStorage MultiAZ Port PreferredBackupWindow StorageEncrypted StorageThroughput StorageType " +
		"VPCSecurityGroups " + logExports
)

var instances = &database{
	noun: "DBInstance", arnKind: "db", status: "DBInstanceStatus",
	groups: "VPCSecurityGroups", group: "DBParameterGroupName",
	fixed: "AvailabilityZone DBName DBSubnetGroupName Engine KmsKeyId MasterUsername StorageEncrypted " + clusterID + " " +
		sourceID + " " + backupSources,
	mutable: sharedSettings + " AllocatedStorage CACertificateIdentifier DBInstanceClass DBParameterGroupName " +
		"EnablePerformanceInsights Iops LicenseModel MaxAllocatedStorage MultiAZ OptionGroupName " +
		"PerformanceInsightsKMSKeyId PromotionTier PubliclyAccessible StorageThroughput VPCSecurityGroups",
	members: names{"MasterUserSecret.KmsKeyId": "MasterUserSecretKmsKeyId", "VPCSecurityGroups": "VpcSecurityGroupIds"},
	reported: names{"DBParameterGroupName": "DBParameterGroups.0.DBParameterGroupName",
		"DBSubnetGroupName": "DBSubnetGroup.DBSubnetGroupName", "EnablePerformanceInsights": "PerformanceInsightsEnabled",
		"OptionGroupName": "OptionGroupMemberships.0.OptionGroupName", "Port": "Endpoint.Port"},
}

func instanceType() *resource.Type {
	attributes := names{instanceID: "ID", "Port": "Endpoint.Port"}
	for name := range strings.FieldsSeq("AutomaticRestartTime CertificateDetails CertificateDetails.CAIdentifier " +
		"CertificateDetails.ValidTill DBInstanceArn DBInstanceStatus DbiResourceId Endpoint Endpoint.Address " +
		"Endpoint.HostedZoneId Endpoint.Port InstanceCreateTime LatestRestorableTime ReadReplicaDBInstanceIdentifiers " +
		"SecondaryAvailabilityZone StatusInfos DBName Engine EngineVersion MasterUsername") {
		attributes[name] = name
	}
	return instances.resourceType(resource.Type{
		Create:    operation{Do: createInstance},
		Update:    operation{Coded: "ApplyImmediately UseLatestRestorableTime " + sourceID, Do: updateInstance},
		Follows:   names{instances.group: prefix + "DBParameterGroup", clusterID: prefix + "DBCluster"},
		ReplaceIf: replacesInstance, Origin: "AvailabilityZone " + backupSources,
		SnapshotByDefault: func(p values) bool { return !instances.isMember(p) },
		Attributes:        attributes,
		Refused: "AdditionalStorageVolumes AutomaticBackupReplicationKmsKeyId AutomaticBackupReplicationRegion " +
			"AutomaticBackupReplicationRetentionPeriod BackupTarget=region CharacterSetName CustomIAMInstanceProfile " +
			"DBClusterSnapshotIdentifier DBSecurityGroups DedicatedLogVolume DomainAuthSecretArn DomainDnsIps DomainFqdn " +
			"DomainOu IsStorageConfigUpgradeAvailable ListenerEndpoint ListenerEndpoint.Address " +
			"ListenerEndpoint.HostedZoneId ListenerEndpoint.Port NcharCharacterSetName PercentProgress ProcessorFeatures " +
			"ReadReplicaDBClusterIdentifiers ReplicaMode ResumeFullAutomationModeTime SourceDBClusterIdentifier " +
			"TdeCredentialArn TdeCredentialPassword Timezone",
		NoEffect: "AllowMajorVersionUpgrade CertificateRotationRestart UseDefaultProcessorFeatures",
		Check: func(p values) []resource.Problem {
			return checkEngine(p, "mysql postgres "+clusterEngines)
		},
	})
}

func restoresToTime(p values) bool {
	return p.String("RestoreTime") != "" || p.Bool("UseLatestRestorableTime")
}

func isReplica(p values) bool { return p.String(sourceID) != "" && !restoresToTime(p) }

// replacesInstance is true for a new engine, zone or source. A template may drop them, which promotes a replica.
func replacesInstance(name string, old, next values) bool {
	switch {
	case name == "Engine":
		return differs(name, old, next)
	case name == "UseLatestRestorableTime":
		return next.Bool(name) && !old.Bool(name)
	case name == "AvailabilityZone", name == sourceID, slices.Contains(strings.Fields(backupSources), name):
		return next.String(name) != "" && !strings.EqualFold(old.String(name), next.String(name))
	}
	return false
}

func createInstance(ctx context.Context, s *step) error {
	action, in := "CreateDBInstance", values{instanceID: s.New[instanceID]}
	switch {
	case restoresToTime(s.New):
		action, in = "RestoreDBInstanceToPointInTime", values{"Target" + instanceID: s.New[instanceID]}
	case isReplica(s.New):
		action = "CreateDBInstanceReadReplica"
		err := s.Once("source", func() error {
			_, err := instances.idle(ctx, s, s.New.String(sourceID))
			return err
		})
		if err != nil {
			return err
		}
	case s.New.String("DBSnapshotIdentifier") != "":
		action = "RestoreDBInstanceFromDBSnapshot"
	case s.New.String("SourceDbiResourceId")+s.New.String("SourceDBInstanceAutomatedBackupsArn") != "":
		return resource.Failf("A restore from automated backups needs RestoreTime or UseLatestRestorableTime.")
	}
	return instances.create(ctx, s, action, in)
}

func updateInstance(ctx context.Context, s *step) error {
	if isReplica(s.Old) && s.New.String(sourceID) == "" {
		if err := s.Once("promote", func() error { return promote(ctx, s) }); err != nil {
			return err
		}
	}
	immediately := !s.New.Has("ApplyImmediately") || s.New.Bool("ApplyImmediately")
	if err := instances.update(ctx, s, immediately); err != nil {
		return err
	}
	if !immediately || !s.Follows && !s.Changed(instances.group) {
		return nil
	}
	return callIf(ctx, s, "RebootDBInstance", func(item values) (bool, error) { return needsReboot(ctx, s, item) })
}

func promote(ctx context.Context, s *step) error {
	return callIf(ctx, s, "PromoteReadReplica", func(item values) (bool, error) { return item.Has(replicaSource), nil })
}

// callIf makes a call if an idle instance needs it, and waits for its effect.
func callIf(ctx context.Context, s *step, action string, needs func(item values) (bool, error)) error {
	needed, err := resource.Remember(s, "needs "+action, func() (bool, error) {
		item, err := instances.idle(ctx, s, s.ID)
		if err != nil {
			return false, err
		}
		return needs(item)
	})
	if err != nil || !needed {
		return err
	}
	if err := s.Do(ctx, api+action, values{instanceID: s.ID}); err != nil {
		return err
	}
	_, err = instances.available(ctx, s)
	return err
}

// needsReboot reports whether a running instance has parameters that wait for one.
func needsReboot(ctx context.Context, s *step, item values) (_ bool, err error) {
	const pending = "pending-reboot"
	needs := item.String("DBParameterGroups.0.ParameterApplyStatus") == pending
	if !needs && instances.isMember(item) {
		var cluster values
		cluster, err = clusters.describe(ctx, s, item.String(clusterID))
		needs = slices.ContainsFunc(cluster.Maps("DBClusterMembers"), func(m values) bool {
			return m.String(instanceID) == s.ID && m.String("DBClusterParameterGroupStatus") == pending
		})
	}
	if needs = needs && item.String(instances.status) == "available"; needs {
		s.Report("Rebooting the instance to apply its parameters")
	}
	return needs, err
}
