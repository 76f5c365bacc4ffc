package ec2

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
)

func TestRunsOutliveRollUps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, ctx, start := open(t), t.Context(), time.Now()
		// An hour passes before each change, and a roll-up follows it.
		put := func(id string, state cloud.InstanceState) {
			t.Helper()
			time.Sleep(time.Hour)
			i := cloud.Instance{ID: id, AccountID: "a", State: state, CPUs: 2, MemoryMiB: 512}
			err := db.Write(ctx, func(tx store.Tx) error { return Instances.Put(ctx, tx, i) })
			if err := errors.Join(err, db.RollUpUsage(ctx, 24*time.Hour)); err != nil {
				t.Fatal(err)
			}
		}
		expect := func(from, to time.Duration, want string) {
			t.Helper()
			got := ""
			err := db.Read(ctx, func(rx store.Rx) error {
				return rx.Runs(ctx, start.Add(from*time.Hour), start.Add(to*time.Hour), func(r usage.Run) {
					got += fmt.Sprint(" ", r.Requested.At/time.Hour.Milliseconds(), "+")
					if ms, ended := r.Lifetime(); ended {
						got += fmt.Sprint(ms / time.Hour.Milliseconds())
					}
				})
			})
			if err != nil || got != want {
				t.Errorf("hours %d to %d: %q, %v; want %q", from, to, got, err, want)
			}
		}
		put("i-1", cloud.Pending)
		put("i-1", cloud.Running)
		put("i-2", cloud.Pending)
		put("i-2", cloud.Terminated) // it never ran
		put("i-1", cloud.Stopping)
		put("i-1", cloud.Stopped)
		put("i-1", cloud.Pending)
		put("i-1", cloud.Running)
		expect(0, 99, " 1+3 7+")
		expect(6, 99, " 7+")
		expect(4, 6, " 1+3")
		time.Sleep(24 * time.Hour)
		err := db.Write(ctx, func(tx store.Tx) error { return tx.DeleteAccount(ctx, cloud.Account{ID: "a"}) })
		if err != nil {
			t.Fatal(err)
		}
		expect(0, 99, " 1+3 7+24")
		put("i-3", cloud.Pending)
		expect(0, 99, " 7+24")
	})
}
