package budget

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

type rig struct {
	*testing.T
	*Budget
	running sync.WaitGroup
}

// inRig runs a test in virtual time, and checks that its work has released everything.
func inRig(t *testing.T, test func(*rig)) {
	synctest.Test(t, func(t *testing.T) {
		r := &rig{T: t, Budget: New(func(string, time.Duration) {})}
		r.slots = 1
		test(r)
		r.running.Wait()
		if r.memory != 0 || r.bodies != 0 || r.turns != 0 || len(r.holders)+len(r.accounts)+len(r.waiters) != 0 {
			t.Errorf("%+v is left, with %d accounts and %d waiters", r.usage, len(r.accounts), len(r.waiters))
		}
		if r.responses.Load() != 0 || len(r.recipients) != 0 {
			t.Errorf("%d bytes of responses are left, for %d accounts", r.responses.Load(), len(r.recipients))
		}
	})
}

// start runs a Work until it blocks.
func (r *rig) start(account string, kind Kind, want error, do func(context.Context) error) *Work {
	ctx, w := r.Begin(r.Context(), account, kind)
	r.running.Go(func() {
		defer w.End()
		if err := do(ctx); !errors.Is(err, want) {
			r.Errorf("work of %s: %v, want %v", account, err, want)
		}
	})
	synctest.Wait()
	return w
}

func takeAll(ctx context.Context) error {
	return errors.Join(Reserve(ctx, accountMemory), Spend(ctx, quantum))
}

func forAnHour(do func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		defer time.Sleep(time.Hour)
		return do(ctx)
	}
}

func TestAccountsTakeTurns(t *testing.T) {
	inRig(t, func(r *rig) {
		order := ""
		for account := range strings.SplitSeq("aaaaabbc", "") {
			r.start(account, Request, nil, func(ctx context.Context) error {
				err := Spend(ctx, quantum)
				order += account
				time.Sleep(quantum)
				return err
			})
		}
		if r.running.Wait(); order != "abcabaaa" {
			r.Errorf("the order is %s", order)
		}
	})
}

func TestOverBudget(t *testing.T) {
	inRig(t, func(r *rig) {
		r.start("a", Request, nil, forAnHour(takeAll))
		r.start("a", Request, nil, func(ctx context.Context) error { return Admit(ctx, 1000) })
		r.start("b", Request, nil, takeAll)
		r.start("a", Background, nil, takeAll)
		r.start("a", SharedLoop, nil, takeAll)
		r.start("a", Request, context.Canceled, takeAll).Abandon()
		for range maxWaiting + 10 {
			r.start("a", Request, ErrExceeded, takeAll)
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if n := r.accounts["a"].waiting; n != maxWaiting {
			r.Errorf("%d requests wait", n)
		}
	})
}

func TestBodiesLeaveSpaceForOthers(t *testing.T) {
	inRig(t, func(r *rig) {
		for n, want := range []int{64, 32, 16} {
			ctx, w := r.Begin(r.Context(), fmt.Sprint(n), Request)
			defer w.End()
			got := 0
			for got < 1000 && Hold(ctx, 1<<20) == nil {
				got++
			}
			if got != want {
				r.Errorf("account %d holds %d MiB, want %d", n, got, want)
			}
		}
	})
}

func TestLongPollHoldsNothing(t *testing.T) {
	inRig(t, func(r *rig) {
		r.start("a", Request, nil, forAnHour(func(ctx context.Context) error {
			defer Idle(ctx)
			return takeAll(ctx)
		}))
		r.start("a", Request, nil, takeAll)
	})
}

// A deadlock would end in ErrExceeded.
func TestNestedWorkFinishesInBoundedMemory(t *testing.T) {
	const depth, step = 4, 40 << 20
	inRig(t, func(r *rig) {
		var nest func(context.Context, *rand.Rand, int) error
		nest = func(ctx context.Context, random *rand.Rand, level int) error {
			ctx, w := r.Begin(ctx, "ignored", Request)
			defer w.End()
			err := errors.Join(Reserve(ctx, random.Int64N(step)), Spend(ctx, quantum))
			r.mu.Lock()
			if r.memory > totalMemory+depth*step || w.account.memory > accountMemory+depth*step || r.turns > r.slots {
				r.Errorf("%d MiB and %d turns are in use", r.memory>>20, r.turns)
			}
			r.mu.Unlock()
			time.Sleep(time.Millisecond)
			for n := random.IntN(3); n > 0 && level < depth; n-- {
				err = errors.Join(err, nest(ctx, random, level+1))
			}
			return err
		}
		for seed := range uint64(300) {
			r.start(fmt.Sprint(seed%9), Request, nil,
				func(ctx context.Context) error { return nest(ctx, rand.New(rand.NewPCG(seed, 0)), 1) })
		}
	})
}

func TestUndeclaredCostIsMeasured(t *testing.T) {
	compute := func() error {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		for start := threadTime(); threadTime()-start < 2*slowCall; {
		}
		return nil
	}
	takesTurns := func(handler func() error) bool {
		b := New(func(string, time.Duration) {})
		for range 4 {
			ctx, w := b.Begin(context.Background(), "a", Request)
			Run(ctx, "New", handler)
			w.End()
		}
		return b.served > 0
	}
	if !takesTurns(compute) {
		t.Error("an action that computes takes no turns")
	}
	if takesTurns(func() error { time.Sleep(slowCall); return nil }) {
		t.Error("an action that only waits takes turns")
	}
	synctest.Test(t, func(t *testing.T) {
		if takesTurns(compute) {
			t.Error("the machine's speed counts in virtual time")
		}
	})
}
