package store

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/cloud"
)

// However much one account reads, another one finds a reader at once.
func TestReadersAreShared(t *testing.T) {
	db := open(t)
	read := func(account string, fn func(Rx) error) error {
		return db.Read(cloud.WithCall(t.Context(), cloud.Call{AccountID: account}), fn)
	}
	free, done := make(chan struct{}), make(chan error)
	const crowd = 4 * readers
	began := make(chan struct{}, crowd)
	for range crowd {
		go func() {
			done <- read("greedy", func(Rx) error { began <- struct{}{}; <-free; return nil })
		}()
	}
	for range readersEach {
		<-began
	}
	other := make(chan error, 1)
	go func() { other <- read("other", func(Rx) error { return nil }) }()
	select {
	case err := <-other:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(10 * time.Second):
		t.Error("another account waits for a reader")
	}
	close(free)
	for range crowd {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
	if n := len(db.each.of); n > 0 {
		t.Errorf("%d accounts are remembered though none reads", n)
	}
}

// Who gives up waiting leaves nothing behind.
func TestSeatsOfWhoHasGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var p seats
		for range readersEach {
			if err := p.take(t.Context(), "a"); err != nil {
				t.Fatal(err)
			}
		}
		gone, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := p.take(gone, "a"); !errors.Is(err, context.DeadlineExceeded) {
			t.Error(err)
		}
		for range readersEach {
			p.giveBack("a")
		}
		if len(p.of) > 0 {
			t.Error("the account is remembered")
		}
	})
}

// overlap starts n reads, and returns how many of them run at once. It needs a synctest bubble.
func overlap(t *testing.T, db *DB, n int) int {
	var running atomic.Int32
	var reads sync.WaitGroup
	release := make(chan struct{})
	for range n {
		reads.Go(func() {
			err := db.Read(t.Context(), func(rx Rx) error {
				running.Add(1)
				<-release
				_, err := Accounts.All(t.Context(), rx)
				return err
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	synctest.Wait()
	defer reads.Wait()
	defer close(release)
	return int(running.Load())
}

func TestReadersOpenOnDemand(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := openOn(t, nil)
		for _, n := range []int{1, 1, 2, 2 * readers} {
			if got, want := overlap(t, db, n), min(n, readers); got != want || db.opened.count() != want {
				t.Errorf("of %d reads, %d ran at once on %d readers; want %d", n, got, db.opened.count(), want)
			}
		}
	})
}

func TestNoReaderOpensAReplacedFile(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db := openOn(t, nil)
		if err := errors.Join(os.Rename(db.file, db.file+".old"), os.WriteFile(db.file, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		if got := overlap(t, db, readers); got != 1 {
			t.Errorf("%d reads ran at once, want all to share the first reader", got)
		}
	})
}
