package object

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A new snapshot does not inherit the blocks of a parent that is known to be damaged.
func TestDamagedParentIsIgnored(t *testing.T) {
	t.Parallel()
	ctx, dir := t.Context(), t.TempDir()
	s := opener(t, dir)()
	defer s.Close()
	d, block := s.Disks(), bytes.Repeat([]byte{7}, DiskBlock)
	_, err := d.Begin(ctx, "parent", "", 1<<30)
	if err = errors.Join(err, d.WriteBlock(ctx, "parent", 0, block), d.End(ctx, "parent")); err != nil {
		t.Fatal(err)
	}
	if has, err := d.BeginIfSound(ctx, "before", "parent", 1<<30); !has || err != nil {
		t.Fatalf("a sound parent is used: %v, %v", has, err)
	}
	if err := os.RemoveAll(filepath.Join(dir, BlobsDir)); err != nil {
		t.Fatal(err)
	}
	if _, err := d.ReadBlock(ctx, "parent", 0); !Lost(err) {
		t.Fatalf("read a lost block: %v", err)
	}
	if has, err := d.BeginIfSound(ctx, "after", "parent", 1<<30); has || err != nil {
		t.Fatalf("a damaged parent is used: %v, %v", has, err)
	}
	err = d.WriteBlock(ctx, "after", 0, block)
	if got, readErr := d.ReadBlock(ctx, "after", 0); err != nil || !bytes.Equal(got, block) {
		t.Errorf("the block was not stored again: %v, %v", err, readErr)
	}
}
