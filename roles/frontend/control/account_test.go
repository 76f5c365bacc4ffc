package control

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

func TestStepAccount(t *testing.T) {
	start := time.Unix(1e9, 0)
	running, ending := store.Left{ID: "i-1", State: "running"}, store.Left{ID: "i-2", State: "shutting-down", Ending: true}
	for _, tt := range []struct {
		name  string
		state cloud.AccountState
		left  []store.Left
		wait  time.Duration
		want  cloud.AccountState
	}{
		{"active", cloud.AccountActive, nil, time.Hour, cloud.AccountActive},
		{"with instances", cloud.AccountDeleting, []store.Left{running, ending}, time.Hour, cloud.AccountDeleting},
		{"without", cloud.AccountDeleting, nil, 0, cloud.AccountPurging},
		{"too early", cloud.AccountPurging, nil, purgeWait, cloud.AccountPurging},
		{"in time", cloud.AccountPurging, nil, purgeWait + 1, cloud.AccountDeleted},
		{"one was launched meanwhile", cloud.AccountPurging, []store.Left{running}, time.Hour, cloud.AccountDeleting},
	} {
		t.Run(tt.name, func(t *testing.T) {
			a := cloud.Account{ID: "1", State: tt.state, Since: start, Late: "i-9 is running"}
			got := stepAccount(a, &remainder{left: tt.left}, tt.wait, start.Add(tt.wait))
			if got.State != tt.want {
				t.Errorf("state = %q, want %q", got.State, tt.want)
			}
			since := start
			if got.State != tt.state {
				since = start.Add(tt.wait)
			}
			if !got.Since.Equal(since) || (got.Late == "") != (got.State != tt.state) {
				t.Errorf("it is %+v, want since %s", got, since)
			}
		})
	}
}

// The deletion of an account goes on after a restart, ends what came when it had
// begun, and leaves nothing.
func TestDeleteAccount(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		var db *store.DB
		var c *Control
		open := func() {
			t.Helper()
			var err error
			if db, err = storetest.Open(t, filepath.Join(dir, "db")); err != nil {
				t.Fatal(err)
			}
			c = New(db, Options{})
		}
		write := func(f func(tx store.Tx) error) {
			t.Helper()
			if err := db.Write(ctx, f); err != nil {
				t.Fatal(err)
			}
		}
		pass := func() {
			t.Helper()
			if err := c.once(ctx); err != nil {
				t.Fatal(err)
			}
		}
		open()
		var a cloud.Account
		write(func(tx store.Tx) (err error) {
			if a, err = tx.AddAccount(ctx, "alice"); err != nil {
				return err
			}
			_, _, err = tx.NewAccessKey(ctx, a.ID)
			return err
		})
		put := func(id string, state cloud.InstanceState) {
			t.Helper()
			write(func(tx store.Tx) error {
				return ec2.Instances.Put(ctx, tx, cloud.Instance{ID: id, AccountID: a.ID, State: state,
					Since: tx.Now(), Node: "n1", Boot: 1, CPUs: 1, TerminationProtected: true})
			})
		}
		states := func() string {
			t.Helper()
			var out []string
			err := db.Read(ctx, func(rx store.Rx) error {
				now, ok, err := store.Accounts.Find(ctx, rx, a.ID)
				if err != nil || !ok {
					return err
				}
				out = append(out, string(now.State))
				all, err := ec2.Instances.List(ctx, rx, a.ID)
				for _, i := range all {
					out = append(out, string(i.State))
				}
				return err
			})
			if err != nil {
				t.Fatal(err)
			}
			return strings.Join(out, " ")
		}
		is := func(want, when string) {
			t.Helper()
			if got := states(); got != want {
				t.Fatalf("%s: %q, want %q", when, got, want)
			}
		}
		reported := func(ids ...string) {
			t.Helper()
			for _, id := range ids {
				if err := c.report(ctx, []plan.Status{{ID: id, State: "absent", Ended: true}}); err != nil {
					t.Fatal(err)
				}
			}
		}
		put("i-00000000000000001", cloud.Running)
		put("i-00000000000000002", cloud.Stopped)
		pass()
		is(" running stopped", "at first")

		write(func(tx store.Tx) error { return tx.CloseAccount(ctx, &a) })
		db.Close()
		open()
		pass()
		is("deleting shutting-down shutting-down", "after a restart")
		put("i-00000000000000003", cloud.Pending) // of a request that was let in before
		pass()
		is("deleting shutting-down shutting-down shutting-down", "when one more came")
		reported("i-00000000000000001", "i-00000000000000002")
		pass()
		is("deleting terminated terminated shutting-down", "when some have ended")
		time.Sleep(usualTime + time.Second)
		pass()
		pass() // what its instance waits for is known
		db.Read(ctx, func(rx store.Rx) error {
			now, _, err := store.Accounts.Find(ctx, rx, a.ID)
			const want = "i-00000000000000003 is shutting-down: its node n1 is unreachable"
			if err != nil || now.Late != want {
				t.Errorf("it waits %q, %v; want %q", now.Late, err, want)
			}
			return nil
		})

		db.Close()
		open()
		reported("i-00000000000000003")
		pass()
		is("purging terminated terminated terminated", "when all have ended")
		db.Close()
		open()
		pass()
		is("purging terminated terminated terminated", "just after a restart")
		time.Sleep(purgeWait + time.Second)
		pass()
		is("", "at its end")
		db.Close()
	})
}
