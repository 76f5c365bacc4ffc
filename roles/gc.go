package roles

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"time"

	"eucad/store/base/tick"
)

const (
	idleGCPercent = 50  // keeps an idle process small
	busyGCPercent = 100 // for a busy one: Go's default

	// busyHeadroom is how far the heap of a busy process may grow between collections, if busyGCPercent allows less.
	// With a live heap of a few MiB it would otherwise collect dozens of times a second.
	busyHeadroom = 64 << 20

	// maxHeadroom is how far a large heap may grow between collections, unless minGCPercent allows more. Doubling it
	// would decide how much memory the front end of a large cloud needs.
	maxHeadroom  = 112 << 20
	minGCPercent = 15

	busyRate = 2 << 20 // bytes allocated a second, from which a process is busy
	gcPeriod = time.Second
	idleTime = 5 * time.Second // below busyRate, after which a process is idle again
)

// A gcTuner chooses the garbage collector's target percentage.
type gcTuner struct {
	allocated uint64        // bytes, at the last tick
	busyFor   time.Duration // until the process counts as idle
}

// tick takes the total of allocated bytes once every gcPeriod, and reports whether the process has just become idle.
func (t *gcTuner) tick(allocated uint64) (becameIdle bool) {
	wasBusy := t.busyFor > 0
	t.busyFor = max(t.busyFor-gcPeriod, 0)
	if float64(allocated-t.allocated) >= busyRate*gcPeriod.Seconds() {
		t.busyFor = idleTime
	}
	t.allocated = allocated
	return wasBusy && t.busyFor == 0
}

// percent returns the target for a heap in which a collection found that many live bytes.
func (t *gcTuner) percent(live uint64) int {
	const minHeap = 4 << 20 // the runtime scales its smallest heap by the percentage too
	allowing := func(headroom uint64) int { return int(100 * headroom / max(live, minHeap)) }
	limit := max(minGCPercent, allowing(maxHeadroom))
	if t.busyFor == 0 {
		return min(idleGCPercent, limit)
	}
	return min(max(busyGCPercent, allowing(busyHeadroom)), limit)
}

// heapMetrics add up to the memory that the heap has taken from the system.
var heapMetrics = []string{"/memory/classes/heap/objects:bytes", "/memory/classes/heap/unused:bytes",
	"/memory/classes/heap/free:bytes"}

// worthFreeing reports whether a heap holds much more memory than its live bytes need. Freeing begins with a
// collection, which takes seconds in a large cloud, and collecting instances' metrics makes its front end busy every
// minute.
func worthFreeing(live, held uint64) bool { return live < maxHeadroom || held > 2*live }

// tuneGC trades memory for CPU time while the process is busy, and returns the memory to the system afterwards. It
// works until stop is called.
func tuneGC() (stop func()) {
	debug.SetGCPercent(idleGCPercent)
	done := make(chan struct{})
	var running sync.WaitGroup
	running.Go(func() {
		ticks, stop := tick.Clock.Tick(gcPeriod)
		defer stop()
		var t gcTuner
		started := time.After(idleTime) // a start leaves garbage, but is too short to count as busy
		collected, current := nextCollection(), idleGCPercent
		for {
			becameIdle := false
			select {
			case <-done:
				return
			case <-ticks:
				becameIdle = t.tick(sumMetrics("/gc/heap/allocs:bytes"))
			case <-started:
				becameIdle = t.busyFor == 0
			case <-collected: // a high percentage must not outlast the small heap that it was meant for
				collected = nextCollection()
			}
			live := sumMetrics("/gc/heap/live:bytes", "/gc/scan/stack:bytes", "/gc/scan/globals:bytes")
			if p := t.percent(live); p != current {
				debug.SetGCPercent(p)
				current = p
			}
			if becameIdle && worthFreeing(live, sumMetrics(heapMetrics...)) {
				debug.FreeOSMemory()
			}
		}
	})
	return func() {
		close(done)
		running.Wait()
	}
}

// nextCollection returns a channel that is closed after the next garbage collection.
func nextCollection() <-chan struct{} {
	c := make(chan struct{})
	runtime.AddCleanup(new(*byte), func(c chan struct{}) { close(c) }, c)
	return c
}

// sumMetrics returns the sum of runtime metrics.
func sumMetrics(names ...string) (sum uint64) {
	samples := make([]metrics.Sample, len(names))
	for n, name := range names {
		samples[n].Name = name
	}
	metrics.Read(samples)
	for _, s := range samples {
		sum += s.Value.Uint64()
	}
	return sum
}
