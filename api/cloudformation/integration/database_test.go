package integration

import (
	"cmp"
	"context"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// databaseTemplate has the instance Main with further properties, and then further resources.
func databaseTemplate(properties string, resources ...string) string {
	return `Resources:
  Main: {Type: AWS::RDS::DBInstance, Properties: {Engine: postgres, EngineVersion: "17", DBInstanceClass: db.t3.micro,
    MasterUsername: ann, MasterUserPassword: ` + password + ", " + properties + "}}\n  " +
		strings.Join(resources, "\n  ")
}

const failsAfterMain = "Fails: {Type: AWS::SQS::Queue, DependsOn: Main, Properties: {DelaySeconds: 9999}}"

func describeInstance(c *cfntest.Cloud, id string) *servicetest.Response {
	return c.Root.Query("rds:DescribeDBInstances", "DBInstanceIdentifier", id)
}

// finalSnapshot returns the one that the stack's last operation has announced, which must be of that instance.
func finalSnapshot(c *cfntest.Cloud, s *cfntest.Stack, instance string) string {
	c.T.Helper()
	events := s.Events().LastOperation()
	found := regexp.MustCompile(`final snapshot (\S+)`).FindAllStringSubmatch(events.String(), -1)
	if len(found) != 1 {
		c.T.Fatalf("%d final snapshots, want 1:\n%s", len(found), events)
	}
	c.Root.Query("rds:DescribeDBSnapshots", "DBSnapshotIdentifier", found[0][1]).OK(">available<", ">"+instance+"<")
	describeInstance(c, instance).Fails("DBInstanceNotFound")
	return found[0][1]
}

func TestDatabasesLeaveFinalSnapshots(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s := c.Stack("Shop--1").Create(databaseTemplate("AllocatedStorage: 20, DBName: first"))
		first := s.PhysicalID("Main")

		// A rollback keeps the storage that it cannot take back.
		s.Start("UpdateStack", databaseTemplate("AllocatedStorage: 30, DBName: first, DeletionProtection: true",
			failsAfterMain)).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "keeps its size of 30 GiB")
		describeInstance(c, first).OK("<DeletionProtection>false<")

		next := databaseTemplate("AllocatedStorage: 30, DBName: second")
		s.Start("CreateChangeSet", next, "--ChangeSetName=c").OK()
		s.Call("DescribeChangeSet", "--ChangeSetName=c").OK("ReplaceAndSnapshot")
		snapshot := finalSnapshot(c, s.Update(next), first)

		// The restore gets the password afterwards. Dropping its source replaces nothing, also after a rollback.
		second, restore := s.PhysicalID("Main"), databaseTemplate("MaxAllocatedStorage: 90, DBSnapshotIdentifier: "+snapshot)
		finalSnapshot(c, s.Update(restore).ExpectInSync(), second)
		restored := s.PhysicalID("Main")
		describeInstance(c, restored).OK("<DBName>first<", "<MaxAllocatedStorage>90<")
		s.Start("UpdateStack", databaseTemplate("MaxAllocatedStorage: 90", failsAfterMain)).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE")
		s.Start("UpdateStack", restore).Fails("ValidationError", "No updates")

		finalSnapshot(c, s.Delete(), restored)
		files, _ := os.ReadFile(c.StoreFile()) // with the audit trail; PostgreSQL has no file
		log, _ := os.ReadFile(c.StoreFile() + "-wal")
		expectMasked(c, "an event or the store", s.Call("DescribeStackEvents").OK().Body+string(files)+string(log), password)

		s = c.Stack("plain")
		s.Start("CreateStack", databaseTemplate("StorageEncrypted: true, DBSnapshotIdentifier: "+snapshot)).OK()
		s.Expect("ROLLBACK_COMPLETE", "is not encrypted")
		s = c.Stack("keyed")
		s.Start("CreateStack", databaseTemplate("KmsKeyId: !Ref Key, DBSnapshotIdentifier: "+snapshot,
			"Key: {Type: AWS::KMS::Key}")).OK()
		s.Expect("ROLLBACK_COMPLETE", "keeps the encryption of its source")
	})
}

func TestDatabaseRollbacks(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s := c.Stack("grown").Create(databaseTemplate("AllocatedStorage: 20, MaxAllocatedStorage: 50"))
		s.Start("UpdateStack", databaseTemplate("AllocatedStorage: 100, MaxAllocatedStorage: 200", failsAfterMain)).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "keeps its MaxAllocatedStorage")

		c.Stack("source").Create(`Resources:
  Cluster: {Type: AWS::RDS::DBCluster, Properties: {DBClusterIdentifier: source, Engine: aurora-postgresql,
    MasterUsername: ann, MasterUserPassword: ` + password + `}}
  Writer: {Type: AWS::RDS::DBInstance, Properties: {Engine: aurora-postgresql, DBInstanceClass: db.t3.medium,
    DBClusterIdentifier: !Ref Cluster}}`)
		s = c.Stack("copy")
		s.Start("CreateStack", `Resources:
  Main: {Type: AWS::RDS::DBCluster, Properties: {SourceDBClusterIdentifier: source, UseLatestRestorableTime: true}}
  `+failsAfterMain).OK()
		s.Expect("ROLLBACK_COMPLETE", "has not been restored yet")
	})
}

func TestDatabaseOutlivesAFailedFinalSnapshot(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		s := c.Stack("shop").Create(databaseTemplate("AllocatedStorage: 20"))
		id := s.PhysicalID("Main")
		setState := func(state cloud.VolumeState) { // a volume in the state error has no snapshots
			c.Must(c.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
				all, err := ec2.Volumes.All(ctx, tx)
				all[0].State = state
				return cmp.Or(err, ec2.Volumes.Put(ctx, tx, all[0]))
			}))
		}
		c.Root.Query("rds:StopDBInstance", "DBInstanceIdentifier", id).OK()
		time.Sleep(time.Minute)
		setState(cloud.VolumeError)
		s.Call("DeleteStack").OK()
		s.Expect("DELETE_FAILED", "has failed, so the database stays")
		describeInstance(c, id).OK()
		setState(cloud.VolumeInUse)
		finalSnapshot(c, s.Delete(), id)
	})
}

func TestReplicasAndRestoresToATime(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const replica = "Replica: {Type: AWS::RDS::DBInstance, Properties: {DBInstanceClass: db.t3.micro, SOURCE}}"
		withSource := databaseTemplate("AllocatedStorage: 20",
			strings.Replace(replica, "SOURCE", "SourceDBInstanceIdentifier: !Ref Main", 1))
		s := c.Stack("test").Create(withSource)
		main, id := s.PhysicalID("Main"), s.PhysicalID("Replica")
		describeInstance(c, id).OK("<ReadReplicaSourceDBInstanceIdentifier>" + main)

		time.Sleep(time.Minute)
		s.Update(databaseTemplate("AllocatedStorage: 20", strings.Replace(replica, "SOURCE", "", 1),
			"Copy: {Type: AWS::RDS::DBInstance, DeletionPolicy: Delete, Properties: {SourceDBInstanceIdentifier: !Ref Main, "+
				"UseLatestRestorableTime: true}}"))
		for _, own := range []string{id, s.PhysicalID("Copy")} {
			if body := describeInstance(c, own).OK(">available<").Body; strings.Contains(body, "ReadReplicaSourceDBInstance") {
				t.Errorf("%s is a replica", own)
			}
		}
		finalSnapshot(c, s.Update(databaseTemplate("AllocatedStorage: 20")), id) // it has data of its own by now

		c.Root.Query("rds:ModifyDBInstance", "DBInstanceIdentifier", main, "DBInstanceClass", "db.t3.small",
			"ApplyImmediately", "true").OK()
		expectDrifted(c, s, "Main MODIFIED")
	})
}

func TestStaticParametersRebootAndPasswordsStay(t *testing.T) {
	simulateFaults(t, func(in *injector) {
		c := in.c
		template := func(parameters, properties string) string {
			return databaseTemplate("AllocatedStorage: 20, DBParameterGroupName: !Ref Group, "+properties,
				"Group: {Type: AWS::RDS::DBParameterGroup, Properties: {Family: postgres17, Description: d, Parameters: {"+
					parameters+"}}}")
		}
		s := c.Stack("test").Create(template("work_mem: 4096", ""))
		for _, tt := range []struct {
			parameters, properties, status string
			reboots, modifications         int
		}{
			{"work_mem: 8192", "", "in-sync", 0, 0},
			{"max_connections: 50", "", "in-sync", 1, 0},
			{"max_connections: 60", "ApplyImmediately: false", "pending-reboot", 0, 0},
			{"max_connections: 60", "CopyTagsToSnapshot: true", "pending-reboot", 0, 1},
		} {
			in.arm(nil)
			s.Update(template(tt.parameters, tt.properties))
			calls, _ := in.arm(nil)
			if calls["rds:RebootDBInstance"] != tt.reboots || calls["rds:ModifyDBInstance"] != tt.modifications {
				t.Errorf("%+v: the calls are %v", tt, calls)
			}
			describeInstance(c, s.PhysicalID("Main")).OK("<ParameterApplyStatus>" + tt.status)
		}
		events := func() string { return c.Root.Query("rds:DescribeEvents").OK().Body }
		const reset = "master credentials"
		if strings.Contains(events(), reset) {
			t.Error("an unchanged password was sent again")
		}
		s.Update(strings.Replace(template("max_connections: 60", ""), password, "Another-password", 1))
		if !strings.Contains(events(), reset) {
			t.Errorf("the new password was not set: %s", events())
		}
	})
}

func TestSecretTargetAttachment(t *testing.T) {
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		const secret = `Secret: {Type: AWS::SecretsManager::Secret, Properties: {Name: db, SecretString: '{"a": "b"}'}}`
		const attachment = ": {Type: AWS::SecretsManager::SecretTargetAttachment, Properties: {SecretId: !Ref Secret, " +
			"TargetId: !Ref Main, TargetType: AWS::RDS::DBInstance}}"
		const properties = "AllocatedStorage: 20, DBInstanceIdentifier: Shop, DBName: orders"
		expect := func(want string) {
			t.Helper()
			got := c.Root.JSON("secretsmanager:GetSecretValue", `{"SecretId": "db"}`).OK().Field("SecretString")
			if got = strings.ReplaceAll(got, `\"`, `"`); got != want {
				t.Errorf("the secret is %s, want %s", got, want)
			}
		}
		s := c.Stack("test").Create(databaseTemplate(properties, secret, "First"+attachment))
		attached := `{"a":"b","dbInstanceIdentifier":"shop","dbname":"orders","engine":"postgres","host":"` +
			describeInstance(c, "shop").OK().Field("Address") + `","port":5432}`
		expect(attached)
		s.Start("UpdateStack", databaseTemplate(properties, secret, "Second"+attachment)).OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE", "already exists")
		expect(attached)
		s.Update(databaseTemplate(properties, secret))
		expect(`{"a":"b"}`)

		c.Stack("other").Start("CreateStack", `Resources:
  A: {Type: AWS::RDS::DBInstance, Properties: {Engine: mariadb}}
  B: {Type: AWS::RDS::DBCluster, Properties: {Engine: aurora-mysql, EngineMode: serverless}}
  C: {Type: AWS::RDS::DBInstance, Properties: {DBSecurityGroups: [old]}}`).
			Fails("ValidationError", "mariadb", "EngineMode", "DBSecurityGroups")
	})
}
