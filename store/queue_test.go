package store

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/cloud"
)

// addOf puts a write of an account into the queue.
func (q *queue) addOf(t *testing.T, account string) error {
	t.Helper()
	return q.add(&write{ctx: cloud.WithCall(t.Context(), cloud.Call{AccountID: account})})
}

// order takes all writes that have their turn, and returns whose they are.
func (q *queue) order(now time.Time) string {
	var all []string
	for w, _ := q.next(now); w != nil; w, _ = q.next(now) {
		all = append(all, w.account)
	}
	return strings.Join(all, " ")
}

func TestAccountsTakeTurns(t *testing.T) {
	q, now := newQueue(), time.Now()
	for _, a := range strings.Fields("a a a a b c b") {
		if err := q.addOf(t, a); err != nil {
			t.Fatal(err)
		}
	}
	if got := q.order(now); got != "a b c a b a a" {
		t.Errorf("the order is %s", got)
	}
}

// Who writes for long rests while others write, and only then.
func TestRest(t *testing.T) {
	const over = 10 * time.Millisecond
	start := time.Now()
	for _, tt := range []struct {
		name  string
		took  time.Duration
		other time.Duration // how long ago somebody else wrote
		after time.Duration
		rest  time.Duration
	}{
		{"short", shortWrite, time.Second, 0, 0},
		{"long", shortWrite + over, time.Second, 0, restFactor * over},
		{"long, and has rested in part", shortWrite + over, time.Second, over, (restFactor - 1) * over},
		{"long, and has rested", shortWrite + over, time.Second, restFactor * over, 0},
		{"long, and nobody else writes", shortWrite + over, company, 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			q := newQueue()
			for _, a := range []string{"a", "b", ""} { // eucad's own writes are no company
				if err := q.addOf(t, a); err != nil {
					t.Fatal(err)
				}
			}
			q.order(start)
			q.done("b", shortWrite, start.Add(-tt.other))
			q.done("", shortWrite, start)
			q.done("a", tt.took, start)
			if err := q.addOf(t, "a"); err != nil {
				t.Fatal(err)
			}
			if w, rest := q.next(start.Add(tt.after)); rest != tt.rest || (w == nil) != (tt.rest > 0) {
				t.Errorf("it rests for %v, want %v; its turn: %t", rest, tt.rest, w != nil)
			}
		})
	}
}

// Accounts that flood the queue keep nobody else out, however many they are, and
// eucad itself least of all.
func TestQueueIsBounded(t *testing.T) {
	q := newQueue()
	for _, account := range []string{"a", "b", "c", "d"} {
		var err error
		n := 0
		for ; err == nil && n <= queueMax; n++ {
			err = q.addOf(t, account)
		}
		if cloud.FaultCode(err) != "RequestLimitExceeded" || n < queueMax/8 {
			t.Errorf("write %d of %s: %v", n, account, err)
		}
		if err := q.addOf(t, ""); err != nil {
			t.Error(err)
		}
	}
	all := 0
	for _, l := range q.turns {
		all += len(l.writes)
	}
	if all > 2*queueMax {
		t.Errorf("%d writes wait", all)
	}
}

// Writes of others than the first account of a batch bring its end near, and
// those that are left get their answers too.
func TestBatchThatIsShared(t *testing.T) {
	db := open(t)
	done := make(chan error)
	const each = 5
	for _, a := range []string{"a", "b"} {
		for range each {
			go func() {
				done <- db.Write(cloud.WithCall(t.Context(), cloud.Call{AccountID: a}), func(tx Tx) error {
					time.Sleep(batchTime) // as much as a batch takes on
					return keyPairs.Put(context.Background(), tx, cloud.KeyPair{ID: cloud.NewID("key"), AccountID: a,
						Name: cloud.NewID("k")})
				})
			}()
		}
	}
	for range 2 * each {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// Accounts that have one write each share a commit, up to roundTime. An account with many writes does not make the
// others wait that long.
func TestBatchLength(t *testing.T) {
	t.Parallel()
	// Each letter is a write of that account. Four writes take batchTime, and twenty roundTime.
	for accounts, want := range map[string]int{"abcdefghijklmnopqrst": 1, "abcdefghijklmnopqrstu": 2, "abababab": 2} {
		synctest.Test(t, func(t *testing.T) {
			db := open(t)
			var writes sync.WaitGroup
			for _, a := range accounts {
				writes.Go(func() {
					err := db.Write(cloud.WithCall(t.Context(), cloud.Call{AccountID: string(a)}), func(tx Tx) error {
						time.Sleep(shortWrite)
						tx.Touch(string(a), keyPairs.Kind, "key")
						return nil
					})
					if err != nil {
						t.Error(err)
					}
				})
				synctest.Wait()
			}
			writes.Wait()
			var commits int
			err := db.Read(t.Context(), func(rx Rx) error { return rx.c.Row(`SELECT COUNT(*) FROM change`).Scan(&commits) })
			if err != nil || commits != want {
				t.Errorf("%s: %d commits, %v; want %d", accounts, commits, err, want)
			}
		})
	}
}
