package block

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"eucad/store/base/trouble"
)

// held are snapshots of which no block is written or read before it may be.
type held struct {
	Snapshots
	may chan struct{}
}

// hold has s work with such snapshots. It has to be called before there are volumes.
func (s *site) hold() held {
	h := held{s.opt.Snapshots, make(chan struct{})}
	s.opt.Snapshots = h
	return h
}

func (h held) wait(ctx context.Context) error {
	select {
	case <-h.may:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (h held) WriteBlock(ctx context.Context, id string, n int64, b []byte) error {
	if err := h.wait(ctx); err != nil {
		return err
	}
	return h.Snapshots.WriteBlock(ctx, id, n, b)
}

func (h held) ReadBlock(ctx context.Context, id string, n int64) ([]byte, error) {
	if err := h.wait(ctx); err != nil {
		return nil, err
	}
	return h.Snapshots.ReadBlock(ctx, id, n)
}

// TestKeeps asks which snapshots may be deleted: else their volumes would never be done with them.
func TestKeeps(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{})
	defer s.close()
	h := s.hold()
	keeps := func(want bool) {
		t.Helper()
		if is, err := s.Keeps(t.Context(), "snap-1"); is != want || err != nil {
			t.Errorf("the snapshot is needed: %v, %v; want %v", is, err, want)
		}
	}
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 1), 0))
	keeps(false)
	must(t, s.Freeze(t.Context(), map[string]string{"vol-1": "snap-1"}))
	keeps(true) // it is being copied
	h.may <- struct{}{}
	s.wait(t, "vol-1", "snap-1")
	keeps(false)
	must(t, s.Make(t.Context(), Spec{ID: "vol-2", Size: BlockSize, Snapshot: "snap-1"}))
	keeps(true) // vol-2 has yet to fetch it
	close(h.may)
	<-s.bases["snap-1"].filled
	keeps(true) // the local copy may be lost
	must(t, s.Delete(t.Context(), "vol-2"))
	keeps(false)
	if left, err := os.ReadDir(s.basesDir()); len(left) > 0 || err != nil {
		t.Errorf("the local copy stays: %v, %v", left, err)
	}
}

// TestFenceWhileFetching takes a volume from a host that waits for a block which does not come,
// as one that is damaged, and deletes it.
func TestFenceWhileFetching(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{})
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-0", Size: BlockSize}))
	c, err := s.open("vol-0", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 1), 0))
	s.snapshot(t, "vol-0", "snap-0")
	s.hold()
	for _, id := range []string{"vol-1", "vol-2"} {
		must(t, s.Make(t.Context(), Spec{ID: id, Size: BlockSize, Snapshot: "snap-0"}))
		c, err := s.open(id, "n1", 1)
		must(t, err)
		must(t, c.send(cmdRead, 0, 0, sector, nil))
	}
	time.Sleep(10 * time.Millisecond) // both wait
	over := make(chan error, 1)
	go func() { over <- errors.Join(s.Fence(t.Context(), "vol-2", "", 2), s.Delete(t.Context(), "vol-2")) }()
	select {
	case err := <-over:
		must(t, err)
	case <-time.After(10 * time.Second):
		t.Error("it waits for others who wait")
	}
}

// TestFetchForNobody deletes a volume whose snapshot has yet to come, and then that: nobody
// tries to fetch it any more.
func TestFetchForNobody(t *testing.T) {
	t.Parallel()
	var troubles trouble.List
	s := newSite(t, t.TempDir(), Options{Troubles: &troubles})
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-0", Size: BlockSize}))
	c, err := s.open("vol-0", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 1), 0))
	s.snapshot(t, "vol-0", "snap-0")
	h := s.hold()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize, Snapshot: "snap-0"}))
	must(t, s.objects.Disks().Delete(t.Context(), "snap-0"))
	h.may <- struct{}{}
	for len(troubles.All()) == 0 { // it can't be fetched
		time.Sleep(time.Millisecond)
	}
	must(t, s.Delete(t.Context(), "vol-1"))
	if all := troubles.All(); len(all) > 0 || len(s.bases) > 0 {
		t.Errorf("after its volume is gone: %v, %v", all, s.bases)
	}
}

// TestCompleteAnyway makes a snapshot that leaves something behind which can't be removed. It is
// complete all the same, and is not ended twice.
func TestCompleteAnyway(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{})
	defer s.close()
	h := s.hold()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 1), 0))
	must(t, s.Freeze(t.Context(), map[string]string{"vol-1": "snap-1"}))
	v, err := s.find("vol-1")
	must(t, err)
	must(t, os.Remove(v.path("changed-0")))
	must(t, os.MkdirAll(v.path("changed-0/file"), 0o700))
	h.may <- struct{}{}
	s.wait(t, "vol-1", "snap-1")
	for left := time.Now().Add(copyAgain / 2); ; time.Sleep(time.Millisecond) {
		v.mu.Lock()
		users := v.users
		v.mu.Unlock()
		if users == 1 { // c
			return
		}
		if time.Now().After(left) {
			t.Fatal("it is still being copied")
		}
	}
}

// TestStopWhileCopying closes the server while a snapshot is being copied, and then the host
// loses its power: the snapshot has what the volume had.
func TestStopWhileCopying(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	lossy := &lossyDisk{r: rand.New(rand.NewPCG(1, 1)), files: map[string]map[int64][][]byte{}}
	s := newSite(t, dir, Options{disk: lossy.note})
	s.hold()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: sectors * sector}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	must(t, c.write(fill(sectors, 1), 0))
	must(t, s.Freeze(t.Context(), map[string]string{"vol-1": "snap-1"}))
	must(t, c.write(fill(sectors, 2), 0))
	s.close()
	lossy.lose(t)
	s = newSite(t, dir, Options{})
	defer s.close()
	s.wait(t, "vol-1", "snap-1")
	for at, w := range s.contentOf(t, "snap-1", false) {
		if w != 1 {
			t.Fatalf("sector %d of the snapshot is of write %d", at, w)
		}
	}
}

// TestBaseOutlivesSnapshot has the host lose its power when all of a snapshot had come, but the
// last word on that had not reached the disk. By now the snapshot is deleted.
func TestBaseOutlivesSnapshot(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newSite(t, dir, Options{})
	must(t, s.Make(t.Context(), Spec{ID: "vol-0", Size: BlockSize}))
	c, err := s.open("vol-0", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 7), 0))
	s.snapshot(t, "vol-0", "snap-0")
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize, Snapshot: "snap-0"}))
	<-s.bases["snap-0"].filled
	s.close()
	must(t, os.WriteFile(filepath.Join(s.basesDir(), "snap-0", "now"), []byte{0, isMissing >> 8, 0, 0}, 0o600))
	s = newSite(t, dir, Options{})
	defer s.close()
	s.boot = "the next life"
	must(t, s.objects.Disks().Delete(t.Context(), "snap-0"))
	c, err = s.open("vol-1", "", 0)
	must(t, err)
	must(t, c.conn.SetDeadline(time.Now().Add(10*time.Second)))
	b := make([]byte, sector)
	must(t, c.read(b, 0))
	if writeOf(t, b) != 7 {
		t.Error("the volume has something else")
	}
}

// slowToClose is a connection that is still there for a moment when it was closed.
type slowToClose struct{ net.Conn }

func (c slowToClose) Close() error {
	time.Sleep(50 * time.Millisecond)
	return c.Conn.Close()
}

// TestNoErrorAtEnd ends a connection while the client waits for an answer. It gets none: QEMU
// asks again, where an error would have the guest take its disk for broken.
func TestNoErrorAtEnd(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{})
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-0", Size: BlockSize}))
	c, err := s.open("vol-0", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 1), 0))
	s.snapshot(t, "vol-0", "snap-0")
	s.hold()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize, Snapshot: "snap-0"}))
	a, b := pair(t)
	defer a.Close()
	go s.Serve(t.Context(), slowToClose{b}, "vol-1", "", 0)
	c, err = connect(a, "vol-1")
	must(t, err)
	must(t, c.send(cmdRead, 0, 0, sector, nil))
	time.Sleep(10 * time.Millisecond)                                    // it is being fetched
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: 2 * BlockSize})) // who has it open comes again
	if err := c.receive(make([]byte, sector)); err == nil || errors.Is(err, syscall.EIO) {
		t.Errorf("it is answered: %v", err)
	}
}

// TestWriteWhileFetching makes a snapshot of a volume that needs all of what it was made of,
// which does not come: what it has can be written meanwhile.
func TestWriteWhileFetching(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{Keys: testKey, Key: make([]byte, 32)})
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-0", Size: BlockSize}))
	c, err := s.open("vol-0", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 1), 0))
	s.snapshot(t, "vol-0", "snap-0")
	s.hold()
	const far = int64(len(volume{}.blocks)) * BlockSize // its block has the same lock
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: 2 * far, Snapshot: "snap-0", Encrypted: true, PlainBase: true}))
	c, err = s.open("vol-1", "", 0)
	must(t, err)
	must(t, s.Freeze(t.Context(), map[string]string{"vol-1": "snap-1"}))
	time.Sleep(10 * time.Millisecond) // it waits for its first block
	must(t, c.conn.SetDeadline(time.Now().Add(10*time.Second)))
	must(t, c.write(fill(1, 1), far))
}

// TestOneInstant kills the server when it has noted of one of two snapshots, which have one
// instant, that it has begun, and not yet of the other: both begin anew.
func TestOneInstant(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newSite(t, dir, Options{})
	s.hold()
	all := map[string]string{"vol-1": "snap-1", "vol-2": "snap-2"}
	write := func(w uint32) {
		t.Helper()
		for id := range all {
			c, err := s.open(id, "", 0)
			must(t, err)
			must(t, c.write(fill(sectors, w), 0))
		}
	}
	for id := range all {
		must(t, s.Make(t.Context(), Spec{ID: id, Size: sectors * sector}))
	}
	write(1)
	must(t, s.Freeze(t.Context(), all))
	s.abandon()
	must(t, s.objects.Close())
	about := filepath.Join(s.opt.Dir, "vol-2", "about")
	b, err := os.ReadFile(about)
	must(t, err)
	must(t, os.WriteFile(about, bytes.Replace(b, []byte(`"Frozen":true`), []byte(`"Frozen":false`), 1), 0o600))

	s = newSite(t, dir, Options{})
	defer s.close()
	write(2)
	must(t, s.Freeze(t.Context(), all))
	for id, snap := range all {
		s.wait(t, id, snap)
		if got := s.contentOf(t, snap, false); slices.Min(got) != 2 {
			t.Errorf("%s has what was there at another instant", snap)
		}
	}
}
