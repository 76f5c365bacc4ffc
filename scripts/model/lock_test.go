package model

import (
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"testing"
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
