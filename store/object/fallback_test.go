package object

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"eucad/store/cloud"
)

// fallBack stops the store, calls FallBack on its index, and starts it again. The files in lost count as absent.
func (r *rig) fallBack(backup *Index, needs Needs, lost ...int64) Fallback {
	r.t.Helper()
	r.must(r.s.Close())
	x, err := OpenIndex(filepath.Join(r.dir, IndexFile))
	r.must(err)
	for _, id := range lost {
		r.must(os.Remove(files{filepath.Join(r.dir, BlobsDir)}.path(id)))
	}
	done, err := x.FallBack(backup, func(f File) bool { return HasFile(r.dir, f) }, needs)
	r.must(errors.Join(err, x.Close()))
	r.open()
	return done
}

func TestFallBack(t *testing.T) {
	t.Parallel()
	ctx, r := t.Context(), newRig(t)
	disk := func(name string, seeds ...int) {
		_, err := r.s.Disks().Begin(ctx, name, "", 4*DiskBlock)
		r.must(err)
		for n, seed := range seeds {
			r.must(r.s.Disks().WriteBlock(ctx, name, int64(n), noise(DiskBlock + seed)[:DiskBlock]))
		}
		r.must(r.s.Disks().End(ctx, name))
	}
	r.put("same", noise(50_000))
	r.put("changed", noise(50_001))
	r.put("changed and lost", noise(50_002))
	r.upload("deleted", 100_000, 10, 200_000)
	disk("snap-needed", 1, 2)
	disk("snap-deleted", 4)
	backup := r.index(r.copyIndex())
	hold, err := Hold(r.dir) // stands in for restoring the files
	r.must(err)

	r.put("changed", noise(50_003))
	overwritten, added := r.put("changed and lost", noise(50_004)), r.put("new and lost", noise(50_005))
	r.put("new", noise(3))
	r.delete("deleted")
	r.must(r.s.write(ctx, func(t *tx) error {
		chunks, err := numbers(t.Conn, `DELETE FROM extent RETURNING chunk`)
		r.must(err)
		return errors.Join(t.Exec(`DELETE FROM disk`), t.dropChunk(chunks[0]), t.dropChunk(chunks[1]))
	}))
	disk("snap-new", 2, 3)

	done := r.fallBack(backup, Needs{Disks: []string{"snap-needed"}}, overwritten.blob, added.blob)
	r.must(hold.Close())
	if len(done.Lost) != 2 || done.Lost[0].Older.IsZero() ||
		done.Lost[1] != (LostObject{r.b.Name, "new and lost", time.Time{}}) {
		t.Errorf("FallBack = %+v", done)
	}
	for _, name := range []string{"deleted", "new and lost"} {
		if _, err := r.read(name, "", 0, -1); cloud.FaultCode(err) != "NoSuchKey" {
			t.Errorf("%s: %v", name, err)
		}
	}
	r.idle(7, Use{1, 50_000 + 50_003 + 50_002 + 3})
	for name, size := range map[string]int{"same": 50_000, "changed": 50_003, "changed and lost": 50_002, "new": 3} {
		r.has(name, "", noise(size))
		r.delete(name)
	}
	for name, seed := range map[string]int{"snap-needed": 2, "snap-new": 3} {
		got, err := r.s.Disks().ReadBlock(ctx, name, 1)
		if err != nil || !bytes.Equal(got, noise(DiskBlock + seed)[:DiskBlock]) {
			t.Errorf("block 1 of %s is wrong: %v", name, err)
		}
		r.must(r.s.Disks().Delete(ctx, name))
	}
	r.idle(0, Use{1, 0})
}
