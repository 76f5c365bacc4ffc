package rds

import (
	"context"

	"eucad/api/cloudformation/resource"
)

const (
	clusterID      = "DBClusterIdentifier"
	clusterEngines = "aurora-mysql aurora-postgresql"
	scaling        = "ServerlessV2ScalingConfiguration."
)

var clusters = &database{
	noun: "DBCluster", arnKind: "cluster", status: "Status",
	groups: "VpcSecurityGroupIds", group: "DBClusterParameterGroupName",
	fixed: "AvailabilityZones DBSubnetGroupName DatabaseName Engine KmsKeyId MasterUsername RestoreToTime RestoreType " +
		"SnapshotIdentifier SourceDBClusterIdentifier SourceDbClusterResourceId StorageEncrypted UseLatestRestorableTime",
	mutable: sharedSettings + " DBClusterParameterGroupName PerformanceInsightsEnabled PerformanceInsightsKmsKeyId " +
		"VpcSecurityGroupIds " + scaling + "MaxCapacity " + scaling + "MinCapacity " + scaling + "SecondsUntilAutoPause",
	members: names{"MasterUserSecret.KmsKeyId": "MasterUserSecretKmsKeyId",
		"PerformanceInsightsEnabled": "EnablePerformanceInsights"},
	reported: names{"DBClusterParameterGroupName": "DBClusterParameterGroup", "DBSubnetGroupName": "DBSubnetGroup"},
}

func clusterType() *resource.Type {
	return clusters.resourceType(resource.Type{
		Create:            operation{Do: createCluster},
		Update:            operation{Do: func(ctx context.Context, s *step) error { return clusters.update(ctx, s, true) }},
		Follows:           names{clusters.group: prefix + "DBClusterParameterGroup"}, // and its members follow it
		ReplaceIf:         differs,
		SnapshotByDefault: func(values) bool { return true },
		Attributes: names{"DBClusterArn": "DBClusterArn", "DBClusterResourceId": "DbClusterResourceId", "Endpoint": "",
			"Endpoint.Address": "Endpoint", "Endpoint.Port": "Port", "ReadEndpoint": "",
			"ReadEndpoint.Address": "ReaderEndpoint"},
		Derive: func(_ context.Context, s *step, item values) error {
			s.Attributes["Endpoint"] = map[string]any{"Address": item["Endpoint"], "Port": item["Port"]}
			s.Attributes["ReadEndpoint"] = map[string]any{"Address": item["ReaderEndpoint"]}
			return nil
		},
		Refused: "AllocatedStorage=1 BacktrackWindow=0 ClusterScalabilityType=standard DBClusterInstanceClass " +
			"EnableGlobalWriteForwarding EnableHttpEndpoint EnableLocalWriteForwarding EngineMode=provisioned " +
			"GlobalClusterIdentifier Iops PubliclyAccessible ReplicationSourceIdentifier ScalingConfiguration " +
			"StorageThroughput",
		NoEffect: "DBInstanceParameterGroupName", // it is for major upgrades
		Check:    func(p values) []resource.Problem { return checkEngine(p, clusterEngines) },
	})
}

func createCluster(ctx context.Context, s *step) error {
	action := "CreateDBCluster"
	switch {
	case s.New.String("SourceDBClusterIdentifier")+s.New.String("SourceDbClusterResourceId") != "":
		action = "RestoreDBClusterToPointInTime"
	case s.New.String("SnapshotIdentifier") != "":
		action = "RestoreDBClusterFromSnapshot"
	}
	return clusters.create(ctx, s, action, values{clusterID: s.New[clusterID]})
}
