package block

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"eucad/store/base/trouble"
)

// durable is a pool that is treated as Ceph and NFS are.
type durable struct{ pool }

func (durable) writeThrough() bool { return true }

// A guest is refused after its server's end exactly if it may have lost writes.
func TestGuestAfterServerEnds(t *testing.T) {
	t.Parallel()
	idle := func(s *site) {
		for range 2 {
			s.volumes["vol-1"].settle()
		}
	}
	for _, tt := range []struct {
		name             string
		before           func(*testing.T, *site, *client)
		through, orderly bool
		sameBoot, lost   bool
	}{
		{name: "power loss", lost: true},
		{name: "power loss while idle", before: func(_ *testing.T, s *site, _ *client) { idle(s) }},
		{name: "power loss after idle and a write", lost: true, before: func(t *testing.T, s *site, c *client) {
			idle(s)
			must(t, c.write(fill(1, 3), clusterSize))
		}},
		{name: "power loss with write-through", through: true},
		{name: "kill", sameBoot: true},
		{name: "orderly reboot", orderly: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			dir, ctx := t.TempDir(), t.Context()
			lossy := &lossyDisk{r: rand.New(rand.NewPCG(1, 1)), files: map[string]map[int64][][]byte{}}
			s := newSite(t, dir, Options{disk: lossy.note})
			if tt.through {
				s.pool = durable{s.pool}
			}
			c := s.withBase(t)
			<-s.bases["snap-0"].filled // or it would go on under the next server
			if tt.before != nil {
				tt.before(t, s, c)
			}
			if tt.orderly {
				s.close()
			} else {
				s.abandon()
				must(t, s.objects.Close())
			}
			if !tt.through && !tt.sameBoot {
				lossy.lose(t)
			}
			restart := func() {
				if s = newSite(t, dir, Options{}); !tt.sameBoot {
					s.boot = "another"
				}
			}
			restart()
			if !tt.lost {
				defer s.close()
				c, err := s.open("vol-1", "n1", 1)
				must(t, err)
				reads(t, c, 0, 2)
				return
			}
			for range 2 {
				s.snapshot(t, "vol-1", "snap-1") // which recovers the volume
				must(t, s.Restarted(ctx, "vol-1", "n2", 1))
				if _, err := s.open("vol-1", "n1", 1); !errors.Is(err, ErrWritesLost) {
					t.Errorf("the guest that lost writes gets %v", err)
				}
				if err := s.Lend(ctx, "vol-1", "n1", 1, "n2", "ticket"); !errors.Is(err, ErrWritesLost) {
					t.Errorf("its migration gets %v", err)
				}
				s.close()
				restart()
			}
			defer s.close()
			must(t, s.Restarted(ctx, "vol-1", "n1", 1))
			c, err := s.open("vol-1", "n1", 1)
			must(t, err)
			reads(t, c, sector, 1)
		})
	}
}

// Each guest of a shared volume stays refused until it has restarted itself. A new lease is not refused.
func TestSharersAfterPowerLoss(t *testing.T) {
	t.Parallel()
	dir, ctx := t.TempDir(), t.Context()
	s := newSite(t, dir, Options{})
	must(t, s.Make(ctx, Spec{ID: "vol-1", Size: BlockSize}))
	for n, lease := range []string{"vol-1/i-1", "vol-1/i-2"} {
		c, err := s.open(lease, "n1", uint64(n+1))
		must(t, err)
		must(t, c.write(fill(1, 1), 0))
	}
	s.abandon()
	must(t, s.objects.Close())
	s = newSite(t, dir, Options{})
	defer s.close()
	s.boot = "another"
	must(t, s.Restarted(ctx, "vol-1/i-1", "n1", 1))
	for n, want := range []error{nil, ErrWritesLost, nil} {
		if _, err := s.open("vol-1/i-"+string(rune('1'+n)), "n1", uint64(n+1)); !errors.Is(err, want) {
			t.Errorf("guest %d gets %v, want %v", n+1, err, want)
		}
	}
}

// failOnce lets one sync of a file fail once it is armed, and discards the file's first sector as
// Linux discards pages that it could not write.
type failOnce struct {
	file  string
	armed atomic.Bool
}

func (o *failOnce) sync(f *os.File) error {
	if !strings.HasSuffix(f.Name(), o.file) || !o.armed.CompareAndSwap(true, false) {
		return nil
	}
	_, err := f.WriteAt(make([]byte, sector), 0)
	return errors.Join(err, unix.ENOSPC)
}

// A failed sync is never repeated into a success, neither by the server nor by a guest that reconnects.
func TestFailedFlush(t *testing.T) {
	t.Parallel()
	for _, restart := range []bool{false, true} {
		dir, ctx := t.TempDir(), t.Context()
		fault := &failOnce{file: "vol-1/data"}
		s := newSite(t, dir, Options{syncFault: fault.sync})
		c := s.withBase(t)
		other, err := s.open("vol-1", "n1", 1)
		must(t, err)
		fault.armed.Store(true)
		if err := c.flush(); err == nil {
			t.Fatal("the flush succeeds although its data is gone")
		}
		if err := other.flush(); err == nil {
			t.Error("the flush of another connection succeeds")
		}
		if all := s.opt.Troubles.All(); len(all) != 1 || !strings.Contains(all[0].What, "vol-1") {
			t.Errorf("the operator is told %v", all)
		}
		if restart {
			s.close()
			s = newSite(t, dir, Options{})
		}
		if _, err := s.open("vol-1", "n1", 1); !errors.Is(err, ErrWritesLost) {
			t.Errorf("the guest reconnects: %v", err)
		}
		for err = ErrBusy; errors.Is(err, ErrBusy); time.Sleep(time.Millisecond) {
			err = s.Restarted(ctx, "vol-1", "n1", 1)
		}
		must(t, err)
		c, err = s.open("vol-1", "n1", 1)
		must(t, err)
		reads(t, c, 0, 1) // as at the last flush
		must(t, c.flush())
		if all := s.opt.Troubles.All(); len(all) > 0 {
			t.Errorf("after a good flush the operator is still told %v", all)
		}
		s.close()
	}
}

// The copy of a snapshot whose sync has failed is fetched again.
func TestFailedSyncOfBase(t *testing.T) {
	t.Parallel()
	fault := &failOnce{file: "snap-0/data"}
	fault.armed.Store(true)
	s := newSite(t, t.TempDir(), Options{syncFault: fault.sync})
	defer s.close()
	s.opt.readTimeout = time.Millisecond // only the wait before the next attempt
	s.withBase(t)
	<-s.bases["snap-0"].filled
	must(t, s.Make(t.Context(), Spec{ID: "vol-2", Size: BlockSize, Snapshot: "snap-0"}))
	c, err := s.open("vol-2", "", 0)
	must(t, err)
	reads(t, c, 0, 1)
}

// stuck are snapshots whose reads hang for as long as their context allows.
type stuck struct {
	Snapshots
	on *atomic.Bool
}

func (s stuck) ReadBlock(ctx context.Context, id string, n int64) ([]byte, error) {
	if s.on.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return s.Snapshots.ReadBlock(ctx, id, n)
}

// hastyReads has a short deadline for reads alone, which are retried. Other calls would fail on a busy machine.
type hastyReads struct {
	Snapshots
	reads Snapshots
}

func (s hastyReads) ReadBlock(ctx context.Context, id string, n int64) ([]byte, error) {
	return s.reads.ReadBlock(ctx, id, n)
}

// A fetch that hangs is reported, and tried again.
func TestStalledFetch(t *testing.T) {
	t.Parallel()
	var on atomic.Bool
	var troubles trouble.List
	s := newSite(t, t.TempDir(), Options{Troubles: &troubles, readTimeout: 200 * time.Millisecond})
	defer s.close()
	s.opt.Snapshots = hastyReads{s.objects.Disks(), withDeadlines{stuck{s.objects.Disks(), &on}, s.opt.readTimeout}}
	must(t, s.Make(t.Context(), Spec{ID: "vol-0", Size: BlockSize}))
	c, err := s.open("vol-0", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 1), 0))
	s.snapshot(t, "vol-0", "snap-0")
	on.Store(true)
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize, Snapshot: "snap-0"}))
	c, err = s.open("vol-1", "", 0)
	must(t, err)
	must(t, c.send(cmdRead, 0, 0, sector, nil))
	for s.StallCauses()["vol-1"] != StallOnBase {
		time.Sleep(time.Millisecond)
	}
	if !slices.ContainsFunc(troubles.All(), func(t trouble.Trouble) bool { return strings.Contains(t.What, "vol-1") }) {
		t.Errorf("the operator is told %v", troubles.All())
	}
	on.Store(false)
	b := make([]byte, sector)
	if must(t, c.receive(b)); writeOf(t, b) != 1 {
		t.Error("the read returns other data")
	}
	if ids, _ := s.Stalled(t.Context()); len(ids) > 0 {
		t.Errorf("%v is still stalled", ids)
	}
}

// forgetful are snapshots that have lost the one being written.
type forgetful struct{ Snapshots }

func (forgetful) End(context.Context, string) error { return ErrNoSnapshot }

// Copying to a snapshot that no longer exists ends, and the next snapshot is complete.
func TestSnapshotDisappears(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{})
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: sectors * sector}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	must(t, c.write(fill(1, 1), 0))
	all := s.opt.Snapshots
	s.opt.Snapshots = forgetful{all}
	must(t, s.Freeze(t.Context(), map[string]string{"vol-1": "snap-1"}))
	for ; !errors.Is(err, ErrLost); time.Sleep(time.Millisecond) {
		_, _, err = s.Progress(t.Context(), "vol-1", "snap-1")
	}
	s.opt.Snapshots = all
	s.snapshot(t, "vol-1", "snap-2")
	if got := s.contentOf(t, "snap-2", false)[0]; got != 1 {
		t.Errorf("the next snapshot has write %d", got)
	}
}
