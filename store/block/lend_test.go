package block

import (
	"errors"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

// A volume that is lent is read by two hosts and written by one, and changes hands at once.
func TestLend(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{})
	defer s.close()
	ctx := t.Context()
	must(t, s.Make(ctx, Spec{ID: "vol-1", Size: BlockSize}))
	must(t, s.Fence(ctx, "vol-1", "n1", 1))
	first, err := s.open("vol-1", "n1", 1)
	must(t, err)
	if err := s.Lend(ctx, "vol-1", "n2", 1, "n2", "x"); !errors.Is(err, ErrFenced) {
		t.Errorf("n2 lends itself what n1 has: %v", err)
	}
	must(t, s.Lend(ctx, "vol-1", "n1", 1, "n3", "old"))
	must(t, s.Lend(ctx, "vol-1", "n1", 1, "n2", "new"))
	if _, err := s.open("vol-1", "n3", 2); !errors.Is(err, ErrFenced) {
		t.Errorf("n3 opens what is not lent to it any more: %v", err)
	}
	second, err := s.open("vol-1", "n2", 2)
	must(t, err)
	must(t, first.write(fill(1, 1), 0))
	b := make([]byte, sector)
	if must(t, second.read(b, 0)); writeOf(t, b) != 1 {
		t.Error("n2 does not read what n1 has written")
	}
	if second.write(fill(1, 2), 0) == nil || second.zero(0, sector, true) == nil {
		t.Error("n2 changes what it was only lent")
	}
	if err := s.Pass(ctx, "vol-1", "n1", 1, "old"); !errors.Is(err, ErrBusy) {
		t.Errorf("it is passed by a ticket of the past: %v", err)
	}
	must(t, s.Pass(ctx, "vol-1", "n1", 1, "new"))
	if err := first.write(fill(1, 3), 0); err == nil {
		t.Error("n1 writes after it has passed the lease on")
	}
	must(t, second.write(fill(1, 4), 0)) // by the connection that it had
	for _, again := range []error{s.Pass(ctx, "vol-1", "n1", 1, "new"), s.Lend(ctx, "vol-1", "n1", 1, "n1", "")} {
		if !errors.Is(again, ErrFenced) {
			t.Errorf("n1 has it still: %v", again)
		}
	}
	if _, err := s.open("vol-1", "n2", 3); err != nil { // the cloud has told it first, as ever
		t.Error(err)
	}
}

// Who gets a volume is not told so while something of the last holder's is under way.
func TestPassWaits(t *testing.T) {
	var armed atomic.Bool
	writes, goOn := make(chan bool), make(chan bool)
	s := newSite(t, t.TempDir(), Options{disk: func(_ *os.File, _, n int64) {
		if n == sector && armed.CompareAndSwap(true, false) {
			writes <- true
			<-goOn
		}
	}})
	defer s.close()
	ctx := t.Context()
	must(t, s.Make(ctx, Spec{ID: "vol-1", Size: BlockSize}))
	must(t, s.Fence(ctx, "vol-1", "n1", 1))
	first, err := s.open("vol-1", "n1", 1)
	must(t, err)
	must(t, s.Lend(ctx, "vol-1", "n1", 1, "n2", "x"))
	second, err := s.open("vol-1", "n2", 2)
	must(t, err)
	armed.Store(true)
	go first.write(fill(1, 1), 0)
	<-writes
	passed := make(chan error)
	go func() { passed <- s.Pass(ctx, "vol-1", "n1", 1, "x") }()
	for s.Lend(ctx, "vol-1", "n1", 1, "n2", "x") == nil { // until the lease is n2's
		time.Sleep(time.Millisecond)
	}
	if err := s.Lend(ctx, "vol-1", "n2", 2, "", ""); !errors.Is(err, ErrFenced) {
		t.Errorf("n2 is told that it has the volume, and may not write: %v", err)
	}
	goOn <- true
	must(t, <-passed)
	must(t, s.Lend(ctx, "vol-1", "n2", 2, "", ""))
	must(t, second.write(fill(1, 2), 0))
}

// All volumes of a machine change hands together: its guest goes on once it has the first.
func TestPassAll(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{})
	defer s.close()
	tickets := map[string]string{"vol-1": "x", "vol-2": "x", "vol-3": "another machine's"}
	borrowed := map[string]*client{}
	for id, ticket := range tickets {
		must(t, s.Make(t.Context(), Spec{ID: id, Size: BlockSize}))
		must(t, s.Fence(t.Context(), id, "n1", 1))
		must(t, s.Lend(t.Context(), id, "n1", 1, "n2", ticket))
		c, err := s.open(id, "n2", 2)
		must(t, err)
		borrowed[id] = c
	}
	must(t, s.Pass(t.Context(), "vol-1", "n1", 1, "x"))
	for id, c := range borrowed {
		if err := c.write(fill(1, 1), 0); (err == nil) != (tickets[id] == "x") {
			t.Errorf("n2 writes to %s: %v", id, err)
		}
	}
}

// A volume of a machine that did not move is attached to another one, on the host that it was lent to.
func TestLoanEnds(t *testing.T) {
	t.Parallel()
	s := newSite(t, t.TempDir(), Options{})
	defer s.close()
	must(t, s.Make(t.Context(), Spec{ID: "vol-1", Size: BlockSize}))
	_, err := s.open("vol-1", "n1", 1)
	must(t, err)
	must(t, s.Lend(t.Context(), "vol-1", "n1", 1, "n2", "x"))
	s.volumes["vol-1"].hangUp(func(*attachment) bool { return true })
	c, err := s.open("vol-1", "n2", 2)
	must(t, err)
	must(t, c.write(fill(1, 1), 0))
}
