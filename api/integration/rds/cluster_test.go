package rds

import (
	"testing"
	"time"
)

const (
	cluster       = " DBClusterIdentifier=c"
	createCluster = "CreateDBCluster Engine=aurora-mysql" + login + cluster
	addMember     = "CreateDBInstance Engine=aurora-mysql" + small + cluster + " DBInstanceIdentifier="
	scaling       = " ServerlessV2ScalingConfiguration.MaxCapacity=16 ServerlessV2ScalingConfiguration.MinCapacity="
)

func TestLifeOfACluster(t *testing.T) {
	inSite(t, func(s *site) {
		for _, tt := range [][3]string{
			{"Engine=mysql", conflicting, "aurora-mysql"},
			{"EngineMode=serverless", invalid, "db.serverless"},
			{"EngineVersion=5.7.mysql_aurora.2.11.2", conflicting, "MySQL 8.0"},
			{"EnableHttpEndpoint=true", conflicting, "Data API"},
			{"BackupRetentionPeriod=0", invalid, "between 1 and 35"},
			{scaling + "17", invalid, "minimum"},
			{"DBClusterParameterGroupName=missing", "DBClusterParameterGroupNotFound", "missing"},
			{"AvailabilityZones.AvailabilityZone.1=test-1z", "InvalidVPCNetworkStateFault", "test-1z"},
		} {
			s.call(createCluster+" "+tt[0]).Fails(tt[1], tt[2])
		}
		const version = " EngineVersion=8.0.mysql_aurora.3.08.0"
		s.ok(createCluster+version+" StorageEncrypted=true DatabaseName=shop"+scaling+"0.5"+tagged, "Status=creating")
		s.awaitCluster("c", "available", version, "Port=3306 EngineMode=provisioned MinCapacity=0.5 Key=team",
			"DBClusterParameterGroup=default.aurora-mysql8.0 AvailabilityZone=test-1b DatabaseName=shop")
		s.call(addMember+"a"+login).Fails(conflicting, "master user")
		s.call(addMember+"a BackupRetentionPeriod=3").Fails(conflicting, "for the DB cluster")
		s.call(addMember + "a Engine=aurora-postgresql").Fails(conflicting)
		s.ok(addMember+"a PromotionTier=0", version, "StorageType=aurora StorageEncrypted=true PromotionTier=0")
		s.call("FailoverDBCluster" + cluster).Fails(clusterState)
		s.ok(addMember + "b DBInstanceClass=db.serverless")
		s.awaitInstance("a", "available")
		s.awaitInstance("b", "available")
		s.list("DescribeDBClusterEndpoints"+cluster, "EndpointType", "WRITER", "READER")
		s.call("StopDBInstance DBInstanceIdentifier=a").Fails(clusterState, "StopDBCluster")
		s.call("CreateDBSnapshot DBInstanceIdentifier=a DBSnapshotIdentifier=s").Fails(invalid, "CreateDBClusterSnapshot")

		s.ok("ModifyDBInstance DBInstanceIdentifier=a DBInstanceClass=db.t3.small")
		s.ok("ModifyDBCluster ApplyImmediately=true Port=3307"+cluster+scaling+"2", "Status=modifying")
		s.awaitInstance("a", "available", "Port=3307 DBInstanceClass=db.t4g.micro DBInstanceClass=db.t3.small")
		s.awaitInstance("b", "available", "Port=3307")
		if got := s.database("b").Members[1].MemoryMiB; got != 4096 {
			t.Errorf("2 ACUs have %d MiB", got)
		}
		s.awaitCluster("c", "available")
		s.ok("FailoverDBCluster TargetDBInstanceIdentifier=b"+cluster, "Status=failing-over")
		s.awaitCluster("c", "available")
		s.list("DescribeDBClusters", "IsClusterWriter", "false", "true")
		s.awaitInstance("a", "available")

		s.ok("StopDBCluster" + cluster)
		s.awaitCluster("c", "stopped")
		s.call(addMember + "late").Fails(clusterState)
		s.ok("StartDBCluster" + cluster)
		s.awaitCluster("c", "available")

		// The data outlives the instances.
		const remove = "DeleteDBCluster FinalDBSnapshotIdentifier=last DeleteAutomatedBackups=false" + cluster
		s.call(remove).Fails(clusterState, "still contains")
		s.ok("DeleteDBInstance DBInstanceIdentifier=a")
		s.await("DescribeDBInstances DBInstanceIdentifier=a", noInstance)
		volume := s.database("b").Servers[0]
		s.ok("DeleteDBInstance DBInstanceIdentifier=b")
		s.await("DescribeDBInstances DBInstanceIdentifier=b", noInstance)
		s.ok(addMember+"next", "AvailabilityZone="+volume.Zone)
		s.awaitInstance("next", "available")
		if got := s.database("next").Servers[0].Volume; got != volume.Volume {
			t.Errorf("the next instance has the volume %s, want %s", got, volume.Volume)
		}
		time.Sleep(10 * time.Second)
		s.ok("DeleteDBInstance DBInstanceIdentifier=next")
		id := s.ok(remove, "Status=deleting").Field("DbClusterResourceId")
		s.await("DescribeDBClusters"+cluster, "DBClusterNotFoundFault")

		s.ok("DescribeDBClusterSnapshots DBClusterSnapshotIdentifier=last", "Status=available SnapshotType=manual")
		s.call("DescribeDBSnapshots DBSnapshotIdentifier=last").Fails("DBSnapshotNotFound")
		s.ok("RestoreDBClusterFromSnapshot Engine=aurora-mysql SnapshotIdentifier=last"+cluster, version, "Port=3307")
		s.call("DeleteDBClusterSnapshot DBClusterSnapshotIdentifier=last").Fails("InvalidDBClusterSnapshotStateFault")
		s.ok(addMember + "restored")
		s.awaitInstance("restored", "available", "DBName=shop")
		s.ok("DeleteDBClusterSnapshot DBClusterSnapshotIdentifier=last")

		s.ok("DescribeDBClusterAutomatedBackups DbClusterResourceId="+id, "Status=retained")
		s.ok("RestoreDBClusterToPointInTime DBClusterIdentifier=then UseLatestRestorableTime=true " +
			"SourceDbClusterResourceId=" + id)
		s.ok(addMember + "earlier DBClusterIdentifier=then")
		s.awaitInstance("earlier", "available")
		s.ok("DeleteDBClusterAutomatedBackup DbClusterResourceId=" + id)
		s.call("DescribeDBClusterAutomatedBackups DbClusterResourceId=" + id).Fails("DBClusterAutomatedBackupNotFoundFault")
	})
}
