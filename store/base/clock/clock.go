// Package clock is the time that a cloud goes by. Whoever measures what passes,
// waits, or writes down when something was, is handed a Clock: so a cloud on
// simulated machines plays an hour in a minute, or by the clock of a test.
//
// What has to do with the world outside stays with package time: deadlines of
// sockets, certificates, signatures of requests, times of files.
package clock

import (
	"context"
	"fmt"
	"math"
	"time"
)

// A Clock tells two times, which are not to be mixed. Now is for what waits,
// Wall for what people read. Its methods may be called at once.
type Clock interface {
	// Now returns a time that is good for one thing: to be subtracted from
	// another Now of this clock in this process. It has a monotonic reading, so
	// that nothing happens when somebody sets the clock on the wall.
	Now() time.Time

	// Wall returns what the clock on the wall says, in UTC. It may be set, ahead
	// or back, at any time.
	Wall() time.Time

	// NewTimer returns a Timer that fires once, after d.
	NewTimer(d time.Duration) Timer

	// AfterFunc calls f on a goroutine of its own after d, unless the Timer,
	// which has no C, is stopped before.
	AfterFunc(d time.Duration, f func()) Timer

	// Tick returns a channel on which something arrives every d until stop is
	// called. A slow receiver misses ticks.
	Tick(d time.Duration) (ticks <-chan time.Time, stop func())

	// WithTimeout is package context's, with the time measured by this clock.
	WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc)
}

// A Timer is a time.Timer of some clock: after Stop or Reset nothing of what
// was before arrives any more.
type Timer interface {
	// C returns the channel on which something arrives when the Timer fires.
	// What it is says nothing; ask the clock for the time.
	C() <-chan time.Time

	// Reset has the Timer fire after d from now, and reports whether it was running.
	Reset(d time.Duration) bool

	// Stop keeps the Timer from firing, and reports whether it was running.
	Stop() bool
}

// System is package time as it is, that of a testing/synctest bubble included.
var System Clock = system{}

// Or returns c, or System for nil: the zero value of options is a cloud in our time.
func Or(c Clock) Clock {
	if c == nil {
		return System
	}
	return c
}

// Since returns how much time of c has passed since its Now was t.
func Since(c Clock, t time.Time) time.Duration { return c.Now().Sub(t) }

// Earliest returns the earlier of two deadlines. The zero time is none.
func Earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// Sleep waits until d of c has passed, and reports whether ctx still goes on.
func Sleep(ctx context.Context, c Clock, d time.Duration) bool {
	t := c.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C():
		return true
	case <-ctx.Done():
		return false
	}
}

type system struct{}

func (system) Now() time.Time  { return time.Now() }
func (system) Wall() time.Time { return time.Now().UTC() }

func (system) NewTimer(d time.Duration) Timer            { return systemTimer{time.NewTimer(d)} }
func (system) AfterFunc(d time.Duration, f func()) Timer { return systemTimer{time.AfterFunc(d, f)} }

func (system) Tick(d time.Duration) (<-chan time.Time, func()) {
	t := time.NewTicker(d)
	return t.C, t.Stop
}

func (system) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, d)
}

type systemTimer struct{ *time.Timer }

func (t systemTimer) C() <-chan time.Time { return t.Timer.C }

// WithWall returns a clock that passes as c (nil: System) does, and on the wall
// says what wall says: one that was set wrong. wall may be called at once.
func WithWall(c Clock, wall func() time.Time) Clock { return walled{Or(c), wall} }

type walled struct {
	Clock
	wall func() time.Time
}

func (w walled) Wall() time.Time { return w.wall().UTC() }

// Bounds of how fast a Scaled clock may be. Beyond them the process itself is
// what takes the time: at MaxSpeed the second in which a node renews its lease
// is a millisecond.
const (
	MinSpeed = 0.001
	MaxSpeed = 1000
)

// Scaled returns a clock that is right now, and from now on runs speed times as
// fast as c (nil: System). It panics when speed is out of bounds.
func Scaled(c Clock, speed float64) Clock {
	if !(speed >= MinSpeed && speed <= MaxSpeed) {
		panic(fmt.Sprintf("clock: speed %g is not from %g to %g", speed, MinSpeed, float64(MaxSpeed)))
	}
	c = Or(c)
	return &scaled{base: c, speed: speed, start: c.Now(), wall: c.Wall()}
}

// A scaled clock measures what passed on another one since it was made. That
// the other one is set on the wall in the meantime does not show.
type scaled struct {
	base  Clock
	speed float64
	start time.Time // of base's Now
	wall  time.Time // and of its Wall
}

func (s *scaled) passed() time.Duration {
	return time.Duration(float64(s.base.Now().Sub(s.start)) * s.speed)
}

// below returns how much of the base's time d is, rounded up so that no wait is
// over too early.
func (s *scaled) below(d time.Duration) time.Duration {
	below := math.Ceil(float64(d) / s.speed)
	if below >= math.MaxInt64 {
		return math.MaxInt64
	}
	return time.Duration(below)
}

func (s *scaled) Now() time.Time  { return s.start.Add(s.passed()) }
func (s *scaled) Wall() time.Time { return s.wall.Add(s.passed()) }

func (s *scaled) NewTimer(d time.Duration) Timer { return scaledTimer{s.base.NewTimer(s.below(d)), s} }

func (s *scaled) AfterFunc(d time.Duration, f func()) Timer {
	return scaledTimer{s.base.AfterFunc(s.below(d), f), s}
}

func (s *scaled) Tick(d time.Duration) (<-chan time.Time, func()) { return s.base.Tick(s.below(d)) }

func (s *scaled) WithTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return s.base.WithTimeout(ctx, s.below(d))
}

type scaledTimer struct {
	Timer
	clock *scaled
}

func (t scaledTimer) Reset(d time.Duration) bool { return t.Timer.Reset(t.clock.below(d)) }
