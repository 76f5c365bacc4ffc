package runner

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/budget"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/storetest/moduletest"
)

// A job is the resource of a made-up service, which has one table and one controller, and no code for safety.
type job struct {
	ID, Account string
	Due         time.Time
	Text        string
}

// jobs borrows a table that a migration makes.
var jobs = store.NewTable(store.Noun{Kind: "events_schedule"},
	func(j *job) (id, account string) { return j.ID, j.Account },
	store.Column[job]{Name: "due", Value: func(j *job) any { return max(0, j.Due.UnixMilli()) }})

var stores = moduletest.New(store.Module{Name: "jobs", Tables: []store.AnyTable{jobs}}, deletion.Module)

func jobController(db *store.DB, work func(context.Context, *job) error) service.Controller {
	return service.Controller{Name: "jobs", On: []store.Kind{jobs.Kind}, Suspended: service.Wait, InDoubt: service.Wait,
		Due: func(ctx context.Context, rx store.Rx) ([]store.Due, error) {
			return rx.DueIn(ctx, jobs.Kind, "id", "due")
		},
		Step: func(ctx context.Context, item store.Due) error {
			var j job
			err := db.Read(ctx, func(rx store.Rx) (err error) {
				j, _, err = jobs.Find(ctx, rx, item.ID)
				return err
			})
			if err != nil || j.Due.IsZero() || j.Due.After(db.Now()) {
				return err
			}
			j.Due = time.Time{}
			if err := work(ctx, &j); err != nil {
				return err
			}
			return db.Write(ctx, func(tx store.Tx) error { return jobs.Put(ctx, tx, j) })
		}}
}

type site struct {
	t          *testing.T
	db         *store.DB
	gate       *deletion.Watcher
	alice, bob string
	ahead      atomic.Int64

	mu       sync.Mutex
	attempts []string
}

// inSite runs the service in virtual time. work is what a job does.
func inSite(t *testing.T, work func(context.Context, *job) error, test func(*site)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t}
		wall := clock.WithWall(nil, func() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())).UTC() })
		var err error
		s.db, err = stores.Open(t, filepath.Join(t.TempDir(), "store"), store.WithClock(wall))
		s.must(err)
		defer s.db.Close()
		s.alice, s.bob, s.gate = s.addAccount("alice"), s.addAccount("bob"), deletion.Watch(t.Context(), s.db)
		tasks := Services(service.Deps{DB: s.db, Budget: budget.New(func(string, time.Duration) {})},
			service.Service{Controllers: []service.Controller{jobController(s.db, func(ctx context.Context, j *job) error {
				s.mu.Lock()
				s.attempts = append(s.attempts, j.ID)
				s.mu.Unlock()
				return work(ctx, j)
			})}})
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error)
		go func() { ended <- Run(ctx, append(tasks, Task{"gate", s.gate.Run})...) }()
		defer func() {
			cancel()
			s.must(<-ended)
		}()
		test(s)
	})
}

func succeed(context.Context, *job) error { return nil }

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) addAccount(name string) (id string) {
	s.must(s.db.Write(s.t.Context(), func(tx store.Tx) error {
		a, err := tx.AddAccount(s.t.Context(), name)
		id = a.ID
		return err
	}))
	return id
}

func (s *site) changeAccount(id string, change func(store.Tx, *cloud.Account) error) {
	s.must(s.db.Write(s.t.Context(), func(tx store.Tx) error {
		a, _, err := store.Accounts.Find(s.t.Context(), tx, id)
		return errors.Join(err, change(tx, &a))
	}))
}

func (s *site) add(account string, in time.Duration, ids ...string) {
	s.must(s.db.Write(s.t.Context(), func(tx store.Tx) (err error) {
		for _, id := range ids {
			err = errors.Join(err, jobs.Put(s.t.Context(), tx, job{ID: id, Account: account, Due: tx.Now().Add(in)}))
		}
		return err
	}))
}

// expect waits, and compares the sorted attempts since the last call.
func (s *site) expect(after time.Duration, want string) {
	s.t.Helper()
	time.Sleep(after)
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	if got := strings.Join(slices.Sorted(slices.Values(s.attempts)), " "); got != want {
		s.t.Fatalf("attempts: %q, want %q", got, want)
	}
	s.attempts = nil
}

func (s *site) expectDoctor(text string, want bool) {
	s.t.Helper()
	if got := fmt.Sprint(s.db.Troubles().All()); strings.Contains(got, text) != want {
		s.t.Errorf("doctor reports %s; want %q: %v", got, text, want)
	}
}

func TestItemsRunOnTime(t *testing.T) {
	inSite(t, succeed, func(s *site) {
		s.add(s.alice, 0, "now")
		s.expect(0, "now")
		s.add(s.alice, time.Hour, "later")
		s.add(s.bob, time.Hour+300*time.Microsecond, "finer")
		s.expect(time.Hour-time.Second, "")
		s.expect(time.Second, "later")
		s.expect(time.Millisecond, "finer")
		s.expect(time.Hour, "")
	})
}

func TestFailureDelaysOnlyItsItem(t *testing.T) {
	var fixed atomic.Bool
	inSite(t, func(_ context.Context, j *job) error {
		switch {
		case fixed.Load():
		case j.ID == "a-error":
			return errors.New("a bad rule")
		case j.ID == "b-panic":
			panic("a worse rule")
		}
		return nil
	}, func(s *site) {
		s.add(s.alice, time.Second, "a-error", "b-panic", "c-own")
		s.add(s.bob, time.Second, "d-other")
		s.expect(time.Second, "a-error b-panic c-own d-other")
		s.expectDoctor(`"jobs" on a-error of account `+s.alice+" a bad rule", true)
		s.expectDoctor(`"jobs" on b-panic of account `+s.alice+" panic: a worse rule", true)

		s.add(s.bob, 0, "e-new") // a change does not end the backoff
		s.expect(0, "e-new")
		s.expect(3*time.Second, "a-error a-error b-panic b-panic")

		s.add(s.alice, time.Hour, "b-panic")
		s.expect(0, "")
		s.expectDoctor("b-panic", false)
		fixed.Store(true)
		s.expect(time.Minute, "a-error")
		s.expectDoctor("jobs", false)
	})
}

func TestDamagedRowDelaysOnlyItself(t *testing.T) {
	inSite(t, succeed, func(s *site) {
		s.add(s.alice, time.Minute, "bad", "own")
		s.add(s.bob, time.Minute, "other")
		s.must(s.db.Write(s.t.Context(), func(tx store.Tx) error {
			return tx.Exec(s.t.Context(), `UPDATE events_schedule SET body = '{"Due": 7}' WHERE id = 'bad'`)
		}))
		s.expect(time.Minute, "other own")
		s.expectDoctor(`"jobs" on bad`, true)
	})
}

func TestUnusableStoreEndsATurn(t *testing.T) {
	inSite(t, func(_ context.Context, j *job) error {
		if j.ID == "a-throttled" {
			return cloud.Faultf(cloud.TooManyCalls, "Slow down.")
		}
		return nil
	}, func(s *site) {
		s.add(s.alice, time.Second, "a-throttled", "b-behind")
		s.add(s.bob, time.Second, "c-other")
		s.expect(time.Second, "a-throttled c-other")
		s.expectDoctor("jobs", false)
	})
}

func TestSlowAccountDelaysNoOther(t *testing.T) {
	inSite(t, func(ctx context.Context, j *job) error {
		if strings.HasPrefix(j.ID, "slow") {
			clock.Sleep(ctx, clock.System, time.Minute)
		}
		return nil
	}, func(s *site) {
		s.add(s.alice, 0, "slow1", "slow2")
		s.expect(time.Second, "slow1")
		s.add(s.bob, 0, "other")
		s.expect(time.Second, "other")
		s.expect(time.Minute, "slow2")
	})
}

func TestItemsWaitForASuspension(t *testing.T) {
	inSite(t, succeed, func(s *site) {
		order := func(o store.Suspension) {
			s.changeAccount(s.alice, func(tx store.Tx, a *cloud.Account) error { return tx.SetSuspension(s.t.Context(), a, o) })
		}
		order(store.Suspended)
		s.add(s.alice, 0, "suspended")
		s.add(s.bob, 0, "other")
		s.expect(time.Hour, "other")
		order(store.Resumed)
		s.expect(time.Minute, "suspended")
	})
}

func TestItemsWaitForAHold(t *testing.T) {
	inSite(t, succeed, func(s *site) {
		_, err := s.gate.SetHold(s.t.Context(), "maintenance")
		s.must(err)
		s.add(s.alice, 0, "held")
		s.add("", 0, "cloud")
		s.expect(time.Hour, "cloud")
		_, err = s.gate.SetHold(s.t.Context(), "")
		s.must(err)
		s.expect(time.Minute, "held")
	})
}

func TestWrongClockMakesNothingDue(t *testing.T) {
	const day = 24 * time.Hour
	inSite(t, succeed, func(s *site) {
		s.add(s.alice, 90*day, "wipe")
		s.expect(time.Minute, "")
		s.ahead.Store(int64(730 * day))
		s.expect(time.Hour, "")
		s.add(s.alice, time.Minute, "new")
		s.expect(time.Minute, "new")
		_, err := s.gate.Resume(s.t.Context(), false)
		s.must(err)
		s.expect(time.Minute, "wipe")
	})
}

func TestCorrectedClockIsNoticed(t *testing.T) {
	inSite(t, succeed, func(s *site) {
		s.add(s.alice, 30*time.Minute, "job")
		s.expect(time.Second, "")
		s.ahead.Store(int64(30 * time.Minute))
		s.expect(time.Minute, "job")
	})
}

func TestStepsAreBudgetedAndAutomatic(t *testing.T) {
	var db atomic.Pointer[store.DB]
	inSite(t, func(ctx context.Context, j *job) error {
		if got := budget.Account(ctx); got != j.Account {
			t.Errorf("the step is charged to %q, want %s", got, j.Account)
		}
		return db.Load().Read(ctx, func(rx store.Rx) error {
			unreachable := &cloud.Instance{AccountID: j.Account, State: cloud.Running, Impaired: true}
			if err := deletion.CheckInstance(ctx, rx, unreachable); !errors.Is(err, deletion.ErrInDoubt) {
				t.Errorf("the step may terminate an instance in doubt: %v", err)
			}
			return nil
		})
	}, func(s *site) {
		db.Store(s.db)
		s.add(s.alice, 0, "job")
		s.expect(0, "job")
	})
}

func TestStepsRowsAreCharged(t *testing.T) {
	inSite(t, func(_ context.Context, j *job) error {
		if j.ID == "hog" { // it grows forever
			j.Due, j.Text = time.Now().Add(time.Second), j.Text+strings.Repeat("x", 200<<10)
		}
		return nil
	}, func(s *site) {
		s.changeAccount(s.alice, func(tx store.Tx, a *cloud.Account) error {
			a.Limits = cloud.Limits{Set: map[string]int64{cloud.QuotaStoreMiB: 1}}
			return store.Accounts.Put(s.t.Context(), tx, *a)
		})
		s.add(s.alice, 0, "hog")
		time.Sleep(time.Minute)
		rows, written, err := s.db.Charged(s.t.Context(), s.alice)
		if s.must(err); rows < 1<<20 || rows > 3<<20 || written < rows {
			s.t.Errorf("the account has %d bytes of rows, and has written %d; want its limit and a reserve", rows, written)
		}
		s.expectDoctor("the account alice", true)

		s.add(s.alice, time.Hour, "hog")
		s.mu.Lock()
		s.attempts = nil
		s.mu.Unlock()
		s.add(s.bob, 0, "other")
		s.expect(0, "other")
	})
}

func TestControllerNeedsPolicies(t *testing.T) {
	t.Parallel()
	db, err := stores.Open(t, filepath.Join(t.TempDir(), "store"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	c := jobController(db, succeed)
	c.InDoubt = 0
	err = Run(t.Context(), Services(service.Deps{DB: db}, service.Service{Controllers: []service.Controller{c}})...)
	if err == nil || !strings.HasPrefix(err.Error(), "jobs: ") {
		t.Errorf("Run = %v, want an error that names the controller", err)
	}
}
