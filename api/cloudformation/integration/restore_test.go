package integration

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/api/cloudformation/cfntest"
	"eucad/roles/sim"
	"eucad/store/backup"
	"eucad/store/backup/backuptest"
)

// simulateRestores gives a test a function that makes a backup, and returns one that restores it in place.
func simulateRestores(t *testing.T, test func(c *cfntest.Cloud, backUp func() (restore func()))) {
	var dir string
	cfntest.Simulate(t, func(c *cfntest.Cloud) {
		test(c, func() func() {
			path, err := backup.Make(c.T.Context(), dir, nil, time.Now())
			c.Must(err)
			return func() {
				c.Must(c.Stop())
				time.Sleep(time.Second) // the replaced files are named by the time
				_, err := backup.RestoreFrom(c.T.Context(), dir, path, backup.RestoreOptions{Rewind: true}, time.Now())
				c.Must(err)
				c.Must(backuptest.ConfirmRewind(c.T.Context(), filepath.Join(dir, backup.StoreFile)))
				c.Must(c.Start(c.T.Context()))
			}
		})
	}, func(o *sim.Options) { dir, o.Config.Database = o.Config.Dir, "" })
}

func TestRestoreStopsAnOperation(t *testing.T) {
	simulateRestores(t, func(c *cfntest.Cloud, backUp func() func()) {
		s := c.Stack("s").Create(valueTemplate("old", "1"))
		s.Start("UpdateStack", valueTemplate("new", "2", waitsAfterValue)).OK()
		awaitResource(s, "Gate", "CREATE_IN_PROGRESS")
		backUp()()
		s.Expect("UPDATE_FAILED", "restored from a backup", "rollback disabled")
		expectValue(c, "old", "1")
		expectValue(c, "new", "2")
		s.Call("RollbackStack").OK()
		s.Expect("UPDATE_ROLLBACK_COMPLETE")
		expectValue(c, "old", "1")
		expectValue(c, "new", "")
	})
}

func TestUpdateFinishesACleanupThatARestoreHasStopped(t *testing.T) {
	simulateRestores(t, func(c *cfntest.Cloud, backUp func() func()) {
		const vpc = "\n  Vpc: {Type: AWS::EC2::VPC, Properties: {CidrBlock: 10.0.0.0/16}}"
		s := c.Stack("s").Create(valueTemplate("p", "1", vpc))
		id := s.PhysicalID("Vpc")
		subnet := c.Root.Query("ec2:CreateSubnet", "VpcId", id, "CidrBlock", "10.0.0.0/24").OK().Field("subnetId")
		s.Start("UpdateStack", valueTemplate("p", "1")).OK()
		awaitResource(s, "Vpc", "DELETE_IN_PROGRESS")
		backUp()()
		s.Expect("UPDATE_COMPLETE", "The next update deletes them")
		c.Root.Query("ec2:DeleteSubnet", "SubnetId", subnet).OK()

		set := s.Start("CreateChangeSet", valueTemplate("p", "1"), "--ChangeSetName=c").OK().Field("Id")
		if got := changes(c, set); !strings.HasPrefix(got, "{Remove Vpc Delete") {
			c.T.Errorf("changes = %s, want the removal of the VPC", got)
		}
		s.Call("ExecuteChangeSet", "--ChangeSetName=c").OK()
		s.Expect("UPDATE_COMPLETE")
		c.Root.Query("ec2:DescribeVpcs", "VpcId.1", id).Fails("InvalidVpcID.NotFound")
	})
}
