package rds

import (
	"strings"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/module/rds"
)

const (
	db     = " DBInstanceIdentifier=db"
	modify = "ModifyDBInstance" + db
)

func TestLifeOfAnInstance(t *testing.T) {
	inSite(t, func(s *site) {
		window := strings.ToLower(time.Now().Add(3*time.Minute).UTC().Format("Mon:15:04-") +
			time.Now().Add(40*time.Minute).UTC().Format("Mon:15:04"))
		created := s.ok(create+" DBInstanceIdentifier=DB DBName=shop EngineVersion=16.3 PreferredMaintenanceWindow="+
			window+tagged, "DBInstanceStatus=creating DBInstanceIdentifier=db Key=team")
		id := created.Field("DbiResourceId")
		s.call(create + db).Fails("DBInstanceAlreadyExists")
		s.call("StopDBInstance" + db).Fails(instanceState)
		s.awaitInstance("db", "available", "EngineVersion=16.3 DBName=shop Port=5432 BackupRetentionPeriod=1",
			"DBSubnetGroupName=default DBParameterGroupName=default.postgres16 OptionGroupName=default:postgres-16",
			"PubliclyAccessible=false StorageType=gp2 PreferredMaintenanceWindow="+window).OK("<LatestRestorableTime>")
		if other := call(s.Other, create+db).OK().Field("Address"); other == created.Field("Address") ||
			!strings.HasSuffix(other, ".test-1.rds.amazonaws.com") {
			t.Errorf("two accounts have the endpoints %s and %s", other, created.Field("Address"))
		}

		s.ok(modify+" DBInstanceClass=db.t3.small AllocatedStorage=30 BackupRetentionPeriod=7 DeletionProtection=true",
			"DBInstanceStatus=available DBInstanceClass=db.t4g.micro DBInstanceClass=db.t3.small BackupRetentionPeriod=7")
		time.Sleep(3 * time.Minute)
		s.awaitInstance("db", "available", "DBInstanceClass=db.t3.small AllocatedStorage=30")
		if d := s.database("db"); d.Servers[0].Class.MemoryMiB != 2048 || d.Servers[0].SizeGiB != 30 {
			t.Errorf("after the window, its server is %+v", d.Servers[0])
		}
		s.call(modify+" AllocatedStorage=20").Fails(conflicting, "cannot shrink")
		s.call(modify+" EngineVersion=17.2 AllowMajorVersionUpgrade=true").Fails(conflicting, "dump")
		s.call(modify+" DBSubnetGroupName=other").Fails("InvalidVPCNetworkStateFault", "Restore")
		s.call("RebootDBInstance ForceFailover=true" + db).Fails(conflicting)
		s.ok(modify+" ApplyImmediately=true MultiAZ=true DBPortNumber=6000 StorageType=gp3 EngineVersion=16.4",
			"DBInstanceStatus=modifying Iops=3000")
		before := s.awaitInstance("db", "available", "MultiAZ=true Port=6000 EngineVersion=16.4")
		s.ok("RebootDBInstance ForceFailover=true"+db, "DBInstanceStatus=rebooting")
		s.awaitInstance("db", "available", "AvailabilityZone="+before.Field("SecondaryAvailabilityZone"))

		s.ok("StopDBInstance DBSnapshotIdentifier=stopped"+db, "DBInstanceStatus=stopping")
		s.awaitInstance("db", "stopped")
		s.call(modify + " DeletionProtection=false").Fails(instanceState)
		s.ok("StartDBInstance" + db)
		s.awaitInstance("db", "available")
		s.call("StartDBInstance" + db).Fails(instanceState)
		s.call("DeleteDBInstance SkipFinalSnapshot=true"+db).Fails(conflicting, "disable deletion protection")

		s.ok(modify+" NewDBInstanceIdentifier=shop DeletionProtection=false", "DBInstanceIdentifier=shop Key=team")
		s.call("DescribeDBInstances" + db).Fails(noInstance)
		const filter = "DescribeDBInstances Filters.Filter.1.Name="
		for f, want := range map[string][]string{"dbi-resource-id=" + id: {"shop"}, "engine=postgres": {"shop"},
			"db-instance-id=" + s.arn("db:shop"): {"shop"}, "engine=mysql": nil, "db-cluster-id=shop": nil} {
			s.list(filter+strings.Replace(f, "=", " Filters.Filter.1.Values.Value.1=", 1), "DBInstanceIdentifier", want...)
		}
		s.call(filter + "size Filters.Filter.1.Values.Value.1=1").Fails(invalid)

		const remove = "DeleteDBInstance DBInstanceIdentifier=shop"
		s.call(remove).Fails(conflicting, "FinalDBSnapshotIdentifier")
		s.call(remove + " FinalDBSnapshotIdentifier=stopped").Fails("DBSnapshotAlreadyExists")
		s.ok(remove+" FinalDBSnapshotIdentifier=last", "DBInstanceStatus=deleting")
		s.call(remove).Fails(instanceState, "is already being deleted")
		s.await("DescribeDBInstances DBInstanceIdentifier=shop", noInstance)
		s.list("DescribeDBSnapshots SnapshotType=manual", "Status", "available", "available")
		s.list("DescribeDBInstanceAutomatedBackups", "Status")
		s.list("DescribeEvents SourceType=db-instance SourceIdentifier=shop EventCategories.EventCategory.1=deletion",
			"Message", "DB instance deleted")
		s.list("DescribeEvents Duration=0 SourceType=db-instance SourceIdentifier=db", "Message")
	})
}

func TestRefusedInstances(t *testing.T) {
	inSite(t, func(s *site) {
		for _, tt := range [][3]string{
			{"Engine=mariadb", invalid, "This cloud runs mysql"},
			{"Engine=aurora-mysql", conflicting, "CreateDBCluster"},
			{"Engine=mysql EngineVersion=5.7", conflicting, "MySQL 8.0"},
			{"EngineVersion=160", conflicting, "Cannot find version"},
			{"DBInstanceIdentifier=a--b", invalid, "hyphens"},
			{"DBInstanceIdentifier=" + strings.Repeat("a", 64), invalid, "63"},
			{"DBInstanceClass=db.t3.huge", invalid, "class"},
			{"DBInstanceClass=db.r6g.4xlarge", "InsufficientDBInstanceCapacity", "smaller class"},
			{"DBInstanceClass=db.serverless", clusterState, "Serverless v2"},
			{"MasterUsername=rdsadmin", invalid, "reserved"},
			{"MasterUsername=a'b", invalid, "master user"},
			{"DBName=template1", invalid, "reserved"},
			{"MasterUserPassword=", invalid, "ManageMasterUserPassword"},
			{"MasterUserPassword=short", invalid, "shorter"},
			{"MasterUserPassword=with@inside", invalid, "printable"},
			{"ManageMasterUserPassword=true", invalid, "MasterUserPassword"},
			{"AllocatedStorage=", conflicting, "storage size"},
			{"MaxAllocatedStorage=10", conflicting, "Max storage"},
			{"StorageType=io2", conflicting, "Iops"},
			{"StorageType=gp2 Iops=3000", conflicting, "IOPS"},
			{"Port=22", invalid, "1150"},
			{"BackupRetentionPeriod=36", invalid, "35"},
			{"PreferredBackupWindow=03:00-03:10", invalid, "30 minutes"},
			{"PreferredBackupWindow=23:30-01:00 PreferredMaintenanceWindow=Mon:00:30-Mon:03:00", invalid, "overlap"},
			{"AvailabilityZone=test-1z", "InvalidVPCNetworkStateFault", "no subnet"},
			{"AvailabilityZone=test-1a MultiAZ=true", conflicting, "Multi-AZ"},
			{"DBSubnetGroupName=missing", "DBSubnetGroupNotFoundFault", "missing"},
			{"VpcSecurityGroupIds.VpcSecurityGroupId.1=" + s.Other.Query("ec2:DescribeSecurityGroups").Field("groupId"),
				invalid, "security group"},
			{"DBParameterGroupName=default.mysql8.0", conflicting, "postgres18"},
			{"OptionGroupName=missing", "OptionGroupNotFoundFault", "missing"},
			{"KmsKeyId=alias/aws/rds", conflicting, "StorageEncrypted"},
			{"StorageEncrypted=true KmsKeyId=alias/missing", "KMSKeyNotAccessibleFault", "missing"},
			{"EnableIAMDatabaseAuthentication=true", conflicting, "Use passwords"},
			{"EnableCloudwatchLogsExports.member.1=slowquery", conflicting, "postgresql"},
			{"CACertificateIdentifier=rds-ca-2015", "CertificateNotFound", "rds-ca-rsa2048-g1"},
			{"Domain=d-1", conflicting, "not supported"},
		} {
			if r := s.call(create+db+" "+tt[0]).Fails(tt[1], tt[2]); strings.Contains(r.Body, "with@inside") {
				t.Errorf("the error repeats the password: %s", r.Body)
			}
		}
		s.list("DescribeDBInstances", "DBInstanceIdentifier")
		s.call("CreateDBProxy").Fails("UnsupportedOperation", "PgBouncer")

		s.limit(map[string]int64{rds.QuotaInstances: 2, rds.QuotaVCPUs: 5, rds.QuotaStorage: 70, rds.QuotaSnapshots: 0})
		s.ok(create + db + " BackupRetentionPeriod=0")
		s.call(modify + " AllocatedStorage=71").Fails("StorageQuotaExceeded") // though it would only be pending
		s.call(create+" DBInstanceIdentifier=two MultiAZ=true").Fails("InstanceQuotaExceeded", rds.QuotaVCPUs)
		s.ok(create + " DBInstanceIdentifier=two")
		s.call(create+" DBInstanceIdentifier=three").Fails("InstanceQuotaExceeded", rds.QuotaInstances)
		s.ok("DescribeAccountAttributes", "AccountQuotaName=AllocatedStorage Used=40 Max=70")
		s.awaitInstance("db", "available", "BackupRetentionPeriod=0")
		s.call("CreateDBSnapshot DBSnapshotIdentifier=s" + db).Fails("SnapshotQuotaExceeded")
		s.call("RestoreDBInstanceToPointInTime SourceDBInstanceIdentifier=db TargetDBInstanceIdentifier=copy " +
			"UseLatestRestorableTime=true").Fails("PointInTimeRestoreNotEnabled")
	})
}

func TestReplicas(t *testing.T) {
	inSite(t, func(s *site) {
		const replicate = "CreateDBInstanceReadReplica SourceDBInstanceIdentifier=db DBInstanceIdentifier="
		s.ok(create + db + " Engine=mysql Port=3307 BackupRetentionPeriod=3")
		s.call(replicate + "early").Fails(instanceState)
		s.awaitInstance("db", "available")
		s.call(replicate+"one MultiAZ=true").Fails(conflicting, "standby")
		s.ok(replicate+"one", "ReadReplicaSourceDBInstanceIdentifier=db Port=3307 BackupRetentionPeriod=0")
		s.ok(replicate+"two SourceDBInstanceIdentifier="+s.arn("db:db")+tagged, "Key=team")
		s.call("DeleteDBInstance SkipFinalSnapshot=true"+db).Fails(instanceState, "cannot be promoted")
		s.awaitInstance("one", "available", "Status=replicating")
		s.awaitInstance("two", "available")
		s.list("DescribeDBInstances"+db, "ReadReplicaDBInstanceIdentifier", "one", "two")
		s.call(replicate+"three SourceDBInstanceIdentifier=one").Fails(instanceState, "replicas of replicas")
		s.call("ModifyDBInstance DBInstanceIdentifier=one MasterUserPassword=" + password).Fails(conflicting)
		s.call("StopDBInstance" + db).Fails(instanceState)
		s.call("PromoteReadReplica" + db).Fails(instanceState)

		s.ok("PromoteReadReplica DBInstanceIdentifier=one BackupRetentionPeriod=5 PreferredBackupWindow=01:00-02:00")
		s.awaitInstance("one", "available", "BackupRetentionPeriod=5 PreferredBackupWindow=01:00-02:00")
		s.ok("DeleteDBInstance SkipFinalSnapshot=true" + db)
		s.await("DescribeDBInstances"+db, noInstance)
		s.awaitInstance("two", "available", "Key=team BackupRetentionPeriod=1")
		s.list("DescribeDBInstances", "ReadReplicaSourceDBInstanceIdentifier")
	})
}

func TestReplicaChangesInItsOwnWindow(t *testing.T) {
	inSite(t, func(s *site) {
		window := func(after time.Duration) string {
			from := time.Now().UTC().Add(after)
			return " PreferredMaintenanceWindow=" + from.Format("Mon:15:04-") + from.Add(30*time.Minute).Format("Mon:15:04")
		}
		s.ok(create + db + window(48*time.Hour))
		s.awaitInstance("db", "available")
		s.ok("CreateDBInstanceReadReplica SourceDBInstanceIdentifier=db DBInstanceIdentifier=one")
		s.awaitInstance("one", "available")
		s.ok("ModifyDBInstance DBInstanceIdentifier=one DBInstanceClass=db.t3.small"+window(3*time.Minute),
			"DBInstanceClass=db.t4g.micro")
		time.Sleep(4 * time.Minute)
		if class := s.database("one").Members[1].Class.Class; class != "db.t3.small" {
			t.Errorf("after its window, the replica's class is %s", class)
		}
	})
}

func TestMaintenance(t *testing.T) {
	inSite(t, func(s *site) {
		s.ok(create + db + " AutoMinorVersionUpgrade=false")
		s.awaitInstance("db", "available")
		apply := "ApplyPendingMaintenanceAction ApplyAction=system-update ResourceIdentifier=" + s.arn("db:db")
		s.list("DescribePendingMaintenanceActions", "Action")
		s.call(apply + " OptInType=immediate").Fails(conflicting)
		s.call(apply + "x OptInType=immediate").Fails("ResourceNotFoundFault")

		// A simulation has no packs, so each pass of the controller forgets this.
		outdate := func() {
			time.Sleep(time.Second)
			s.change("db", func(_ store.Rx, d *rds.Database) bool {
				d.Outdated = "18.9"
				return true
			})
		}
		outdate()
		s.ok("DescribePendingMaintenanceActions", "Action=system-update ResourceIdentifier="+s.arn("db:db"))
		for _, choice := range []string{"next-maintenance", "undo-opt-in"} {
			outdate()
			s.ok(apply + " OptInType=" + choice)
			if got := s.database("db").Members[0].Pending.Upgrade; got != (choice == "next-maintenance") {
				t.Errorf("after %s, an upgrade is pending: %t", choice, got)
			}
		}
		outdate()
		s.ok(apply+" OptInType=immediate", "OptInStatus=immediate")
		s.awaitInstance("db", "available")
	})
}
