package stale

import (
	"sync/atomic"
	"time"

	"eucad/store/base/platform"
	"eucad/store/base/tick"
)

const (
	// stallTime is far longer than a busy machine keeps a process from running, and shorter than the SDKs' timeouts.
	stallTime = 5 * time.Second
	tickEvery = time.Second

	// backlogTime is how long after a stall requests are dated by the kernel, which costs a system call.
	backlogTime = 10 * time.Minute
)

// uptime is the clock of this package. Nobody can set it, and unlike Go's it runs while the host is suspended.
func uptime() time.Duration { return platform.Uptime() }

// A stallDetector notices that its ticks have paused.
type stallDetector struct{ ticked, woke atomic.Int64 }

// stalls belongs to the process, as a stall does. It needs no goroutine between its ticks.
var stalls = startStallDetector()

func startStallDetector() *stallDetector {
	d := &stallDetector{}
	d.ticked.Store(int64(uptime()))
	d.run()
	return d
}

func (d *stallDetector) run() {
	d.tick(uptime())
	time.AfterFunc(tick.Until(tickEvery), d.run)
}

func (d *stallDetector) tick(now time.Duration) {
	if d.overdue(now) {
		d.woke.Store(int64(now))
	}
	d.ticked.Store(int64(now))
}

func (d *stallDetector) overdue(now time.Duration) bool {
	return now-time.Duration(d.ticked.Load()) > tickEvery+stallTime
}

// since reports whether a stall has ended after a time. It does not rely on the tick that follows the stall, which may
// run later than a request.
func (d *stallDetector) since(t, now time.Duration) bool {
	return d.overdue(now) || int64(t) < d.woke.Load()
}
