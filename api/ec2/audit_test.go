package ec2_test

import (
	"testing"

	"eucad/store/storetest"
)

// TestAudit counts the lines that calls leave in the audit trail: one for each
// call that has changed something, or would have had to.
func TestAudit(t *testing.T) {
	t.Parallel()
	play(t, testAudit)
}

func testAudit(t *testing.T, c *site) {
	db := storetest.Connect(t, c.cloud.StoreFile())
	defer db.Close()
	lines := func() (n int) {
		t.Helper()
		if err := db.Row(`SELECT COUNT(*) FROM audit`).Scan(&n); err != nil {
			t.Fatal(err)
		}
		return n
	}
	const run = "Action=RunInstances&ImageId=ami-#1&MinCount=1&MaxCount=1&InstanceType=t2.nano"
	for _, tt := range []struct {
		name, form string
		status     int
		want       int
	}{
		{"a change", "Action=CreateSecurityGroup&GroupName=g&GroupDescription=x", 200, 1},
		{"a refused one", "Action=CreateSecurityGroup&GroupName=g&GroupDescription=x", 400, 0},
		{"a dry run", "Action=CreateSecurityGroup&GroupName=h&GroupDescription=x&DryRun=true", 412, 0},
		{"a question", "Action=DescribeSecurityGroups", 200, 0},
		{"what is gone already", "Action=DeleteKeyPair&KeyName=nobody", 200, 1},
		{"a launch", run + "&ClientToken=once", 200, 1},
		{"the same launch again", run + "&ClientToken=once", 200, 0},
		{"a protected one", run + "&DisableApiTermination=true&Placement.AvailabilityZone=test-1b", 200, 1},
		{"one that is done in part", "Action=TerminateInstances&InstanceId.1=i-#1&InstanceId.2=i-#2", 400, 1},
	} {
		before := lines()
		status, body := c.call("alice", tt.form)
		body = c.stableText(body)
		if status != tt.status || lines()-before != tt.want {
			t.Errorf("%s: %d, %d lines; want %d, %d\n%s", tt.name, status, lines()-before, tt.status, tt.want, body)
		}
	}
}
