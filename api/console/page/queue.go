package page

import (
	"context"
	"slices"
	"sync"
	"time"
)

// A queue gives out one turn at a time. Accounts that are waiting get equal shares of the time, however many
// pages they have and however slow those are (start-time fair queueing).
type queue struct {
	mu      sync.Mutex
	shares  map[string]*share // by account
	current *share            // whose turn it is, or nil
	since   time.Time         // when that turn began
	floor   time.Duration     // what current had used by then; an account that was idle starts here
}

// A share is an account's part of a queue.
type share struct {
	used    time.Duration
	waiting []*waiter // the most outdated page first, so that one that gives up and asks again keeps its place
}

type waiter struct {
	rendered time.Time
	turn     chan struct{} // closed when it begins
}

// wait reports whether the turn of a page has begun before ctx ended. If so, the caller must call pass.
func (q *queue) wait(ctx context.Context, account string, rendered time.Time) bool {
	w := &waiter{rendered, make(chan struct{})}
	s := q.add(account, w)
	select {
	case <-w.turn:
		return true
	case <-ctx.Done():
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.Index(s.waiting, w)
	if i >= 0 {
		s.waiting = slices.Delete(s.waiting, i, i+1)
	}
	return i < 0
}

func (q *queue) add(account string, w *waiter) *share {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.shares == nil {
		q.shares = map[string]*share{}
	}
	s := q.shares[account]
	if s == nil {
		s = &share{used: q.floor}
		q.shares[account] = s
	}
	i := len(s.waiting)
	for i > 0 && s.waiting[i-1].rendered.After(w.rendered) {
		i--
	}
	s.waiting = slices.Insert(s.waiting, i, w)
	if q.current == nil {
		q.next()
	}
	return s
}

// pass ends the current turn.
func (q *queue) pass() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.current.used += time.Since(q.since)
	q.next()
}

// next gives the turn to the waiting account that has used least. The caller holds q.mu.
func (q *queue) next() {
	var least *share
	for _, s := range q.shares {
		if len(s.waiting) > 0 && (least == nil || s.used < least.used) {
			least = s
		}
	}
	if q.current = least; least == nil {
		q.shares, q.floor = nil, 0
		return
	}
	q.since, q.floor = time.Now(), least.used
	for account, s := range q.shares {
		if len(s.waiting) == 0 && s.used <= q.floor { // being idle earns no credit
			delete(q.shares, account)
		}
	}
	close(least.waiting[0].turn)
	least.waiting = slices.Delete(least.waiting, 0, 1)
}
