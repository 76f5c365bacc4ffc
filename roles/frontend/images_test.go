package frontend

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"eucad/roles/frontend/disks"
	"eucad/store"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
	"eucad/store/object"
)

// An openFile is an Image that is never read.
type openFile struct {
	disks.Image
	file *os.File
}

func (f openFile) Size() int64               { return 0 }
func (f openFile) Has(int64) ([]byte, error) { return nil, nil }
func (f openFile) Close() error              { return f.file.Close() }

// An unused image file stays until empty copies are repaired, deletions are not paused, and no backup runs.
// Then it is removed and closed.
func TestCollectImages(t *testing.T) {
	t.Parallel()
	ctx, hash := t.Context(), strings.Repeat("ab", 32)
	var file *os.File
	s := newSite(t, func(o *Options) {
		o.OpenImage = func(string) (disks.Image, error) { return openFile{file: file}, nil }
	})
	s.stop()
	s.opt.Silent, s.cfg.PeerListen = true, ""
	f, err := Open(ctx, s.cfg, s.opt) // it does not run, so only this test collects and repairs
	if err != nil {
		t.Fatal(err)
	}
	s.stop = func() { f.Close() }
	name := filepath.Join(s.cfg.Dir, "images", hash+".qcow2")
	if file, err = os.Create(name); err != nil {
		t.Fatal(err)
	}
	_, _, err = f.Disks.Contents.Blocks(ctx, hash) // which opens the file
	err = errors.Join(err, os.Chtimes(name, time.Time{}, time.Now().Add(-2*disks.CollectEvery)),
		f.db.Write(ctx, func(tx store.Tx) error { return tx.PutSetting(ctx, "repair-copies", "due") }),
		f.Disks.CollectImages(ctx))
	if _, missing := os.Stat(name); err != nil || missing != nil {
		t.Fatalf("before the repair: %v, %v", err, missing)
	}
	if found, err := f.admin.CheckContent(ctx, true); !strings.Contains(fmt.Sprint(found), "backups are incomplete") {
		t.Errorf("the file does not match its name, but the check reports %v, %v", found, err)
	}
	collect := f.Disks.ImageCollector()
	err = errors.Join(f.db.Write(ctx, func(tx store.Tx) error {
		_, err := deletion.AfterRestore(ctx, tx, false)
		return errors.Join(err, ec2.EndCopyRepair(ctx, tx))
	}), collect(ctx))
	if _, missing := os.Stat(name); err != nil || missing != nil {
		t.Fatalf("while deletions are paused: %v, %v", err, missing)
	}
	backUp, err := object.Hold(filepath.Join(s.cfg.Dir, "objects"))
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(f.db.Write(ctx, func(tx store.Tx) error { return deletion.Disable(ctx, tx) }),
		f.Disks.CollectImages(ctx))
	if _, missing := os.Stat(name); !errors.Is(err, disks.ErrBackupRuns) || missing != nil {
		t.Errorf("during a backup: %v, %v", err, missing)
	}
	time.AfterFunc(100*time.Millisecond, func() { backUp.Close() })
	err = collect(ctx)
	if _, missing := os.Stat(name); err != nil || !errors.Is(missing, fs.ErrNotExist) {
		t.Errorf("after the repair: %v, %v", err, missing)
	}
	if err := file.Close(); !errors.Is(err, fs.ErrClosed) {
		t.Error("the removed file was still open, and so took its space")
	}
}
