package command

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"eucad/api/sigv4/sigv4test"
)

// snapshot returns a new, completed snapshot of the tenant's instance.
func (c tenant) snapshot() string {
	volume := regexp.MustCompile(`vol-\w+`).FindString(c.call("Action=DescribeVolumes"))
	id := regexp.MustCompile(`snap-\w+`).FindString(c.call("Action=CreateSnapshot&VolumeId=" + volume))
	c.until(func() bool { return strings.Contains(c.call("Action=DescribeSnapshots&SnapshotId.1="+id), "completed") })
	return id
}

func (c tenant) answers(form, want string) {
	c.t.Helper()
	if body := c.call(form); !strings.Contains(body, want) {
		c.t.Fatalf("%s: got %s, want %s", form, body, want)
	}
}

// refuses checks the error of a command.
func (c tenant) refuses(command, want string) {
	c.t.Helper()
	if _, err := c.try(strings.Fields(command)...); !strings.Contains(fmt.Sprint(err), want) {
		c.t.Fatalf("eucad %s: got %v, want %q", command, err, want)
	}
}

func TestLiftSnapshotLocks(t *testing.T) {
	c := newTenant(t)
	c.prints("account limit alice lock-days=unlimited", "lock-days.* unlimited")
	first, second := c.snapshot(), c.snapshot()
	for _, id := range []string{first, second} {
		c.answers("Action=LockSnapshot&LockMode=compliance&LockDuration=36500&SnapshotId="+id, "<lockState>compliance<")
	}
	advice := "eucad account lift-locks " + c.Account
	c.refuses("account delete --now --yes alice", advice)
	c.refuses("account close --yes alice", advice)

	if got := c.ask("account lift-locks alice", program); !strings.Contains(got, first+": locked in compliance mode") ||
		!strings.Contains(got, "add --yes") {
		t.Errorf("without --yes: %s", got)
	}
	c.refuses("account lift-locks --yes admin "+first, "has no lock on "+first)
	c.refuses("account lift-locks --yes alice "+first+" snap-1", "nothing was changed")
	c.answers("Action=DeleteSnapshot&SnapshotId="+first, "SnapshotLocked")

	c.eucad("account", "lift-locks", "--yes", "alice", first)
	c.answers("Action=DeleteSnapshot&SnapshotId="+first, "<return>true")
	c.answers("Action=DeleteSnapshot&SnapshotId="+second, "SnapshotLocked")
	c.eucad("account", "suspend", "alice")
	c.eucad("account", "lift-locks", "--yes", c.Account)
	c.refuses("account lift-locks --yes alice", "no locked snapshots")
	c.prints("audit --changes", "operator.* LiftLock .*name=alice resource="+first)
	c.prints("audit --changes", "operator.* LiftLock .*resource="+second)
	c.eucad("account", "delete", "--now", "--yes", "alice")
}

func TestRetentionRulesDoNotBlockTheOperator(t *testing.T) {
	c := newTenant(t)
	const rule = `{"ResourceType": "EBS_SNAPSHOT", "RetentionPeriod": {"RetentionPeriodUnit": "DAYS",
		"RetentionPeriodValue": 365}, "LockConfiguration": {"UnlockDelay": {"UnlockDelayUnit": "DAYS",
		"UnlockDelayValue": 30}}}`
	r, _ := http.NewRequest("POST", strings.TrimSuffix(c.cred.Endpoint, "/")+"/rules", strings.NewReader(rule))
	sigv4test.SignFor("rbin", r, fmt.Sprintf("%x", sha256.Sum256([]byte(rule))), c.AccessKeyID, c.SecretAccessKey)
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	lifted, kept := c.snapshot(), c.snapshot()
	for _, id := range []string{lifted, kept} {
		c.answers("Action=DeleteSnapshot&SnapshotId="+id, "<return>true")
	}
	c.refuses("recycle-bin purge --yes "+lifted, "eucad account lift-locks "+c.Account+" "+lifted)
	c.refuses("account lift-locks --yes alice", "no locked snapshots")
	c.eucad("account", "lift-locks", "--yes", "alice", lifted)
	c.eucad("recycle-bin", "purge", "--yes", lifted)
	c.refuses("recycle-bin purge --yes "+kept, "retention rule")

	created := c.call("Action=CreateImage&NoReboot=true&Name=own&InstanceId=" + c.id)
	image := regexp.MustCompile(`ami-\w+`).FindString(created)
	c.until(func() bool { return strings.Contains(c.call("Action=DescribeImages&ImageId.1="+image), ">available<") })
	c.answers("Action=EnableImageDeregistrationProtection&WithCooldown=true&ImageId="+image, "<return>")
	c.eucad("account", "delete", "--now", "--yes", "alice")
}
