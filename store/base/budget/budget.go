// Package budget shares a front end's memory and CPU time among accounts.
//
// Each API call and each step of background work is a Work, which travels in its context. It declares its costs before
// it causes them: Hold for a request's body, Reserve for working memory, and Spend for CPU time. Small costs are free,
// so ordinary calls never wait. Costly work takes turns on half of the processors (schedule.go). Run finds the actions
// that are costly without saying so (measure.go). A large answer outlives its Work, as a Response (response.go).
//
// Declared costs are counted, not timed, and work waits only for other work. So no result in virtual time depends on
// the machine's speed.
//
// Waits cannot deadlock. A nested call is part of its caller's Work, waiting work has no turn, and the oldest holder of
// memory may always have more. Do not call Reserve or Spend in a transaction or under a lock.
package budget

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// The garbage collector doubles these sizes, and the result must fit into 1 GiB.
const (
	accountMemory, totalMemory = 64 << 20, 192 << 20
	accountBodies, totalBodies = 64 << 20, 128 << 20

	freeBody   = 16 << 10 // a connection costs more
	freeMemory = inputCopies * freeBody

	// What a byte costs to decode, validate and store.
	inputCopies = 8
	inputTime   = 30 * time.Nanosecond

	quantum    = 2 * time.Millisecond // of CPU time: what is free, and what a turn lasts
	largeWrite = 3 * quantum          // of CPU time before it
	maxWaiting = 512                  // requests of an account
	maxWait    = 40 * time.Second     // in all; AWS's clients wait for a minute
	maxDelay   = 250 * time.Millisecond
)

// ErrExceeded refuses a request. Each API turns it into its throttling error.
var ErrExceeded = errors.New("the account is over its budget of memory and CPU time")

// A Kind says what a Work does while its account is over budget.
type Kind int

// The kinds.
const (
	Request    Kind = iota // waits, and gets ErrExceeded after maxWait
	Background             // waits, and overdraws after maxWait
	SharedLoop             // serves other accounts too, so it overdraws memory at once, and turns after maxDelay
)

// A Budget is that of all accounts. A nil one admits everything.
type Budget struct {
	waited func(account string, d time.Duration)
	slots  int // turns at once
	costs  costs

	responses atomic.Int64 // bytes of all unsent ones; changes under the lock

	mu sync.Mutex
	usage
	accounts map[string]*account // those with costly work
	waiters  []*waiter           // in the order of arrival
	served   uint64              // turns so far

	recipients map[string]*recipient
	expected   map[accountKey]int64
	slow       map[string]period // by account: when its slow clients have held up a call
}

// New returns a Budget that reports each wait.
func New(waited func(account string, d time.Duration)) *Budget {
	return &Budget{waited: waited, slots: max(1, runtime.GOMAXPROCS(0)/2), accounts: map[string]*account{},
		recipients: map[string]*recipient{}, expected: map[accountKey]int64{}, slow: map[string]period{}}
}

// A Work is a call or a step of background work, or a part of one. Several goroutines may share it.
type Work struct {
	*job
	outermost      bool
	memory, bodies int64 // its part of the job's
}

// A job is what a Work shares with those nested in it.
type job struct {
	budget *Budget
	name   string // of the account
	kind   Kind

	spent                    atomic.Int64 // nanoseconds
	costly, ended, abandoned atomic.Bool

	// The Budget's lock guards these.
	account        *account // nil until it is costly
	reserved, held int64
	turn           *turn
	waited         time.Duration
}

type workKey struct{}

func from(ctx context.Context) *Work {
	if w, ok := ctx.Value(workKey{}).(*Work); ok && !w.ended.Load() {
		return w
	}
	return nil
}

// Begin starts a Work of an account, which the caller must End. Within another Work, it is Nest.
func (b *Budget) Begin(ctx context.Context, account string, kind Kind) (context.Context, *Work) {
	if b == nil || from(ctx) != nil {
		return Nest(ctx)
	}
	w := &Work{job: &job{budget: b, name: account, kind: kind}, outermost: true}
	return context.WithValue(ctx, workKey{}, w), w
}

// Nest starts a part of the current Work, whose memory is released by its own End.
func Nest(ctx context.Context) (context.Context, *Work) {
	outer := from(ctx)
	if outer == nil {
		return ctx, nil
	}
	w := &Work{job: outer.job}
	return context.WithValue(ctx, workKey{}, w), w
}

// End releases what w has. It may be called again.
func (w *Work) End() {
	if w == nil {
		return
	}
	if w.outermost {
		w.ended.Store(true)
	}
	w.update(func() {
		if w.outermost {
			w.leave()
		} else {
			w.add(-w.memory, -w.bodies)
		}
	})
}

// Abandon makes Reserve and Spend return context.Canceled from now on, because nobody waits for the result.
func (w *Work) Abandon() {
	if w != nil {
		w.abandoned.Store(true)
		w.update(func() {})
	}
}

// Account returns the account of the current Work, or "".
func Account(ctx context.Context) string {
	if w := from(ctx); w != nil {
		return w.name
	}
	return ""
}

// Spent returns the CPU time that the current Work has declared.
func Spent(ctx context.Context) time.Duration {
	if w := from(ctx); w != nil {
		return time.Duration(w.spent.Load())
	}
	return 0
}

// Hold counts a request's body until the current Work ends. It refuses at once, because waiting would not free it.
func Hold(ctx context.Context, bytes int64) error {
	w := from(ctx)
	if w == nil || bytes <= freeBody || w.kind != Request {
		return nil
	}
	b := w.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	// An account leaves as much as it takes, so that a few cannot keep the others out.
	// A single body may be larger, because the code of a function is.
	if has := w.join().bodies; has > 0 && has+bytes > accountBodies || has+bytes > totalBodies-b.bodies {
		return ErrExceeded
	}
	w.add(0, bytes)
	return nil
}

// ReleaseBody undoes Hold, for a handler that limits the bodies of its long calls itself.
func ReleaseBody(ctx context.Context) {
	if w := from(ctx); w != nil {
		w.update(func() { w.add(0, -w.bodies) })
	}
}

// Reserve waits until the current Work may use more memory, which it then has until it ends.
func Reserve(ctx context.Context, bytes int64) error {
	if w := from(ctx); w != nil && bytes > freeMemory {
		return w.wait(ctx, bytes)
	}
	return nil
}

// Spend waits until the current Work may compute for about d. Call it before each piece of a long computation.
func Spend(ctx context.Context, d time.Duration) error {
	w := from(ctx)
	if w == nil {
		return ctx.Err()
	}
	if sum := time.Duration(w.spent.Add(int64(d))); sum/quantum == (sum-d)/quantum {
		return nil
	}
	return TakeTurn(ctx)
}

// TakeTurn waits for a turn of the current Work. It is Spend for a cost that is known only afterwards.
func TakeTurn(ctx context.Context) error {
	w := from(ctx)
	if w == nil {
		return ctx.Err()
	}
	runtime.Gosched() // ordinary calls would otherwise wait for Go's preemption
	return w.wait(ctx, 0)
}

// Admit is Reserve and Spend for decoding and storing an input of that size.
func Admit(ctx context.Context, size int) error {
	if size <= freeBody {
		return nil
	}
	if err := Reserve(ctx, inputCopies*int64(size)); err != nil {
		return err
	}
	return Spend(ctx, time.Duration(size)*inputTime)
}

// Yield ends the turn of the current Work, before it waits for something else.
func Yield(ctx context.Context) {
	if w := from(ctx); w != nil {
		w.update(w.endTurn)
	}
}

// Writing is for a Work that waits for a database's writer, and calls Yield afterwards. Other accounts may compute
// meanwhile. Its own may not if the write is large, or it would keep a second processor busy.
func Writing(ctx context.Context) {
	if w := from(ctx); w != nil {
		w.update(func() {
			if w.turn != nil && time.Duration(w.spent.Load()) >= largeWrite {
				w.budget.lapse(w.turn)
			} else {
				w.endTurn()
			}
		})
	}
}

// Idle is Yield before a wait that a tenant can prolong, such as a long poll. It also releases the reserved memory.
func Idle(ctx context.Context) {
	if w := from(ctx); w != nil {
		w.update(func() {
			w.endTurn()
			w.add(-w.memory, 0)
		})
	}
}
