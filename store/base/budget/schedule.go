package budget

import (
	"context"
	"slices"
	"time"
)

// A usage is what one account, or all of them, have now.
type usage struct {
	memory, bodies int64
	turns          int
	holders        []*job // of memory, the oldest first
	blocked        bool   // during grantMemory: an earlier waiter does not fit
}

type account struct {
	usage
	jobs, waiting int
	served        uint64 // the number of its last turn
}

// A turn is the right to compute. After maxDelay it lapses, and then holds up only its own account.
type turn struct {
	timer  *time.Timer
	lapsed bool
}

// A waiter wants memory or, if bytes is 0, a turn.
type waiter struct {
	*Work
	bytes    int64
	response *Response // that the memory is for; nil for working memory
	ready    chan struct{}
	done     bool
}

// update makes a change that may let waiters continue.
func (j *job) update(change func()) {
	if !j.costly.Load() {
		return
	}
	j.budget.mu.Lock()
	defer j.budget.mu.Unlock()
	if j.account != nil {
		change()
		j.budget.dispatch()
	}
}

func (j *job) join() *account {
	if all := j.budget.accounts; j.account == nil {
		if all[j.name] == nil {
			all[j.name] = new(account)
		}
		j.account = all[j.name]
		j.account.jobs++
		j.costly.Store(true)
	}
	return j.account
}

func (w *Work) leave() {
	w.endTurn()
	w.add(-w.reserved, -w.held)
	if w.account.jobs--; w.account.jobs == 0 {
		delete(w.budget.accounts, w.name)
	}
	w.account = nil
}

func (w *Work) add(memory, bodies int64) {
	for _, u := range []*usage{&w.account.usage, &w.budget.usage} {
		u.memory, u.bodies = u.memory+memory, u.bodies+bodies
		if memory > 0 && w.reserved == 0 {
			u.holders = append(u.holders, w.job)
		} else if memory < 0 && w.reserved+memory == 0 {
			u.holders = slices.DeleteFunc(u.holders, func(j *job) bool { return j == w.job })
		}
	}
	w.memory, w.bodies = w.memory+memory, w.bodies+bodies
	w.reserved, w.held = w.reserved+memory, w.held+bodies
}

func (j *job) beginTurn() {
	b, t := j.budget, new(turn)
	j.endTurn() // another of its goroutines may have one
	b.served++
	b.turns++
	j.account.turns++
	j.turn, j.account.served = t, b.served
	t.timer = time.AfterFunc(maxDelay, func() { j.update(func() { b.lapse(t) }) })
}

func (b *Budget) lapse(t *turn) {
	if !t.lapsed {
		t.lapsed = true
		b.turns--
	}
}

func (j *job) endTurn() {
	if j.turn != nil {
		j.turn.timer.Stop()
		j.budget.lapse(j.turn)
		j.account.turns--
		j.turn = nil
	}
}

func (w *Work) wait(ctx context.Context, bytes int64) error {
	return w.await(ctx, &waiter{Work: w, bytes: bytes})
}

func (w *Work) await(ctx context.Context, q *waiter) error {
	b := w.budget
	q.ready = make(chan struct{})
	b.mu.Lock()
	defer b.mu.Unlock()
	if w.ended.Load() {
		return ctx.Err()
	}
	if w.join().waiting >= maxWaiting && w.kind == Request && w.turn == nil && w.reserved == 0 {
		return ErrExceeded
	}
	w.endTurn()
	b.waiters = append(b.waiters, q)
	if b.dispatch(); !q.done {
		q.sleep(ctx)
	}
	err := ctx.Err()
	if w.abandoned.Load() {
		err = context.Canceled
	}
	switch {
	case q.done:
		return err
	case err != nil:
	case w.kind == Request:
		err = ErrExceeded
	default:
		q.grant()
	}
	q.done = true
	b.dispatch()
	return err
}

// sleep releases the Budget's lock until q is done, or has waited as long as its kind does.
func (q *waiter) sleep(ctx context.Context) {
	b, a, start, limit := q.budget, q.account, time.Now(), maxWait
	if q.kind == SharedLoop {
		limit = maxDelay
	}
	timeout := time.NewTimer(limit - q.waited)
	defer timeout.Stop()
	a.waiting++
	b.mu.Unlock()
	select {
	case <-q.ready:
	case <-timeout.C:
	case <-ctx.Done():
	}
	took := time.Since(start)
	b.waited(q.name, took)
	b.mu.Lock()
	a.waiting--
	q.waited += took
}

func (q *waiter) grant() {
	switch {
	case q.response != nil:
		q.response.resize(q.bytes)
	case q.bytes > 0:
		q.add(q.bytes, 0)
	default:
		q.beginTurn()
	}
	q.wake()
}

func (q *waiter) wake() {
	q.done = true
	close(q.ready)
}

// dispatch wakes the waiters that can continue.
func (b *Budget) dispatch() {
	for _, q := range b.waiters {
		if !q.done && (q.abandoned.Load() || q.ended.Load()) {
			q.wake()
		}
	}
	b.grantMemory()
	b.grantResponses()
	b.grantTurns()
	b.waiters = slices.DeleteFunc(b.waiters, func(q *waiter) bool { return q.done })
}

func (b *Budget) grantMemory() {
	b.blocked = false
	for _, a := range b.accounts {
		a.blocked = false
	}
	for _, q := range b.waiters {
		switch {
		case q.done || q.bytes == 0 || q.response != nil:
		case q.kind == SharedLoop:
			q.grant()
		case !q.account.admits(q, accountMemory):
			q.account.blocked = true
		case !b.admits(q, totalMemory):
			b.blocked = true
		default:
			q.grant()
		}
	}
}

// admits lets one job exceed the limit, so that work of any size can finish. No other passes an earlier waiter, which
// could otherwise starve.
func (u *usage) admits(q *waiter, limit int64) bool {
	return len(u.holders) == 0 || u.holders[0] == q.job || !u.blocked && u.memory+q.bytes <= limit
}

// precedes prefers the account whose last turn was longest ago, and within an account the shared loops.
func (q *waiter) precedes(earlier *waiter) bool {
	if q.account == earlier.account {
		return q.kind == SharedLoop && earlier.kind != SharedLoop
	}
	return q.account.served < earlier.account.served
}

// grantTurns gives one account at most half of the slots.
func (b *Budget) grantTurns() {
	for b.turns < b.slots {
		var next *waiter
		for _, q := range b.waiters {
			if !q.done && q.bytes == 0 && (q.turn != nil || q.account.turns < max(1, b.slots/2)) &&
				(next == nil || q.precedes(next)) {
				next = q
			}
		}
		if next == nil {
			return
		}
		next.grant()
	}
}
