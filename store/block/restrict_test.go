package block

import (
	"math"
	"testing"
	"time"

	"eucad/scripts/tier"
)

func TestRestrictionExpires(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{})
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: 1 << 30}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	must(t, c.write(fill(BlockSize/sector, 1), 0))
	s.snapshot(t, "vol-1", "snap-1")
	stored := func(id string) int64 {
		u, err := Pool{s.backend}.Usage(t.Context())
		must(t, err)
		return u.Bytes[id]
	}

	r := Restriction{IDs: map[string]bool{"vol-1": true, "snap-1": true}, Leave: math.MaxInt64, For: time.Hour}
	must(t, Pool{s.backend}.Restrict(t.Context(), r))
	must(t, s.Make(t.Context(), Spec{ID: "vol-2", Size: 1 << 30, Snapshot: "snap-1"}))
	done := make(chan error, 1)
	go func() { done <- c.write(fill(BlockSize/sector, 2), 8*BlockSize) }()
	tier.WaitUntil(t, "the write waits", func() bool {
		ids, _ := s.Stalled(t.Context())
		return len(ids) == 1
	})
	second, err := s.open("vol-1", "", 0)
	must(t, err)
	must(t, second.write(fill(1, 3), 0))
	must(t, second.flush())
	must(t, second.read(make([]byte, BlockSize), 0))
	if volume, base := stored("vol-1"), stored("snap-1"); volume/BlockSize != 1 || base >= BlockSize {
		t.Errorf("the volume has %d bytes and the base %d, want one block and none", volume, base)
	}

	r.For = time.Millisecond
	must(t, Pool{s.backend}.Restrict(t.Context(), r))
	must(t, <-done)
	tier.WaitUntil(t, "the base is downloaded", func() bool { return stored("snap-1") >= BlockSize })
}

func testCephRestriction(t *testing.T, s *site) {
	pool := Pool{s.backend}
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: 1 << 30}))
	c, err := s.open("vol-1", "", 0)
	must(t, err)
	must(t, c.write(fill(BlockSize/sector, 1), 0))
	must(t, c.flush())
	if u, err := pool.Usage(t.Context()); err != nil || !u.InCeph() || u.Bytes["vol-1"] < BlockSize ||
		u.Bytes["vol-1"] > 64<<20 {
		t.Errorf("the usage is %v, %v; want a few MiB of vol-1", u, err)
	}

	must(t, pool.Restrict(t.Context(), Restriction{IDs: map[string]bool{"vol-1": true}, For: time.Hour}))
	must(t, c.read(make([]byte, BlockSize), 0))
	done := make(chan error, 1)
	go func() { done <- c.write(fill(1, 2), 8*BlockSize) }()
	tier.WaitUntil(t, "the write waits", func() bool {
		ids, _ := s.Stalled(t.Context())
		return len(ids) == 1
	})
	must(t, pool.Restrict(t.Context(), Restriction{}))
	must(t, <-done)
	must(t, s.Fence(t.Context(), "vol-1", "", 1))
	must(t, s.Delete(t.Context(), "vol-1"))
}
