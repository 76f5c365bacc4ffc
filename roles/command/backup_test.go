package command

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The cloud's store is checked, backed up and brought back by the command line,
// with eucad running and without, and the cloud is of use again.
func TestBackupAndRestore(t *testing.T) {
	c := newCloud(t)
	c.eucad("account", "create", "alice")
	if out := c.eucad("check"); !strings.HasPrefix(out, "ok ") {
		t.Errorf("check of a running cloud: %s", out)
	}
	away := t.TempDir()
	path := strings.TrimSpace(c.eucad("backup", "--to", away))
	if filepath.Dir(path) != away {
		t.Errorf("the copy is at %s, want it in %s", path, away)
	}
	c.eucad("account", "create", "bob")
	if _, err := c.try("restore", path); err == nil || !strings.Contains(err.Error(), "another eucad is running") {
		t.Errorf("restore under a running cloud: %v", err)
	}
	c.stop()
	if out := c.eucad("check"); !strings.HasPrefix(out, "ok ") {
		t.Errorf("check of a stopped cloud: %s", out)
	}
	if late := strings.TrimSpace(c.eucad("backup")); filepath.Dir(late) != filepath.Join(c.dir, "backups") {
		t.Errorf("the backup of a stopped cloud is at %s", late)
	}
	if _, err := c.try("restore", path); err == nil || !strings.Contains(err.Error(), "add --rewind") {
		t.Errorf("restore of a cloud that has lost nothing: %v", err)
	}
	const past, future = "2020-01-01T00:00:00Z", "2999-01-01T00:00:00Z"
	for _, tt := range []struct {
		args []string
		want string
	}{
		{[]string{past, path}, "eucad restore --rewind " + past + " FILE"},
		{[]string{"--rewind", past}, "eucad restore --rewind " + past + " FILE"},
		{[]string{path, "--rewind", future}, future + `" is not a past time`},
		{[]string{"--rewind", "yesterday", path}, `"yesterday" is not a past time`},
	} {
		_, err := c.try(append([]string{"restore"}, tt.args...)...)
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("restore %q: %v, want %q", tt.args, err, tt.want)
		}
	}
	if out := c.eucad("restore", "--rewind", path); !strings.Contains(out, "Start eucad") {
		t.Errorf("restore: %s", out)
	}
	c.start()
	c.eucad("restore", "--confirm", "--yes")
	if out := c.eucad("account", "list"); !strings.Contains(out, "alice") || strings.Contains(out, "bob") {
		t.Errorf("accounts after the restore:\n%s", out)
	}
	if code, body := c.ec2("Action=CreateKeyPair&KeyName=k&KeyType=ed25519"); code != 200 {
		t.Errorf("after the restore: %s", body)
	}
}

// A front end backs itself up, also when the clock was wrong at the last backup.
func TestBackupsByThemselves(t *testing.T) {
	c := newCloud(t, "--backup-every", "10ms")
	backups := func() []string {
		all, err := filepath.Glob(filepath.Join(c.dir, "backups", "*.backup"))
		if err != nil {
			t.Fatal(err)
		}
		return all
	}
	c.until(func() bool { return len(backups()) > 0 })
	c.stop()
	for _, path := range backups() {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(c.dir, "backups", "eucad-20990101T000000Z.backup"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	c.start()
	c.until(func() bool { return len(backups()) > 1 })
}

// A full backup moves a cloud with an instance into an empty directory.
func TestFullBackupIntoEmptyDirectory(t *testing.T) {
	c := newCloud(t)
	instance := c.launch(c.image()).Instance
	away := t.TempDir()
	for args, want := range map[string]string{
		"backup --all": "needs --to",
		"backup --all --skip-volumes --to " + away: "cannot be combined",
		"backup --to=":         "--to is empty",
		"backup " + away:       "unexpected argument",
		"backup prune " + away: "--keep-last",
	} {
		if _, err := c.try(strings.Fields(args)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("eucad %s: %v, want %q", args, err, want)
		}
	}
	path := strings.TrimSpace(c.eucad("backup", "--quiet", "--to", away))
	c.stop()
	if _, err := c.try("backup", "--all", "--snapshot-volumes", "--to", away); err == nil {
		t.Error("volumes were snapshotted while eucad is stopped")
	}
	key := filepath.Join(t.TempDir(), "key")
	if err := errors.Join(os.Rename(filepath.Join(c.dir, "backup.key"), key), os.RemoveAll(c.dir)); err != nil {
		t.Fatal(err)
	}
	out := c.eucad("restore", "--quiet", "--key", key, path)
	if !strings.Contains(out, "it will be recreated from snap-") || strings.Contains(out, "MISSING") {
		t.Errorf("restore:\n%s", out)
	}
	c.start()
	c.eucad("restore", "--confirm", "--yes")
	c.await(instance, "running")
	c.eucad("check")
}
