package command

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"eucad/api/admin"
	"eucad/roles/frontend/backups"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/base/trouble"
	"eucad/store/module/ec2"
	"eucad/store/schema"
)

func (c *simCloud) lastBackup() (last admin.LastBackup) {
	c.t.Helper()
	if err := admin.NewClient(c.dir).Call(c.t.Context(), "GET", "/last-backup", &last); err != nil {
		c.t.Fatal(err)
	}
	return last
}

func (c *simCloud) awaitBackupTrouble(why string) {
	c.t.Helper()
	c.until(func() bool {
		var all []trouble.Trouble
		if err := admin.NewClient(c.dir).Call(c.t.Context(), "GET", "/troubles", &all); err != nil {
			c.t.Fatal(err)
		}
		return slices.ContainsFunc(all, func(t trouble.Trouble) bool {
			return strings.Contains(t.What, "full backup") && strings.Contains(t.Why, why)
		})
	})
}

// restartWithSetting changes a setting of the store while the cloud is stopped.
func (c *simCloud) restartWithSetting(key, value string) {
	c.t.Helper()
	c.stop()
	db, err := schema.Open(filepath.Join(c.dir, backup.StoreFile))
	if err == nil {
		ctx := c.t.Context()
		err = errors.Join(db.Write(ctx, func(tx store.Tx) error { return tx.PutSetting(ctx, key, value) }), db.Close())
	}
	if err != nil {
		c.t.Fatal(err)
	}
	c.start()
}

func TestScheduledFullBackups(t *testing.T) {
	target := filepath.Join(t.TempDir(), "backups")
	c := newCloud(t, "--full-backup-to", target, "--full-backup-keep", "last=1", "--full-backup-every", "1000000h")
	c.awaitBackupTrouble("mount or create")
	if err := os.Mkdir(target, 0o700); err != nil {
		t.Fatal(err)
	}
	// The seventh backup is due.
	due := func() {
		c.restartWithSetting("full-backup-schedule", `{"To": "`+target+`", "Began": "1800-01-01T00:00:00Z", "Unpruned": 6}`)
	}
	due()
	c.awaitBackupTrouble("no longer has its backups")

	var keyFile string
	awaitNext := func(after string) string {
		t.Helper()
		c.until(func() bool { return c.lastBackup().Path > after })
		return c.lastBackup().Path
	}
	backups := func() (full []string) { // the log adds backups of the records
		all, _ := backup.Entries(t.Context(), c.dir, target, keyFile)
		for _, e := range all {
			if e.Kind == backup.KindFull {
				full = append(full, e.Path)
			}
		}
		return full
	}
	c.restartWithSetting("full-backup-schedule", "")
	first := awaitNext("")
	due()
	second := awaitNext(first)
	c.until(func() bool { return slices.Equal(backups(), []string{second}) })

	// After a restore, backups continue and pruning waits.
	c.stop()
	c.eucad("restore", "--quiet", "--rewind", second)
	due()
	third := awaitNext(second)
	c.until(func() (saved bool) {
		err := store.Inspect(t.Context(), filepath.Join(c.dir, backup.StoreFile), func(rx store.Rx) error {
			state, err := rx.Setting(t.Context(), "full-backup-schedule")
			saved = !strings.Contains(state, "1800-")
			return err
		})
		return err == nil && saved
	})

	c.stop()
	keyFile = filepath.Join(t.TempDir(), "key")
	if err := errors.Join(os.Rename(filepath.Join(c.dir, backup.KeyFile), keyFile), os.RemoveAll(c.dir)); err != nil {
		t.Fatal(err)
	}
	c.eucad("restore", "--quiet", "--key", keyFile, third)
	due()
	c.awaitBackupTrouble("rehearsal")
	if got := backups(); !slices.Equal(got, []string{third, second}) {
		t.Errorf("the target has %v, want the second and the third backup", got)
	}
}

// A meddledBackup lets a test act between the snapshots and the copy of the store.
type meddledBackup struct {
	*admin.Client
	meddle func()
}

func (b meddledBackup) SnapshotVolumes(ctx context.Context, progress func(_, _ int64)) (admin.SnapshotReport, error) {
	defer b.meddle()
	return b.Client.SnapshotVolumes(ctx, progress)
}

func TestOnlyABackupWithAllVolumesCounts(t *testing.T) {
	c := newCloud(t)
	c.await(c.launch(c.image()).Instance, "running")
	target, client := t.TempDir(), admin.NewClient(c.dir)
	c.eucad("backup", "--skip-volumes", "--quiet", "--to", target)
	deleteSnapshot := func(want string) {
		t.Helper()
		_, all := c.ec2("Action=DescribeSnapshots&Filter.1.Name=description&Filter.1.Value.1=*backup*")
		id := regexp.MustCompile(`snap-[0-9a-f]+`).FindString(all)
		if _, body := c.ec2("Action=DeleteSnapshot&SnapshotId=" + id); !strings.Contains(body, want) {
			t.Errorf("DeleteSnapshot: %s, want %s", body, want)
		}
	}
	backUp := func(meddle func()) (backup.Result, error) {
		return backups.BackUpFully(t.Context(), c.dir, backup.Options{To: target}, meddledBackup{client, meddle}, nil)
	}

	made, err := backUp(func() {
		if err := client.ReleaseSnapshots(t.Context()); err != nil { // as a takeover does
			t.Error(err)
		}
		deleteSnapshot("DeleteSnapshotResponse")
	})
	if err == nil || !strings.Contains(err.Error(), "vol-") ||
		!strings.Contains(c.eucad("backup", "list", target), "incomplete") {
		t.Errorf("a backup without a volume is not incomplete: %v", err)
	}
	if out, err := c.try("backup", "verify", "--quiet", made.Path); err == nil || !strings.Contains(out, "vol-") {
		t.Errorf("verify: %s, %v", out, err)
	}
	const none = "eucad_last_full_backup_timestamp_seconds 0"
	if last := c.lastBackup(); !last.Made.IsZero() || !strings.Contains(c.eucad("metrics"), none) {
		t.Errorf("the last full backup is %+v, want none", last)
	}

	made, err = backUp(func() { deleteSnapshot("InvalidSnapshot.InUse") })
	last := c.lastBackup()
	if err != nil || last.Path != made.Path || last.Overdue || strings.Contains(c.eucad("metrics"), none) {
		t.Errorf("backup: %v; the last full one is %+v", err, last)
	}
	deleteSnapshot("DeleteSnapshotResponse")
}

// Simulators up to 0.7.0 recorded images without storing them.
func TestContentThatASimulatorNeverStored(t *testing.T) {
	c := newCloud(t)
	c.image()
	if err := os.RemoveAll(filepath.Join(c.dir, "images")); err != nil {
		t.Fatal(err)
	}
	c.restartWithSetting("storage/index", "") // nor did they bind their storage
	if _, err := c.try("check"); err == nil {
		t.Error("the loss of an image that was stored is not reported")
	}
	c.restartWithSetting(ec2.NeverStoredSetting, "")
	if out := c.eucad("check"); !strings.Contains(out, "earlier simulator") {
		t.Errorf("check does not say what it skips:\n%s", out)
	}
	c.eucad("backup", "--all", "--quiet", "--to", t.TempDir())
}
