package object

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"eucad/store/sql/postgres"
	"eucad/store/sql/postgres/pgtest"
)

func (r *rig) nextTerm() *postgres.Term {
	if r.db == nil {
		return nil
	}
	return pgtest.Term(r.t, r.db)
}

// An incomplete copy of the external bucket is refused, and the bucket stays usable.
func TestReturnToLocalFiles(t *testing.T) {
	t.Parallel()
	r := newSharedRig(t)
	bucket, local := r.blobs.(files), files{filepath.Join(r.dir, BlobsDir)}
	r.put("copied", noise(50_000))
	last := local.path(r.put("interrupted", noise(60_000)).blob)
	r.must(os.CopyFS(local.dir, os.DirFS(bucket.dir)))
	r.must(r.s.Close())
	for _, interrupt := range []func(string) error{func(name string) error { return os.Truncate(name, 100) }, os.Remove} {
		r.must(interrupt(last))
		s, err := Open(r.dir, Options{Term: r.nextTerm(), Troubles: &r.troubles})
		if err == nil {
			r.must(s.Close())
		}
		if err == nil || !strings.Contains(err.Error(), "1 of 2 files") {
			t.Errorf("Open = %v, want a refusal", err)
		}
	}
	r.open()
	r.has("interrupted", "", noise(60_000))

	r.must(r.s.MoveBlobs(t.Context()))
	r.must(os.RemoveAll(local.dir))
	r.must(os.CopyFS(local.dir, os.DirFS(bucket.dir)))
	r.blobs = nil
	r.reopen()
	r.has("copied", "", noise(50_000))
	r.has("interrupted", "", noise(60_000))
}

// An empty bucket is used only after AbandonBucket, and new snapshots do not share the lost blocks.
func TestAbandonBucket(t *testing.T) {
	t.Parallel()
	r, ctx, block := newSharedRig(t), t.Context(), noise(DiskBlock)
	snapshot := func(name string) {
		_, err := r.s.Disks().Begin(ctx, name, "", DiskBlock)
		r.must(err)
		r.must(r.s.Disks().WriteBlock(ctx, name, 0, block))
		r.must(r.s.Disks().End(ctx, name))
	}
	snapshot("lost")
	r.blobs = files{t.TempDir()}
	r.reopen()
	if err := r.s.MoveBlobs(ctx); err == nil || !strings.Contains(err.Error(), "eucad storage accept bucket") {
		t.Errorf("the empty bucket gives %v", err)
	}
	r.must(r.s.Close())
	err := AbandonBucket(r.dir, r.nextTerm())
	r.open()
	r.must(err)
	snapshot("new")
	if got, err := r.s.Disks().ReadBlock(ctx, "new", 0); err != nil || !bytes.Equal(got, block) {
		t.Errorf("the new snapshot has other bytes: %v", err)
	}
}
