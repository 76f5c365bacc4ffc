// Package charge limits what each account stores in a database, writes to its log, and takes of its writer's time.
//
// The database's writer reports each write to a Ledger, which only adds numbers. It keeps an upper estimate of each
// account's rows: the last exact count, plus all that was written since. It asks for another count when the estimate
// reaches the limit, so most accounts are never counted. rules.go says which writes are refused past a limit.
package charge

import (
	"errors"
	"sync"
	"time"

	"eucad/store/base/clock"
	"eucad/store/base/trouble"
)

const (
	// RowOverhead is charged for each row and each statement, for headers and index entries.
	RowOverhead = 64

	// An account is counted again once it has written one part in countShare of its limit, or minCountStep.
	countShare   = 64
	minCountStep = 16 << 10

	maxAge    = time.Minute // of an account's terms, and of the count by which it is refused
	countRest = 4           // the time between an account's counts, as a multiple of what the last one took
	saveShare = 16          // see Ledger.End
)

// ErrRecount says that a write has not begun. Its caller must call Ledger.Recount, and submit it again.
var ErrRecount = errors.New("the account's rows must be counted first")

// A Ledger has the accounts of one database. Its methods may be called at once.
type Ledger struct {
	database string // in messages
	clock    clock.Clock

	mu       sync.Mutex
	accounts map[string]*account
	open     []*account // those with uncommitted bytes
}

type account struct {
	Terms
	version uint64    // of Terms
	loaded  time.Time // zero before the first load

	counted     int64 // bytes of its rows at the last count
	written     int64 // since then
	uncommitted int64
	ceiling     int64 // where its reserve of rows ends; 0 while it is within its limit
	refused     bool  // for its rows, since the count

	counting           chan struct{} // full during a count
	countedAt, restEnd time.Time

	log, writer bucket
	savedLog    float64

	problem   trouble.Trouble
	refusedAt time.Time
}

// New returns the Ledger of the named database, which reports refused accounts to troubles if that is not nil.
func New(database string, c clock.Clock, troubles *trouble.List) *Ledger {
	l := &Ledger{database: database, clock: c, accounts: map[string]*account{}}
	if troubles != nil {
		troubles.Watch(l.problems)
	}
	return l
}

func (l *Ledger) account(id string) *account {
	a := l.accounts[id]
	if a == nil {
		a = &account{counting: make(chan struct{}, 1)}
		l.accounts[id] = a
	}
	return a
}

// A Write is one transaction of an account.
type Write struct {
	Account string
	Class   Class
	Service string // whose error code a refusal has

	recounted bool
}

// Begin precedes a write in the writer. It calls load if the account's terms are not of this version; version 0 is
// never current. If measure is true, End needs a whole Effect.
func (l *Ledger) Begin(w *Write, version uint64, load func(first bool) (Terms, error)) (measure bool, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a, now := l.account(w.Account), l.clock.Now()
	if version == 0 || version != a.version || now.Sub(a.loaded) >= maxAge {
		first := a.loaded.IsZero()
		l.mu.Unlock()
		terms, err := load(first)
		l.mu.Lock()
		if err != nil {
			return false, err
		}
		a.setTerms(terms, version, now)
	}
	if err := l.checkTime(w, a); err != nil {
		return false, err
	}
	if a.nearsLimit(a.uncommitted) || !w.recounted && a.isOutdated(w.Class, now) {
		return false, ErrRecount
	}
	return a.counted >= a.Rows.Bytes/2 || a.logged(now) >= float64(a.Log.Bytes), nil
}

func (a *account) setTerms(t Terms, version uint64, now time.Time) {
	if a.loaded.IsZero() {
		a.written += t.RowsAtMost
		a.log = bucket{float64(t.Logged), now.Add(-t.LoggedAgo)}
	}
	if t.Rows != a.Rows || t.Log != a.Log {
		a.ceiling, a.refusedAt = 0, time.Time{}
	}
	a.Terms, a.version, a.loaded = t, version, now
}

// nearsLimit reports whether the estimate has passed the limit, and differs enough from the count to be worth another.
func (a *account) nearsLimit(more int64) bool {
	since := a.written + more
	return a.counted+since > a.Rows.Bytes && since >= max(a.Rows.Bytes/countShare, minCountStep)
}

// isOutdated reports whether a write could be refused by a count that is no longer true. Background work may serve
// other accounts too, so it has its account counted only after a refusal, and does not wait for the end of a rest.
func (a *account) isOutdated(class Class, now time.Time) bool {
	over, stale := a.counted >= a.Rows.Bytes, a.written > 0 || now.Sub(a.countedAt) >= maxAge
	switch {
	case class == CleanUp:
		return false
	case over && a.ceiling == 0:
		return true
	case class == Background:
		return stale && a.refused && !time.Now().Before(a.restEnd)
	}
	return stale && (over || a.refused)
}

// End refuses a write that has run, or charges it. If save is not 0, the caller stores it in the same transaction, as
// Terms.Logged of a later start. That happens after each sixteenth of the limit.
func (l *Ledger) End(w *Write, e Effect) (save int64, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	a, now := l.account(w.Account), l.clock.Now()
	logged := a.logged(now)
	if err := l.check(w, a, e, logged); err != nil {
		return 0, err
	}
	l.grow(a, e.Written)
	a.savedLog = min(a.savedLog, logged)
	a.log.level += float64(e.Written)
	if a.log.level-a.savedLog < float64(max(a.Log.Bytes/saveShare, minCountStep)) {
		return 0, nil
	}
	a.savedLog = a.log.level
	return int64(a.savedLog), nil
}

// Grow notes that somebody else has written to an account's rows.
func (l *Ledger) Grow(account string, bytes int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.grow(l.account(account), bytes)
}

func (l *Ledger) grow(a *account, bytes int64) {
	if a.uncommitted == 0 && bytes > 0 {
		l.open = append(l.open, a)
	}
	a.uncommitted += bytes
}

// Committed follows each transaction of the writer. Until then, a count does not see its rows.
func (l *Ledger) Committed() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, a := range l.open {
		a.written, a.uncommitted = a.written+a.uncommitted, 0
	}
	l.open = l.open[:0]
}

// Recount follows ErrRecount, outside the writer. It calls count, which returns the bytes of the account's rows, unless
// another write has just done so.
func (l *Ledger) Recount(w *Write, count func() (int64, error)) error {
	l.mu.Lock()
	a := l.account(w.Account)
	l.mu.Unlock()
	a.counting <- struct{}{}
	defer func() { <-a.counting }()
	w.recounted = true

	l.mu.Lock()
	seen, rest := a.written, time.Until(a.restEnd)
	due := a.nearsLimit(0) || a.isOutdated(w.Class, l.clock.Now())
	l.mu.Unlock()
	if !due {
		return nil
	}
	if w.Class == Call {
		time.Sleep(rest) // a few times as long as the count, which cannot be interrupted either
	}
	start := time.Now()
	bytes, err := count()
	if err != nil {
		return err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	a.counted, a.written, a.refused = bytes, a.written-seen, false
	a.countedAt, a.restEnd = l.clock.Now(), time.Now().Add(countRest*time.Since(start))
	a.setCeiling()
	return nil
}

// Logged returns the bytes that an account has used of its daily limit.
func (l *Ledger) Logged(account string, t Terms) int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	a, now := l.account(account), l.clock.Now()
	a.setTerms(t, 0, now)
	return int64(a.logged(now))
}

// logged is capped, so that an account recovers within days, also after its limit was lowered.
func (a *account) logged(now time.Time) float64 {
	a.log.level = min(a.log.level, float64(a.Log.Bytes+2*a.logReserve()))
	return a.log.drain(now, float64(a.Log.Bytes)/day.Seconds())
}

// A bucket is a leaky bucket.
type bucket struct {
	level float64
	at    time.Time
}

func (b *bucket) drain(now time.Time, perSecond float64) float64 {
	b.level, b.at = max(0, b.level-max(0, now.Sub(b.at).Seconds())*perSecond), now
	return b.level
}
