package object

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func (r *rig) loseFiles() *Damage {
	names, err := filepath.Glob(filepath.Join(r.dir, BlobsDir, "*", "*"))
	for _, name := range names {
		err = errors.Join(err, os.Remove(name))
	}
	r.must(err)
	d, err := r.s.FindDamage(r.t.Context())
	r.must(err)
	return d
}

func TestRepairOfVersions(t *testing.T) {
	t.Parallel()
	r := newLockingRig(t)
	old, damaged := r.put("key", noise(3)), r.put("key", noise(50_000))
	held := r.put("locked", noise(50_001))
	_, err := r.s.SetLock(t.Context(), r.b, "locked", "", false, func(l *Lock) { l.Hold = HoldOn })
	r.must(err)
	lost, err := r.loseFiles().DropObjects(t.Context(), false)
	got := map[string]bool{}
	for _, l := range lost {
		got[l.Name] = l.Locked
	}
	want := map[string]bool{nameOf(r.b, &damaged): false, nameOf(r.b, &held): true}
	if fmt.Sprint(got) != fmt.Sprint(want) || err != nil {
		t.Errorf("lost %v, %v; want %v", got, err, want)
	}
	r.has("key", old.ID, noise(3))
	if _, err := r.read("key", "", 0, -1); !isNoKey(err) {
		t.Errorf("the older version passes for the current one: %v", err)
	}
	_, err = r.s.Find(t.Context(), r.b, "locked", "")
	r.must(err)
}

func TestRepairSparesAReplacement(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.put("key", noise(50_000))
	damage := r.loseFiles()
	r.put("key", noise(50_001))
	if lost, err := damage.DropObjects(t.Context(), false); len(lost) > 0 || err != nil {
		t.Errorf("lost %v, %v", lost, err)
	}
	r.has("key", "", noise(50_001))
}

// Zeros must neither pass into a volume's next snapshot, nor keep a restore from bringing the block back.
func TestRepairedDisk(t *testing.T) {
	needsSQLite(t)
	t.Parallel()
	r, ctx := newRig(t), t.Context()
	d := r.s.Disks()
	_, err := d.Begin(ctx, "disk", "", 1<<30)
	r.must(errors.Join(err, d.WriteBlock(ctx, "disk", 5, bytes.Repeat([]byte{7}, DiskBlock)), d.End(ctx, "disk"),
		d.Copy(ctx, "disk", "copy")))
	backup := r.index(r.copyIndex())
	damage := r.loseFiles()
	if lost, err := damage.DropBlocks(ctx, false, "copy"); len(lost) > 0 || err != nil {
		t.Errorf("despite a lock, lost %v, %v", lost, err)
	}
	if lost, err := damage.DropBlocks(ctx, false); fmt.Sprint(lost) != "map[copy:[5] disk:[5]]" || err != nil {
		t.Errorf("lost %v, %v", lost, err)
	}
	if has, err := d.BeginIfSound(ctx, "next", "disk", 1<<30); has || err != nil {
		t.Errorf("a repaired parent is used: %v, %v", has, err)
	}
	restored := r.index(r.copyIndex())
	_, err = restored.FallBack(backup, func(File) bool { return true }, Needs{Disks: []string{"disk"}})
	r.must(err)
	if b, err := findBlock(restored.c, "disk", 5); b == nil {
		t.Errorf("the restored index lacks the block: %v", err)
	}
}

func TestDeletionDoesNotMakeABackupNewer(t *testing.T) {
	needsSQLite(t)
	t.Parallel()
	r := newRig(t)
	older := r.index(r.copyIndex())
	r.put("newest", noise(3))
	backup := r.index(r.copyIndex())
	r.delete("newest")
	for x, want := range map[*Index]bool{r.index(r.dir): false, older: true} {
		if _, newer, err := x.Compare(backup); newer != want || err != nil {
			t.Errorf("the backup is newer: %v, %v; want %v", newer, err, want)
		}
	}
}
