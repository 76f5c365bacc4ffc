package store

import (
	"cmp"
	"sync"
	"time"

	"eucad/store/base/budget"
	"eucad/store/cloud"
)

// Whatever one account does, the writes of the others go on as in an idle cloud:
//
//   - accounts take turns, so that one waits for a write of each of the others
//     and not for all of them;
//   - a commit that several accounts share comes soon;
//   - who held the writer for long rests for a multiple of that, while others
//     write too.
const (
	queueMax   = 1024                   // writes that wait; accounts that have some there share it
	batchTime  = 2 * time.Millisecond   // that a batch which is shared takes on writes
	roundTime  = 10 * time.Millisecond  // replaces batchTime until an account has its second write in the batch
	shortWrite = 500 * time.Microsecond // no rest is due for it
	restFactor = 2                      // of what a write took longer
	company    = 5 * time.Second        // for so long an account that wrote counts as one of the others
)

// A queue holds the writes that wait, in a line for each account; eucad's own are
// of the account "".
type queue struct {
	mu    sync.Mutex
	lines map[string]*line
	turns []*line // those in which somebody waits, the next one first

	shortWrite time.Duration // the engine's

	more chan struct{} // has something when a write came
}

// A line is the writes of an account, in the order in which they came.
type line struct {
	account string
	writes  []*write
	rest    time.Time // no write of it begins before, unless nobody else writes
	wrote   time.Time // last
}

func newQueue() *queue {
	return &queue{lines: map[string]*line{}, shortWrite: shortWrite, more: make(chan struct{}, 1)}
}

// add puts w at the end of its account's line, or says that too many wait there. An
// account has less room the more others have writes waiting, but always some: none
// keeps another out, nor do many together. eucad's own writes are never refused.
func (q *queue) add(w *write) error {
	caller := cloud.CallFrom(w.ctx).AccountID
	w.account = cmp.Or(caller, budget.Account(w.ctx)) // background work takes its account's turns
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.lines[w.account]
	if l == nil {
		l = &line{account: w.account}
		q.lines[w.account] = l
	}
	if most := max(queueMax/(len(q.turns)+1), 1); len(l.writes) >= most && caller != "" {
		return cloud.Faultf("RequestLimitExceeded", "Request limit exceeded. %d mutating requests of this account "+
			"are queued; wait for some to finish.", len(l.writes))
	}
	if l.writes = append(l.writes, w); len(l.writes) == 1 {
		q.turns = append(q.turns, l)
	}
	select {
	case q.more <- struct{}{}:
	default:
	}
	return nil
}

// next takes the write whose turn it is. When there is none, it returns for how
// long those that wait have to rest, 0 if nobody waits.
func (q *queue) next(now time.Time) (w *write, rest time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	for i, l := range q.turns {
		if wait := l.rest.Sub(now); wait > 0 && q.others(l, now) {
			if rest == 0 || wait < rest {
				rest = wait
			}
			continue
		}
		w = l.writes[0]
		l.writes[0] = nil
		q.turns = append(q.turns[:i], q.turns[i+1:]...)
		if l.writes = l.writes[1:]; len(l.writes) > 0 {
			q.turns = append(q.turns, l)
		} else {
			l.writes = nil
		}
		return w, 0
	}
	return nil, rest
}

// others reports whether another account than that of l writes, too.
func (q *queue) others(l *line, now time.Time) bool {
	for _, o := range q.lines {
		if o != l && o.account != "" && (len(o.writes) > 0 || now.Sub(o.wrote) < company) {
			return true
		}
	}
	return false
}

// hasCompany is others for an account.
func (q *queue) hasCompany(account string, now time.Time) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.others(q.lines[account], now)
}

// done notes that a write of an account took so long, until now. It forgets the
// lines of accounts that have not written for a while.
func (q *queue) done(account string, took time.Duration, now time.Time) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.lines) > queueMax {
		for name, l := range q.lines {
			if len(l.writes) == 0 && now.Sub(l.wrote) >= company {
				delete(q.lines, name)
			}
		}
	}
	l := q.lines[account]
	if l == nil {
		return
	}
	l.wrote = now
	if took > q.shortWrite && account != "" {
		l.rest = now.Add(restFactor * (took - q.shortWrite))
	}
}

// Waiting returns how many writes wait for their turn.
func (db *DB) Waiting() (n int) {
	db.queue.mu.Lock()
	defer db.queue.mu.Unlock()
	for _, l := range db.queue.lines {
		n += len(l.writes)
	}
	return n
}
