package block

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"

	"eucad/net/splice"
)

// readInParts reads from the start in requests that are as large as QEMU's, which can be spliced.
func (c *client) readInParts(t testing.TB, b []byte) {
	t.Helper()
	for at := 0; at < len(b); at += adviceMost {
		must(t, c.read(b[at:min(len(b), at+adviceMost)], int64(at)))
	}
}

// neverCopied is a volume whose reads fail unless they are spliced.
type neverCopied struct{ *volume }

func (neverCopied) read(context.Context, []byte, int64) error { return syscall.EIO }

// testSplicedReads reads a volume whose clusters alternate between its base and its own data, at offsets within pages.
func testSplicedReads(t *testing.T, dir string, r *rig) {
	const size = 8 * BlockSize
	s := newSite(t, dir, r.options)
	defer s.close()
	source := rand.NewChaCha8([32]byte{})
	random, want := rand.New(source), make([]byte, size)
	write := func(id string, at, n int) {
		c, err := s.open(id, "", 0)
		must(t, err)
		source.Read(want[at : at+n])
		must(t, c.write(want[at:at+n], int64(at)))
	}
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: size}))
	write("vol-1", BlockSize, size-2*BlockSize)
	s.snapshot(t, "vol-1", "snap-1")
	must(t, s.Make(t.Context(), Spec{ID: "vol-2", Size: size, Snapshot: "snap-1"}))
	for at := grain; at < size; at += 5 * clusterSize {
		write("vol-2", at, clusterSize)
	}

	v, err := s.find("vol-2")
	must(t, err)
	ours, theirs := pair(t)
	over := make(chan error)
	go func() { over <- serve(t.Context(), theirs, neverCopied{v}, size) }()
	defer func() { ours.Close(); <-over }()
	c := &client{conn: ours}
	for _, n := range []int{minSplice, minSplice + grain, BlockSize, 1 << 20, adviceMost, adviceMost} {
		at, got := random.IntN((size-n)/grain)*grain, make([]byte, n)
		if err := c.read(got, int64(at)); err != nil || !bytes.Equal(got, want[at:at+n]) {
			t.Fatalf("%d bytes at %d differ: %v", n, at, err)
		}
	}
}

// failsHalfway is a device whose spliced reads fail after some bytes, and whose copied ones fail at offset 0.
type failsHalfway struct{ flat }

func (failsHalfway) splice(_ context.Context, m *splice.Message, _ int64, _ int) error {
	return errors.Join(m.AddBytes([]byte("half")), syscall.EIO)
}

func (d failsHalfway) read(ctx context.Context, b []byte, off int64) error {
	if off == 0 {
		return syscall.EIO
	}
	return d.flat.read(ctx, b, off)
}

func TestFailedSpliceSendsNothing(t *testing.T) {
	t.Parallel()
	content := fill(2*minSplice/sector, 7)
	ours, theirs := pair(t)
	defer ours.Close()
	go serve(t.Context(), theirs, failsHalfway{content}, int64(len(content)))
	c, got := &client{conn: ours}, make([]byte, minSplice)
	if err := c.read(got, 0); err != syscall.EIO {
		t.Errorf("a read that cannot be copied either: %v, want EIO", err)
	}
	if err := c.read(got, minSplice); err != nil || !bytes.Equal(got, content[minSplice:]) {
		t.Errorf("a read that can be copied differs: %v", err)
	}
}
