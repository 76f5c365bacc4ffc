// Package tick aligns the periodic work of a process.
//
// Waking an idle Go process costs far more CPU time than a typical poll. All periods here count from one origin, so
// loops whose periods are whole seconds share one wake-up a second.
package tick

import (
	"math/rand/v2"
	"sync"
	"time"

	"eucad/store/base/clock"
)

// origin is random, so that hosts that start together do not call their front end together.
var origin = time.Now().Add(-rand.N(time.Minute))

// Until returns the time until the next tick of a period. It is positive, and at most the period.
func Until(period time.Duration) time.Duration {
	return period - (time.Since(origin)%period+period)%period // a test's virtual time is before the origin
}

// Clock is clock.System, except that its ticks are aligned. The first may therefore come early, but never late.
var Clock clock.Clock = aligned{clock.System}

type aligned struct{ clock.Clock }

func (aligned) Tick(period time.Duration) (<-chan time.Time, func()) {
	ticks := make(chan time.Time, 1)
	var mu sync.Mutex
	var timer *time.Timer
	stopped := false
	mu.Lock()
	defer mu.Unlock()
	timer = time.AfterFunc(Until(period), func() {
		mu.Lock()
		defer mu.Unlock()
		if stopped {
			return
		}
		timer.Reset(Until(period))
		select {
		case ticks <- time.Now():
		default:
		}
	})
	return ticks, func() {
		mu.Lock()
		defer mu.Unlock()
		stopped = true
		timer.Stop()
	}
}
