package model

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"testing"
	"time"
)

// Deleting an account closes its keys, so it must not begin while only those keys can lift a legal hold.
func TestAccountWithLegalHoldIsNotDeleted(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.start(c.front)
	c.eucad("account", "create", "bob")
	bob := c.account("bob")
	hold := func(status string) {
		body := []byte("<LegalHold><Status>" + status + "</Status></LegalHold>")
		sum := md5.Sum(body)
		bob.call("s3", "PUT", "/bucket/key?legal-hold=", body, "Content-MD5="+base64.StdEncoding.EncodeToString(sum[:]))
	}
	bob.call("s3", "PUT", "/bucket", nil, "X-Amz-Bucket-Object-Lock-Enabled=true")
	bob.call("s3", "PUT", "/bucket/key", []byte("evidence"))
	hold("ON")

	_, err := c.try("account", "delete", "--now", "--yes", "--no-wait", "bob")
	c.wantParts(fmt.Sprint(err), "1 locked object")
	bob.wantObjectData("/bucket/key", []byte("evidence"))

	hold("OFF")
	c.eucad("account", "delete", "--now", "--yes", "bob")
}

func TestLiftedLocksStayLiftedAfterARewind(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.start(c.front)
	c.eucad("account", "create", "bob")
	bob := c.account("bob")
	bob.call("s3", "PUT", "/bucket", nil, "X-Amz-Bucket-Object-Lock-Enabled=true")
	data := []byte("evidence")
	sum := md5.Sum(data)
	bob.call("s3", "PUT", "/bucket/key", data, "Content-MD5="+base64.StdEncoding.EncodeToString(sum[:]),
		"X-Amz-Object-Lock-Legal-Hold=ON", "X-Amz-Object-Lock-Mode=COMPLIANCE",
		"X-Amz-Object-Lock-Retain-Until-Date="+time.Now().UTC().AddDate(9, 0, 0).Format(time.RFC3339))
	snapshot := bob.putSnapshot(randomDisk(1), false)
	bob.ec2("LockSnapshot", "SnapshotId="+snapshot, "LockMode=compliance", "LockDuration=3000")
	backup := c.eucad("backup")

	c.wantError("account close --yes bob", "1 locked object", "eucad account lift-locks")
	c.wantError("account lift-locks --yes admin s3://bucket", "has no lock")
	c.wantParts(c.eucad("account", "lift-locks", "--yes", "bob"), snapshot, "s3://bucket")
	bob.wantObjectData("/bucket/key", data)

	c.restoreAndStart("--rewind", backup)
	c.wantOutput("audit --changes", ".*LiftLock.*resource=s3://bucket", ".*LiftLock.*resource="+snapshot)
	c.eucad("account", "delete", "--now", "--yes", "--no-wait", "bob")
}

// With a wrong clock, locks look expired.
func TestLockingBucketOfDeletedAccountOutlastsPause(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.start(c.front)
	c.eucad("account", "create", "bob")
	bob := c.account("bob")
	bob.call("s3", "PUT", "/bucket", nil, "X-Amz-Bucket-Object-Lock-Enabled=true")
	bob.call("s3", "PUT", "/bucket/key", randomBytes(1, 50<<10))
	c.restoreAndStart("--rewind", c.eucad("backup")) // pauses deletions
	c.eucad("account", "delete", "--now", "--yes", "--no-wait", "bob")
	wantAnswer := func(code string) {
		t.Helper()
		c.crash(c.front)
		c.awaitExpiry()
		_, err := c.account("admin").rest("s3", "GET", "/bucket/key", nil)
		c.wantParts(fmt.Sprint(err), code)
	}
	wantAnswer("AccessDenied")
	c.resumeDeletions()
	wantAnswer("NoSuchBucket")
}
