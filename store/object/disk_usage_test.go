package object

import (
	"bytes"
	"errors"
	"slices"
	"testing"
)

func TestStoredBytesCountsSharedBlocksOnce(t *testing.T) {
	t.Parallel()
	s := opener(t, t.TempDir())()
	defer s.Close()
	d, ctx := s.Disks(), t.Context()
	add := func(name string, blocks ...byte) error {
		_, err := d.Begin(ctx, name, "", 1<<40)
		for n, b := range blocks {
			err = errors.Join(err, d.WriteBlock(ctx, name, int64(n), bytes.Repeat([]byte{b}, DiskBlock)))
		}
		return err
	}
	err := errors.Join(add("a", 1, 2, 1), d.End(ctx, "a"), d.Copy(ctx, "a", "copy"), add("begun", 2, 3), add("other", 4))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := d.StoredBytes(ctx, []string{"a", "copy", "begun", "unknown"}); err != nil || got != 3*DiskBlock {
		t.Errorf("got %d bytes (%v), want 3 blocks", got, err)
	}
	got, err := d.AddedBytes(ctx, []string{"begun", "a", "copy"})
	if want := []int64{2 * DiskBlock, DiskBlock, 0}; err != nil || !slices.Equal(got, want) {
		t.Errorf("the disks add %v bytes (%v), want %v", got, err, want)
	}
}
