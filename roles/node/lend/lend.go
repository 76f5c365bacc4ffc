// Package lend decides whether a workstation lends its capacity now: by weekly windows, by its owner's activity, and
// by the owner's command. A batch node is lent while a job holds its Gate instead. Neither needs a front end.
// Package node makes the guests leave.
package lend

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"eucad/store/base/clock"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
)

// WarnTime is the time from the rebalance recommendation to the end of a window.
const WarnTime = 10 * time.Minute

const (
	senseEvery = 5 * time.Second // between checks for the owner's activity

	// maxFailures is how many checks in a row may fail before the owner is assumed to be active. One can fail
	// because a session ends while it is being read.
	maxFailures = 3
)

// The reasons why a workstation is not open.
const (
	Reclaimed     = "reclaimed by its owner"
	OutsideWindow = "outside its windows"
	OwnerActive   = "its owner is active"
	IdleUnknown   = "its owner's activity cannot be read"
	WindowEnding  = "its window ends soon"

	NoPlaceholder      = "no placeholder holds it"
	PlaceholderEnding  = "its placeholder ends soon"
	PlaceholderExpired = "its placeholder has reached its time limit"
)

// A Rule says when a node is lent. With the zero Rule it is no workstation.
type Rule struct {
	Windows *Windows      // nil: at any time
	Idle    time.Duration // for how long the owner must have been idle; 0: the owner may be active
	Load    float64       // the owner is active while the host's own programs use more CPUs than this; 0: no limit

	Batch  *Gate  // makes it a batch node, to which the above do not apply
	Rebind string // the program of its Rebinder
}

// IsSet reports whether the rule makes its node a workstation.
func (r Rule) IsSet() bool { return r.Windows != nil || r.Idle > 0 || r.Batch != nil }

// Options are what a Lender works with.
type Options struct {
	Rule
	Dir      string         // the host's state directory
	Clock    clock.Clock    // nil: clock.System
	Location *time.Location // of the windows; nil: the host's time zone

	// LastActive returns when the owner last used the host, or zero if there is no sign of that. nil: ask this host.
	LastActive func(ctx context.Context, now time.Time) (time.Time, error)

	// Inhibit keeps the host from suspending until ctx ends, and calls held once it does. nil: the host is simulated.
	Inhibit  func(ctx context.Context, held func()) error
	Troubles *trouble.List // gets the failures of Inhibit
}

// A Lender tracks the state of one workstation.
type Lender struct {
	opt     Options
	changed chan struct{}

	mu    sync.Mutex
	state cloud.Lending

	// Only Update uses these.
	saved, saveFailed bool
	empty             bool      // see SetEmpty
	sensed            time.Time // by Clock.Now
	active            time.Time // when the owner was last active
	failures          int
	change, changeFor time.Time // the cached Windows.NextChange, and the minute that it is for
}

// Open returns a Lender whose state is current, or nil if the rule is not set.
func Open(ctx context.Context, o Options) (*Lender, error) {
	if !o.IsSet() {
		return nil, removeState(o.Dir)
	}
	o.Clock, o.Location = clock.Or(o.Clock), cmp.Or(o.Location, time.Local)
	if o.LastActive == nil {
		o.LastActive = newActivity(o.Load).last
	}
	l := &Lender{opt: o, changed: make(chan struct{}, 1)}
	var err error
	if l.state, err = ReadState(o.Dir); err != nil && !errors.Is(err, ErrNoWorkstation) {
		slog.Warn("ignoring the workstation's saved state", "err", err)
	}
	if l.state.State == "" || l.state.State == cloud.LendingClosed { // an upgrade must not evict an open node's guests
		l.active = o.Clock.Wall()
	}
	l.Update(ctx)
	return l, nil
}

// State returns the state as of the last Update. That of a nil Lender is zero.
func (l *Lender) State() cloud.Lending {
	if l == nil {
		return cloud.Lending{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state
}

// Changed signals its one receiver that State has changed. That of a nil Lender never does.
func (l *Lender) Changed() <-chan struct{} {
	if l == nil {
		return nil
	}
	return l.changed
}

// Update recomputes the state and saves it. Only one goroutine may call it.
func (l *Lender) Update(ctx context.Context) {
	l.sense(ctx)
	now, was := l.opt.Clock.Wall(), l.State()
	next := l.decide(now)
	if next.State != cloud.LendingOpen {
		next.Since = earlier(was.Since, now)
	}
	if next.State == cloud.LendingClosed {
		next.Closed = earlier(was.Closed, now)
	}
	if next != was {
		slog.Info("workstation changed its state", "state", next.State, "reason", next.Reason)
		l.mu.Lock()
		l.state, l.saved, l.empty = next, false, false
		l.mu.Unlock()
		select {
		case l.changed <- struct{}{}:
		default:
		}
	}
	if l.saved {
		return
	}
	err := writeState(l.opt.Dir, savedState{next, l.empty}) // a full disk must not keep the owner from the machine
	if err != nil && !l.saveFailed {
		slog.Error("cannot save the workstation's state", "err", err)
	}
	l.saved, l.saveFailed = err == nil, err != nil
}

// SetEmpty makes the next Update save whether the node is closed and has no guest. Only its caller may call it.
func (l *Lender) SetEmpty(empty bool) {
	l.saved, l.empty = l.saved && empty == l.empty, empty
}

// Heartbeat keeps a reclaim of a batch node from killing the guests that the caller is evicting. It reports whether
// the node has been handed back already, so that no guest may stay for a notice.
func (l *Lender) Heartbeat() (handedBack bool) { return l.opt.Batch != nil && l.opt.Batch.heartbeat() }

// earlier returns t, unless it is zero or the clock was set back to before it.
func earlier(t, now time.Time) time.Time {
	if t.IsZero() || t.After(now) {
		return now
	}
	return t
}

func (l *Lender) decide(now time.Time) cloud.Lending {
	if l.opt.Batch != nil {
		return l.opt.Batch.State(now)
	}
	s := cloud.Lending{State: cloud.LendingClosed}
	w, local := l.opt.Windows, now.In(l.opt.Location)
	if minute := now.Truncate(time.Minute); w != nil && !minute.Equal(l.changeFor) {
		l.change, l.changeFor = w.NextChange(local).UTC(), minute
	}
	s.Until = l.change
	switch {
	case isReclaimed(l.opt.Dir):
		s.Reason = Reclaimed
	case w != nil && !w.Contains(local):
		s.Reason = OutsideWindow
	case l.failures >= maxFailures:
		s.Reason = IdleUnknown
	case l.opt.Idle > 0 && now.Sub(l.active) < l.opt.Idle:
		s.Reason = OwnerActive
	case !s.Until.IsZero() && s.Until.Sub(now) <= WarnTime:
		s.State, s.Reason = cloud.LendingClosing, WindowEnding
	default:
		s.State = cloud.LendingOpen
	}
	return s
}

// sense updates when the owner was last active.
func (l *Lender) sense(ctx context.Context) {
	c := l.opt.Clock
	if l.opt.Idle == 0 || !l.sensed.IsZero() && clock.Since(c, l.sensed) < senseEvery {
		return
	}
	l.sensed = c.Now()
	now := c.Wall()
	at, err := l.opt.LastActive(ctx, now)
	if err == nil {
		l.failures = 0
	} else if l.failures++; l.failures == maxFailures {
		slog.Error("cannot tell whether the workstation's owner is idle, so it is closed", "err", err)
	}
	if at.After(l.active) {
		l.active = at
	}
	if l.active.After(now) {
		l.active = now
	}
}
