package ec2

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// A console is kept until its hour is over, or until there are too many.
func TestConsolesExpire(t *testing.T) {
	t.Parallel()
	now := cloudTime
	db, err := stores.Open(t, filepath.Join(t.TempDir(), "db"),
		store.WithClock(clock.WithWall(nil, func() time.Time { return now })))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	ctx := t.Context()
	put := func(id string, size int) {
		t.Helper()
		err := db.Write(ctx, func(tx store.Tx) error {
			return PutConsole(ctx, tx, cloud.Instance{ID: id, AccountID: "a"},
				cloud.Console{At: now.Add(-time.Second), Packed: make([]byte, size)})
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	expire := func(want bool) {
		t.Helper()
		then := now.Add(-time.Hour)
		err := db.Write(ctx, func(tx store.Tx) error {
			some, err := ConsolesTooMany(ctx, tx.Rx, then)
			if some != want {
				t.Errorf("some are to go: %v, want %v", some, want)
			}
			if err != nil || !some {
				return err
			}
			return ExpireConsoles(ctx, tx, then)
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	has := func(id string, want bool) {
		t.Helper()
		err := db.Read(ctx, func(rx store.Rx) error {
			c, ok, err := Console(ctx, rx, id)
			if ok != want || ok && !c.At.Equal(c.At.Truncate(time.Millisecond)) {
				t.Errorf("console of %s is kept: %v, want %v (%v)", id, ok, want, c.At)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	put("i-1", 10)
	now = now.Add(time.Hour)
	put("i-2", 10)
	expire(false)
	has("i-1", true)
	now = now.Add(time.Second)
	expire(true)
	has("i-1", false)
	has("i-2", true)
	put("i-2", 20) // posted again: its hour begins again
	now = now.Add(time.Hour)
	expire(false)
	has("i-2", true)

	// More than there may be: the oldest go.
	const each = 64 << 20
	for n := range consolesMax/each + 1 {
		now = now.Add(time.Millisecond)
		put(fmt.Sprintf("i-large-%d", n), 1)
	}
	err = db.Write(ctx, func(tx store.Tx) error { // they are not as large as it says
		return tx.Exec(ctx, `UPDATE console SET size = ? WHERE id LIKE 'i-large-%'`, each)
	})
	if err != nil {
		t.Fatal(err)
	}
	expire(true)
	has("i-2", false)
	has("i-large-0", false)
	has("i-large-1", true)
	has("i-large-4", true)
}
