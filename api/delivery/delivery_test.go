package delivery

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	pending "eucad/store/module/delivery"
	"eucad/store/module/outbox"
	"eucad/store/storetest"
	"eucad/store/traffic"
	"eucad/store/traffic/traffictest"
)

const queueARN = "arn:aws:sqs:test-1:a:q"

// A rig is a Queue on real databases, whose targets answer as the test says.
type rig struct {
	*Queue
	t      *testing.T
	db     *store.DB
	open   func() *traffic.DB
	stop   func()
	answer Sender

	mu   sync.Mutex
	sent []string
}

func inRig(t *testing.T, test func(*rig)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		db, err := storetest.Open(t, filepath.Join(t.TempDir(), "store.db"))
		r := &rig{t: t, db: db, open: traffictest.Opener(t, clock.System, pending.Module), stop: func() {},
			answer: func(context.Context, *Delivery) error { return nil }}
		r.must(err)
		defer db.Close()
		r.setAccount("a", false)
		r.setAccount("b", false)
		r.restart()
		defer func() { r.stop() }()
		test(r)
	})
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) write(f func(context.Context, store.Tx) error) {
	r.must(r.db.Write(r.t.Context(), func(tx store.Tx) error { return f(r.t.Context(), tx) }))
}

func (r *rig) setAccount(id string, suspended bool) {
	r.write(func(ctx context.Context, tx store.Tx) error {
		return store.Accounts.Put(ctx, tx, cloud.Account{ID: id, Name: id, Suspended: suspended})
	})
}

func (r *rig) restart() {
	r.stop()
	r.Queue = New(service.Deps{DB: r.db}, r.open())
	r.Register("sqs", func(ctx context.Context, d *Delivery) error {
		err := r.answer(ctx, d)
		r.mu.Lock()
		defer r.mu.Unlock()
		if err == nil {
			r.sent = append(r.sent, d.Body+d.Attributes["EXHAUSTED_RETRY_CONDITION"].Value)
		}
		return err
	})
	ctx, cancel := context.WithCancel(r.t.Context())
	var loop sync.WaitGroup
	loop.Go(func() {
		for ctx.Err() == nil && r.dispatch(ctx) == nil {
			select {
			case <-r.lanes.wake:
			case <-ctx.Done():
			}
		}
	})
	r.stop = func() { cancel(); loop.Wait() }
}

func (r *rig) add(all ...Delivery) {
	for i := range all {
		all[i].Kind = "sqs"
	}
	r.must(r.messages.Write(r.t.Context(), func(tx traffic.Tx) error { return r.Enqueue(tx, all...) }))
}

// expect checks what arrives within a time.
func (r *rig) expect(within time.Duration, want ...string) {
	r.t.Helper()
	time.Sleep(within)
	synctest.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	if !slices.Equal(r.sent, want) {
		r.t.Fatalf("sent %q, want %q", r.sent, want)
	}
	r.sent = nil
}

var errDown = errors.New("down")

func TestOrderSurvivesRetriesAndRestarts(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answer = func(_ context.Context, d *Delivery) error {
			if d.Body == "1" && d.Attempts < 2 {
				return RetryAfter(time.Minute, errDown)
			}
			return nil
		}
		r.add(Delivery{Account: "a", Order: "g", Body: "1"}, Delivery{Account: "a", Order: "g", Body: "2"},
			Delivery{Account: "a", Order: "h", Body: "other group"})
		r.expect(time.Minute, "other group")
		r.restart()
		r.add(Delivery{Account: "a", Order: "g", Body: "3"})
		r.expect(time.Second)
		r.expect(time.Minute, "1", "2", "3")

		r.add(Delivery{Account: "a", Body: "1"})
		r.expect(time.Second)
		r.add(Delivery{Account: "a", Body: "unordered"})
		r.expect(time.Hour, "unordered", "1")
	})
}

func TestGivingUp(t *testing.T) {
	for _, tt := range []struct {
		name     string
		d        Delivery
		err      error
		attempts int
		dead     []string
	}{
		{"retries", Delivery{Retries: new(int64(3))}, errDown, 4, []string{"MaximumRetryAttempts"}},
		{"throttled", Delivery{Retries: new(int64(1))}, cloud.Faultf(cloud.TooManyCalls, ""), 2,
			[]string{"MaximumRetryAttempts"}},
		{"age", Delivery{MaxAge: time.Minute}, RetryAfter(25*time.Second, errDown), 3,
			[]string{"MaximumEventAgeInSeconds"}},
		{"denied", Delivery{}, cloud.Faultf(cloud.AccessDenied, ""), 1, []string{""}},
		{"obsolete", Delivery{}, ErrObsolete, 1, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inRig(t, func(r *rig) {
				attempts, reported := 0, 0
				r.answer = func(_ context.Context, d *Delivery) error {
					if d.Target == queueARN {
						return nil
					}
					attempts++
					return tt.err
				}
				r.Observe("*", func(context.Context, *Delivery, Result) { reported++ })
				tt.d.Account, tt.d.DeadLetter, tt.d.Explain = "a", queueARN, true
				r.add(tt.d)
				r.expect(time.Hour, tt.dead...)
				if attempts != tt.attempts || reported != len(tt.dead) || len(r.lanes.all) > 0 {
					r.t.Errorf("%d attempts, %d results and %d lanes are left", attempts, reported, len(r.lanes.all))
				}
			})
		})
	}
}

func TestHangingTargetsDelayNoOthers(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answer = func(ctx context.Context, d *Delivery) error {
			if d.Body == "" {
				<-ctx.Done()
			}
			return ctx.Err()
		}
		r.add(slices.Repeat([]Delivery{{Account: "a", Target: "dead"}}, 200)...)
		r.add(Delivery{Account: "a", Target: "alive", Body: "another endpoint"})
		r.expect(0, "another endpoint")
		for i := range 100 {
			r.add(Delivery{Account: "a", Target: fmt.Sprint("dead", i)})
		}
		r.add(Delivery{Account: "a", Target: queueARN, Body: "a queue"})
		r.expect(0, "a queue")
		r.add(Delivery{Account: "b", Target: "dead", Body: "another account"})
		r.expect(0, "another account")
	})
}

func TestCompletedDeliveryIsNotRepeated(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answer = func(ctx context.Context, _ *Delivery) error {
			err := r.messages.Write(ctx, func(tx traffic.Tx) error { return Complete(ctx, tx) })
			<-ctx.Done() // the process ends before the queue learns of the result
			return err
		}
		r.add(Delivery{Account: "a", Body: "once"})
		for range 2 {
			synctest.Wait()
			r.restart()
		}
		r.expect(time.Minute, "once")
	})
}

func TestDeliveriesWait(t *testing.T) {
	inRig(t, func(r *rig) {
		r.setAccount("a", true)
		r.write(func(ctx context.Context, tx store.Tx) error {
			_, err := deletion.AfterRestore(ctx, tx, true)
			return err
		})
		r.add(Delivery{Account: "a", Target: queueARN, Body: "internal"}, Delivery{Account: "a", Body: "external"})
		r.expect(time.Hour)
		r.setAccount("a", false)
		r.expect(time.Hour, "internal")
		r.write(deletion.EndRehearsal)
		r.expect(time.Hour, "external")

		r.add(slices.Repeat([]Delivery{{Account: "a", Rate: 1, Body: "x"}}, 3)...)
		r.expect(time.Second, "x", "x")
		r.expect(time.Second, "x")
	})
}

func TestDeletedAccountLeavesNothing(t *testing.T) {
	inRig(t, func(r *rig) {
		r.add(Delivery{Account: "gone", Body: "late"})
		r.expect(0)
		r.must(r.messages.Read(r.t.Context(), func(rx traffic.Rx) error {
			left, err := pending.Lanes(rx)
			if len(left) > 0 {
				r.t.Errorf("lanes %v are left", left)
			}
			return err
		}))
	})
}

// A dyingSource stands for a process that ends between the commits of the two databases.
type dyingSource struct{ outbox.Source }

func (dyingSource) DeleteFromOutbox(context.Context, []string) error { return errDown }

func (r *rig) emit(account, bodies string) {
	r.write(func(ctx context.Context, tx store.Tx) (err error) {
		for body := range strings.FieldsSeq(bodies) {
			m := outbox.Message{Account: account, SourceARN: "source", Target: queueARN, Body: body}
			err = errors.Join(err, outbox.Send(ctx, tx, m))
		}
		return err
	})
}

func (r *rig) mover() *mover { return &mover{Queue: r.Queue, source: outbox.In(r.db), keep: 2} }

func TestOutboxMovesEachEntryOnce(t *testing.T) {
	inRig(t, func(r *rig) {
		r.must(r.mover().pass(r.t.Context()))
		if r.expect(0); r.messages.Exists() {
			r.t.Error("an idle queue has created its database")
		}
		r.emit("a", "1 2")
		m := r.mover()
		m.source, m.settled = dyingSource{m.source}, true
		if err := m.pass(r.t.Context()); !errors.Is(err, errDown) {
			r.t.Fatalf("pass = %v", err)
		}
		r.expect(0, "1", "2")
		r.restart()
		r.emit("a", "3")
		r.must(r.mover().pass(r.t.Context()))
		r.expect(0, "3")
	})
}

func TestOutboxIsBounded(t *testing.T) {
	inRig(t, func(r *rig) {
		r.setAccount("b", true)
		r.emit("b", "old")
		r.emit("a", "1 2 3 4")
		resume, m := r.messages.Pause(), r.mover()
		if m.pass(r.t.Context()) == nil {
			r.t.Fatal("the pass succeeded without the messages database")
		}
		resume()
		r.must(m.pass(r.t.Context()))
		r.expect(0, "3", "4")
		r.setAccount("b", false)
		r.expect(time.Hour, "old")
	})
}
