package model

import (
	"syscall"
	"testing"
)

func TestRestoreBringsBack(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	accounts, buckets := map[string]*account{}, []string{"named", "unnamed"}
	for _, name := range []string{"by-name", "by-id", "unnamed"} {
		c.eucad("account", "create", name)
		accounts[name] = c.account(name)
	}
	owner := accounts["by-name"]
	owner.secrets("CreateSecret", `"Name": "password", "SecretString": "precious"`)
	owner.call("s3", "PUT", "/owned", nil)
	owner.call("s3", "PUT", "/owned/object", []byte("data"))
	ownersUser, key, user := owner.addAdministrator("user"), a.addRootKey(), a.addAdministrator("user")
	for _, bucket := range buckets {
		a.call("s3", "PUT", "/"+bucket+"-bucket", nil)
		a.call("s3", "PUT", "/"+bucket+"-bucket/object", []byte("data"))
		a.makePublic(bucket + "-bucket")
	}
	backup := c.eucad("backup", "--all", "--to", c.path("backups"))

	userID := a.userID("user")
	for name := range accounts {
		c.eucad("account", "delete", "--now", "--yes", name)
	}
	c.eucad("account", "key", "delete", "--yes", key.AccessKeyID)
	a.iam("DetachUserPolicy", "UserName=user", administratorPolicy)
	for _, bucket := range buckets {
		a.call("s3", "DELETE", "/"+bucket+"-bucket/object", nil)
		a.call("s3", "DELETE", "/"+bucket+"-bucket", nil)
	}
	c.front.stop(syscall.SIGTERM)
	c.wantUnchanged(c.stateFiles, func() {
		c.wantFailure("misspelled", "restore", "--bring-back", "by-name", "--bring-back", "misspelled", backup)
	})

	back := map[string]*account{"by-name": owner, "by-id": accounts["by-id"], "the user of by-name": ownersUser,
		"the deleted key": key, "the user": user}
	wantBack := func() {
		t.Helper()
		c.wantAccess(back, true)
		c.wantAccess(map[string]*account{"unnamed": accounts["unnamed"]}, false)
		c.wantParts(owner.secrets("GetSecretValue", `"SecretId": "password"`), "precious")
		owner.wantObjectData("/owned/object", []byte("data"))
		a.wantPublic("/named-bucket/object", true)
		a.wantPublic("/unnamed-bucket/object", false)
		a.wantObjectData("/unnamed-bucket/object", []byte("data"))
		c.eucad("check", "--deep")
	}
	report := c.restoreAndStart("--bring-back", "by-name", "--bring-back", accounts["by-id"].Account,
		"--bring-back", key.AccessKeyID, "--bring-back", userID, "--bring-back", "named-bucket", backup)
	c.wantParts(report, accounts["unnamed"].Account, "unnamed-bucket")
	wantBack()
	c.restoreAndStart(backup) // the first replaced store still has the deletions
	wantBack()
}

// An operator often learns only from a restore's report what has stayed deleted.
func TestRepeatedRestoreBringsBack(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	a := c.startWithBucket()
	a.call("s3", "PUT", "/bucket/object", []byte("data"))
	a.makePublic("bucket")
	c.eucad("account", "create", "bob")
	bob := c.account("bob")
	bob.call("s3", "PUT", "/owned", nil)
	bob.call("s3", "PUT", "/owned/object", []byte("data"), "X-Amz-Server-Side-Encryption=aws:kms")
	backup := c.eucad("backup", "--all", "--to", c.path("backups"))
	c.eucad("account", "delete", "--now", "--yes", "bob")
	a.call("s3", "DELETE", "/bucket/object", nil)
	a.call("s3", "DELETE", "/bucket", nil)

	c.restoreAndStart(backup)
	c.wantAccess(map[string]*account{"bob": bob}, false)
	a.wantPublic("/bucket/object", false)
	c.eucad("check", "--deep")

	c.restoreAndStart("--bring-back", "bob", "--bring-back", "bucket", backup)
	bob.wantObjectData("/owned/object", []byte("data"))
	a.wantPublic("/bucket/object", true)
	c.eucad("check", "--deep")
}
