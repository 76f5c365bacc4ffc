package model

import (
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"eucad/api/console/sso/ssotest"
)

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

	c.restoreCloud("--rewind", backup)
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
	c.wantParts(c.restoreCloud(backup), "the image directory", "mount it and repeat the restore")
	mount()
	c.wantError("restore "+backup, "nothing was changed")
	c.start(c.front)
	c.wantOutput("check --deep", "ok .* 1 image")
}
