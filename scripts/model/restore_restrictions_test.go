package model

import (
	"encoding/xml"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"eucad/api/console/sso/ssotest"
)

func TestRestoreKeepsRestrictions(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.start(c.front)
	c.eucad("account", "create", "bob")
	bob := c.account("bob")
	bob.call("s3", "PUT", "/bucket", nil)
	bob.call("s3", "PUT", "/bucket/small", []byte("data"))
	var issued struct {
		ID     string `xml:"GetSessionTokenResult>Credentials>AccessKeyId"`
		Secret string `xml:"GetSessionTokenResult>Credentials>SecretAccessKey"`
		Token  string `xml:"GetSessionTokenResult>Credentials>SessionToken"`
	}
	c.must(xml.Unmarshal(bob.call("sts", "POST", "/", []byte("Action=GetSessionToken&Version=2011-06-15"),
		"Content-Type=application/x-www-form-urlencoded"), &issued))
	session := *bob
	session.AccessKeyID, session.SecretAccessKey = issued.ID, issued.Secret
	session.call("s3", "GET", "/bucket/small", nil, "X-Amz-Security-Token="+issued.Token)
	backup := c.eucad("backup")

	c.must(os.WriteFile(c.path("policy"), []byte(`{"Version": "2012-10-17",
		"Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}`), 0o600))
	c.eucad("account", "policy", "set", "bob", c.path("policy"))
	c.eucad("account", "revoke-sessions", "bob")
	c.eucad("account", "suspend", "bob")
	c.front.stop(syscall.SIGTERM)
	other := newCloud(t) // its backup is restored by mistake, and lacks bob
	other.startWithBucket()
	c.wantParts(c.eucad("restore", "--key", other.path("front/backup.key"), other.backUpStore()), "held another cloud")
	c.restoreAndStart("--key", c.files("front/replaced-*/backup.key")[0], backup)

	if _, err := bob.rest("s3", "GET", "/bucket/small", nil); err == nil {
		t.Error("the restore has lifted the suspension")
	}
	c.eucad("account", "resume", "bob")
	bob.wantObjectData("/bucket/small", []byte("data"))
	if _, err := session.rest("s3", "GET", "/bucket/small", nil, "X-Amz-Security-Token="+issued.Token); err == nil {
		t.Error("the restore has revived a revoked session")
	}
	if _, err := bob.rest("s3", "PUT", "/bucket/new", nil); err == nil {
		t.Error("the restore has dropped the account policy")
	}
	c.restoreAndStart(backup)
	bob.wantObjectData("/bucket/small", []byte("data")) // the older store's suspension has been lifted since
	c.eucad("account", "suspend", "bob")
	c.restoreAndStart(backup)
	if _, err := bob.rest("s3", "GET", "/bucket/small", nil); err == nil {
		t.Error("a plain restore has lifted the suspension")
	}

	c.front.stop(syscall.SIGTERM)
	c.must(os.Truncate(c.path("front/eucad.db"), 0))
	c.wantParts(c.eucad("restore", backup), "a replaced store is damaged", "stay suspended: bob")
}

func TestRestoreKeepsSSORulesRemoved(t *testing.T) {
	t.Parallel()
	c, provider := newCloud(t), ssotest.New(t)
	c.front.args = append(c.front.args, "--console", "127.0.0.1:0")
	c.start(c.front)
	c.must(os.WriteFile(c.path("ca"), []byte(provider.CA), 0o600))
	c.eucad("sso", "set", "--issuer", provider.URL, "--ca-file", c.path("ca"), "--client-id", "old-client")
	c.eucad("sso", "allow", "--operator", "sub=stays")
	rule := regexp.MustCompile(`rule-\w+`).FindString(c.eucad("sso", "allow", "--operator", "sub=leaves"))
	backup := c.eucad("backup")
	c.eucad("sso", "revoke", rule)
	c.eucad("sso", "set", "--issuer", provider.URL, "--ca-file", c.path("ca"), "--client-id", "new-client")
	c.front.stop(syscall.SIGTERM)

	c.wantParts(c.eucad("restore", backup), "Changes that are kept", rule, "sso provider")
	c.start(c.front)
	shown := c.eucad("sso", "show")
	if c.wantParts(shown, "new-client", "sub=stays"); strings.Contains(shown, rule) {
		t.Errorf("the restore has revived a rule:\n%s", shown)
	}
}

func TestRestoreWarnsOfUnmountedImages(t *testing.T) {
	t.Parallel()
	c := newCloud(t)
	c.start(c.front)
	backup := c.eucad("backup")
	c.importImage("newer", randomDisk(1))
	c.front.stop(syscall.SIGTERM)
	mount := c.unmount("front/images")
	c.wantParts(c.eucad("restore", backup), "the image directory", "mount it and repeat the restore")
	mount()
	if out := c.eucad("restore", backup); strings.Contains(out, "mount it") || !strings.Contains(out, "they are kept") {
		t.Errorf("the repeated restore does not keep the newer image:\n%s", out)
	}
}
