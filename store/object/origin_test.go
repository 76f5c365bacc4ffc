package object

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/scripts/tier"
	"eucad/store/base/trouble"
	"eucad/store/sql/sqldb"
)

// newSharedRig returns a store whose blobs are in a backend that copies of it can share.
func newSharedRig(t *testing.T) *rig {
	r := newRig(t)
	r.blobs = files{t.TempDir()}
	r.reopen()
	return r
}

// copyIndex saves the running store's index in a new directory, as a backup does.
func (r *rig) copyIndex() (dir string) {
	r.t.Helper()
	needsSQLite(r.t)
	dir = filepath.Join(r.t.TempDir(), "objects")
	r.must(os.Mkdir(dir, 0o700))
	x, err := OpenIndex(filepath.Join(r.dir, IndexFile))
	r.must(err)
	r.must(errors.Join(x.CopyTo(filepath.Join(dir, IndexFile)), x.Close()))
	return dir
}

func (r *rig) index(dir string) *Index {
	r.t.Helper()
	needsSQLite(r.t)
	x, err := OpenIndex(filepath.Join(dir, IndexFile))
	r.must(err)
	r.t.Cleanup(func() { r.must(x.Close()) })
	return x
}

// second opens another store in dir, on the same backend.
func (r *rig) second(dir string) *rig {
	r.t.Helper()
	c := &rig{t: r.t, dir: dir, troubles: trouble.List{Quiet: true}, blobs: r.blobs, db: r.db}
	c.open()
	r.t.Cleanup(func() { r.must(c.s.Close()) })
	c.b = c.bucket()
	return c
}

func (r *rig) delete(name string) {
	r.t.Helper()
	_, err := r.s.Delete(r.t.Context(), r.b, Target{Name: name})
	r.must(err)
}

func (r *rig) await(what string, ok func() bool) {
	r.t.Helper()
	tier.WaitUntil(r.t, what, ok)
}

func (r *rig) stored(v Version) bool {
	_, err := os.Stat(r.blobs.(files).path(v.blob))
	return err == nil
}

// drainRemovals returns when every earlier deletion has reached the backend.
func (r *rig) drainRemovals() {
	r.t.Helper()
	v := r.put("last", noise(60_000))
	r.delete("last")
	r.await("the removal of a blob", func() bool { return !r.stored(v) })
}

func TestCopyLeavesTheOriginalsBlobsAlone(t *testing.T) {
	t.Parallel()
	live := newSharedRig(t)
	old := live.put("old", noise(50_000))
	dir := live.copyIndex()
	for n := range 10 {
		live.put(fmt.Sprint(n), noise(50_001+n))
	}

	rehearsal := live.second(dir)
	for n := range 2 * spareMost {
		rehearsal.put(fmt.Sprint(n), noise(20_000+n))
	}
	rehearsal.has("old", "", noise(50_000))
	rehearsal.delete("old")
	rehearsal.reopen()
	rehearsal.drainRemovals()
	live.has("old", "", noise(50_000))
	for n := range 10 {
		live.has(fmt.Sprint(n), "", noise(50_001+n))
	}
	if all := rehearsal.troubles.All(); len(all) != 1 || all[0].Fix != inheritedFix {
		t.Errorf("the troubles are %+v", all)
	}
	if live.reopen(); live.s.isInherited(old.blob) {
		t.Error("the original counts as a copy after a restart")
	}

	rehearsal.must(rehearsal.s.Close())
	rehearsal.must(rehearsal.index(dir).TakeOver())
	rehearsal.open()
	rehearsal.await("the deferred removal", func() bool { return !rehearsal.stored(old) })
}

// An index of an older release does not record where it was.
func TestOlderCopyLeavesTheOriginalsBlobsAlone(t *testing.T) {
	t.Parallel()
	live := newSharedRig(t)
	live.put("old", noise(50_000))
	dir := live.copyIndex()
	live.must(live.index(dir).c.Exec(`DROP TABLE origin`))
	live.put("new", noise(50_001))
	s, err := Open(dir, Options{Blobs: live.blobs, Restored: true})
	live.must(err)
	live.must(s.Close())
	rehearsal := live.second(dir)
	rehearsal.delete("old")
	rehearsal.drainRemovals()
	live.has("old", "", noise(50_000))
	live.has("new", "", noise(50_001))
}

// A rehearsal's own uploads may have higher ids than what the original has written since.
func TestRehearsalsIndexIsOlderThanTheNextBackup(t *testing.T) {
	t.Parallel()
	live := newSharedRig(t)
	live.put("old", noise(50_000))
	rehearsal := live.second(live.copyIndex())
	rehearsal.put("own", noise(50_001))
	live.put("new", noise(50_002))

	if same, newer, err := live.index(rehearsal.dir).Compare(live.index(live.copyIndex())); !same || !newer || err != nil {
		t.Errorf("Compare = %v, %v, %v", same, newer, err)
	}
}

func TestBlobIDsAreNotReused(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	seen := map[int64]bool{}
	for range 5 {
		v := r.put("k", noise(50_000))
		if seen[v.blob] {
			t.Errorf("blob %d was used before", v.blob)
		}
		seen[v.blob] = true
		r.delete("k")
		r.reopen()
		r.await("an empty index", func() bool {
			var ids []int64
			r.must(r.s.view(t.Context(), func(c sqldb.Conn) (err error) {
				ids, err = numbers(c, `SELECT id FROM blob UNION ALL SELECT id FROM loose`)
				return err
			}))
			return len(ids) == 0
		})
		r.reopen()
	}
}

func TestHoldDefersRemoval(t *testing.T) {
	t.Parallel()
	r := newSharedRig(t)
	v := r.put("k", noise(50_000))
	hold, err := Hold(r.dir)
	r.must(err)
	r.delete("k")
	r.reopen()
	time.Sleep(holdPoll)
	if !r.s.Held() || !r.stored(v) {
		t.Errorf("during a backup: Held = %v, stored = %v", r.s.Held(), r.stored(v))
	}
	r.must(hold.Close())
	r.await("the removal", func() bool { return !r.stored(v) })
}

func TestIndexIsCopiedBeforeMigration(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.put("k", []byte("small"))
	r.must(r.index(r.dir).c.Script(`DROP TABLE mark; DROP TABLE origin; DROP TABLE account_setting;
		DROP TABLE high_water; ALTER TABLE disk DROP COLUMN repaired;
		DROP TABLE outbox_entry; ALTER TABLE blob DROP tags;
		ALTER TABLE version DROP retention; ALTER TABLE version DROP retain_until; ALTER TABLE version DROP legal_hold;
		PRAGMA user_version = 1`))
	r.reopen()
	x, err := OpenIndex(filepath.Join(r.dir, IndexFile+".before-2"))
	r.must(err)
	defer x.Close()
	var version int
	var data []byte
	r.must(x.c.Row(`SELECT user_version, data FROM pragma_user_version, blob`).Scan(&version, &data))
	if version != 1 || string(data) != "small" {
		t.Errorf("the copy has version %d and the object %q", version, data)
	}
}
