package ec2

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

// used returns a report of all time, a row a line.
func used(t *testing.T, db *store.DB, by ...string) string {
	t.Helper()
	r, _ := usage.NewReport(by, &usage.Prices{})
	if err := db.Usage(t.Context(), "", time.Time{}, time.Now().AddDate(100, 0, 0), r.Add); err != nil {
		t.Fatal(err)
	}
	r.Sort()
	text := ""
	for _, row := range r.Rows {
		text += fmt.Sprintf("\n%s %s/%s %.4g?%.4g", strings.Join(row.Keys, " "), row.What, row.State, row.Amount, row.Unsure)
	}
	return text
}

func TestUsage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, file := t.Context(), filepath.Join(t.TempDir(), "db")
		var off atomic.Int64
		var db *store.DB
		reopen := func() {
			var err error
			db, err = stores.Open(t, file, store.WithClock(clock.WithWall(nil,
				func() time.Time { return time.Now().Add(time.Duration(off.Load())) })))
			if err != nil {
				t.Fatal(err)
			}
		}
		reopen()
		defer func() { db.Close() }()
		after := func(hours time.Duration, f func(store.Tx) error) {
			t.Helper()
			time.Sleep(hours * time.Hour)
			if err := db.Write(ctx, f); err != nil {
				t.Fatal(err)
			}
		}
		i := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running, CPUs: 2, MemoryMiB: 512}
		after(0, func(tx store.Tx) error { // of an eucad that did not count yet
			return errors.Join(Instances.Put(ctx, tx, i),
				tx.PutTag(ctx, "a", cloud.Tag{ResourceID: i.ID, Key: "team", Value: "x"}))
		})
		after(0, func(tx store.Tx) error { return tx.Exec(ctx, `DELETE FROM usage_event`) })
		db.Close()
		reopen()
		db.Write(ctx, func(tx store.Tx) error { // what is taken back does not count
			return errors.Join(Volumes.Put(ctx, tx, cloud.Volume{ID: "vol-1", AccountID: "a", SizeGiB: 9}), errors.New("no"))
		})
		after(1, func(tx store.Tx) error {
			return tx.PutTag(ctx, "a", cloud.Tag{ResourceID: i.ID, Key: "team", Value: "y"})
		})
		db.Close()
		time.Sleep(2 * time.Hour)
		reopen()
		off.Store(int64(-1000 * time.Hour))
		i.State = cloud.Stopped
		after(4, func(tx store.Tx) error {
			return errors.Join(Instances.Put(ctx, tx, i), tx.DeleteTag(ctx, "a", i.ID, "team"))
		})
		off.Store(int64(9000 * time.Hour))
		after(8, func(tx store.Tx) error { return tx.DeleteAccount(ctx, cloud.Account{ID: "a"}) })
		const want = `
 instance/stopped 8?0
x instance/running 1?0
x memory/running 0.5?0
x vcpu/running 2?0
y instance/running 6?2
y memory/running 3?1
y vcpu/running 12?4`
		for days, want := range []string{want, want, want, want, ""} {
			if got := used(t, db, "tag:team"); got != want {
				t.Errorf("after %d days:%s\nwant:%s", days, got, want)
			}
			after(24, func(tx store.Tx) error { tx.MarkMeter(); return nil })
			if err := db.RollUpUsage(ctx, 50*time.Hour); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// A ledger that is damaged is named, and counting goes on.
func TestDamagedLedger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, ctx := open(t), t.Context()
		err := errors.Join(
			db.Write(ctx, func(tx store.Tx) error {
				return Volumes.Put(ctx, tx, cloud.Volume{ID: "v", AccountID: "a", SizeGiB: 9})
			}),
			db.RollUpUsage(ctx, time.Hour),
			db.Write(ctx, func(tx store.Tx) error { return tx.Exec(ctx, `UPDATE usage_ledger SET packed = ?`, []byte{0}) }),
			db.RollUpUsage(ctx, time.Hour))
		time.Sleep(time.Hour)
		if got := used(t, db); err != nil || got != "\n volume/ 9?0" || len(db.Troubles().All()) != 1 {
			t.Errorf("%s, %v; the doctor says %v", got, err, db.Troubles().All())
		}
	})
}
