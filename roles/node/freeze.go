package node

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"eucad/hyper"
	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

const (
	// maxFreezes limits the guests that are frozen at once, and separately the repeated attempts to thaw. Guests
	// whose agents hang therefore cannot use up the driver's connections, and delay the thaw of others.
	maxFreezes = 4

	maxThawDelay = 10 * time.Second // between attempts

	errNoFreezer   hyper.Refusal = "the host's hypervisor does not support it"
	errHostFailed  hyper.Refusal = "the host was busy or failed"
	errThawedEarly hyper.Refusal = "the guest did not confirm that it stayed frozen"
)

// freezes are the guests whose file systems may be frozen. Each has a goroutine that ends only once the guest is
// thawed, and that depends on neither the front end, the plan nor the workers.
type freezes struct {
	start          chan *freeze
	turns, retries *semaphore.Weighted
	byGuest        sync.Map    // of *freeze
	accountTurns   sync.Map    // of *semaphore.Weighted
	abandoned      loop.Signal // the driver may have a frozen guest that byGuest lacks
}

func (f *freezes) init() {
	f.abandoned = make(loop.Signal, 1)
	f.start, f.turns, f.retries = make(chan *freeze), semaphore.NewWeighted(maxFreezes), semaphore.NewWeighted(maxFreezes)
}

// A freeze lasts from a request until its guest is thawed.
type freeze struct {
	plan.Freeze
	frozen, thawed chan error // each gets one result
	release, done  chan struct{}
}

func newFreeze(req plan.Freeze) *freeze {
	return &freeze{req, make(chan error, 1), make(chan error, 1), make(chan struct{}), make(chan struct{})}
}

// Freeze freezes a guest's file systems for at most plan.MaxFrozen, or thaws them.
func (a *Agent) Freeze(ctx context.Context, req plan.Freeze) plan.FreezeResult {
	if _, ok := a.opt.Driver.(hyper.Freezer); !ok {
		return plan.FreezeResult{Refusal: errNoFreezer}
	}
	err := a.within(ctx, plan.FreezeTime, func(ctx context.Context) error {
		if req.Thaw {
			return a.freezes.end(ctx, req)
		}
		return a.freezes.begin(ctx, newFreeze(req))
	})
	why, ok := errors.AsType[hyper.Refusal](err)
	if err != nil && !ok {
		a.log.Warn("cannot freeze a guest's file systems for a snapshot", "instance", req.Instance, "err", err)
		why = errHostFailed
	}
	return plan.FreezeResult{Refusal: why}
}

func (f *freezes) begin(ctx context.Context, next *freeze) error {
	select {
	case f.start <- next:
		return resultOf(ctx, next.frozen)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (f *freezes) end(ctx context.Context, req plan.Freeze) error {
	found, _ := f.byGuest.Load(req.Instance)
	if current, ok := found.(*freeze); ok && current.Token == req.Token {
		select {
		case current.release <- struct{}{}:
			return resultOf(ctx, current.thawed)
		case <-current.done:
		case <-ctx.Done():
		}
	}
	return errThawedEarly
}

func resultOf(ctx context.Context, result <-chan error) error {
	select {
	case err := <-result:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// claim waits until the guest has no other freeze.
func (f *freezes) claim(ctx context.Context, next *freeze) error {
	for {
		other, taken := f.byGuest.LoadOrStore(next.Instance, next)
		if !taken {
			return nil
		}
		select {
		case <-other.(*freeze).done:
		case <-ctx.Done():
			return hyper.ErrAgentFailed
		}
	}
}

// runFreezes thaws what an earlier process or a failed hibernation left frozen, and serves new requests.
func (a *Agent) runFreezes(ctx context.Context, d hyper.Freezer) {
	var wg sync.WaitGroup
	defer wg.Wait()
	adopt := func() {
		for _, id := range d.Frozen() {
			wg.Go(func() {
				if f := newFreeze(plan.Freeze{Instance: id}); a.freezes.claim(ctx, f) == nil {
					a.ensureThawed(ctx, d, f)
				}
			})
		}
	}
	adopt()
	for {
		select {
		case <-a.freezes.abandoned:
			adopt()
		case f := <-a.freezes.start:
			wg.Go(func() { a.runFreeze(ctx, d, f) })
		case <-ctx.Done():
			return
		}
	}
}

func (a *Agent) runFreeze(ctx context.Context, d hyper.Freezer, f *freeze) {
	limited, cancel := a.clock.WithTimeout(ctx, plan.FreezeTime)
	defer cancel()
	if err := a.freezes.claim(limited, f); err != nil {
		f.frozen <- err
		return
	}
	defer a.ensureThawed(ctx, d, f)
	share := a.freezeShare(f.Instance)
	err := share.Acquire(limited, 1)
	if err == nil {
		defer share.Release(1)
		err = a.freezes.turns.Acquire(limited, 1)
	}
	if err == nil {
		defer a.freezes.turns.Release(1)
		err = d.Freeze(limited, f.Instance)
	}
	if f.frozen <- err; err != nil {
		return
	}
	expiry := a.clock.NewTimer(plan.MaxFrozen)
	defer expiry.Stop()
	select {
	case <-f.release:
	case <-expiry.C():
	case <-ctx.Done():
	}
	if held, _ := d.Thaw(ctx, f.Instance); !held { // ensureThawed reports an error that lasts
		err = errThawedEarly
	}
	f.thawed <- err
}

// freezeShare limits the account of an instance to half of the turns, so that its hanging agents leave some to others.
func (a *Agent) freezeShare(id string) *semaphore.Weighted {
	a.mu.Lock()
	defer a.mu.Unlock()
	var account string
	if m := a.machines[id]; m != nil && m.want.Metadata != nil {
		account = m.want.Metadata.AccountID
	}
	share, _ := a.freezes.accountTurns.LoadOrStore(account, semaphore.NewWeighted(maxFreezes/2))
	return share.(*semaphore.Weighted)
}

// ensureThawed ends a freeze, however long the guest's agent takes to answer.
func (a *Agent) ensureThawed(ctx context.Context, d hyper.Freezer, f *freeze) {
	defer close(f.done)
	defer a.freezes.byGuest.Delete(f.Instance)
	var delay time.Duration
	for a.freezes.retries.Acquire(ctx, 1) == nil {
		delay = backoff.Next(delay, time.Second, maxThawDelay)
		_, err := d.Thaw(ctx, f.Instance)
		a.freezes.retries.Release(1)
		if err == nil || !clock.Sleep(ctx, a.clock, delay) {
			return
		}
		if delay == time.Second {
			a.log.Warn("a guest may still be frozen; retrying until its agent answers or the instance stops",
				"instance", f.Instance, "err", cloud.Clip(err.Error())) // the guest chooses part of the text
		}
	}
}
