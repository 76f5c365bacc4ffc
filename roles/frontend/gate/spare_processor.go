package gate

import (
	"os"
	"runtime"
	"sync"
	"time"
)

const (
	fewProcessors = 2
	spareTime     = 5 * time.Second // after the last wait for the budget
)

// contention is signalled when work has waited for the budget. It is global because GOMAXPROCS is.
var contention = make(chan struct{}, 1)

func noteContention() {
	select {
	case contention <- struct{}{}:
	default:
	}
}

// KeepSpareProcessor raises GOMAXPROCS by one while a small machine has costly work, until stop is called.
//
// That work and the garbage collector can occupy two processors. Go then polls the network and preempts only every
// 10 ms, and each ordinary call waits for that several times. The kernel runs a further thread sooner.
func KeepSpareProcessor() (stop func()) {
	usual := runtime.GOMAXPROCS(0)
	if usual > fewProcessors || os.Getenv("GOMAXPROCS") != "" {
		return func() {}
	}
	return whileSignalled(contention, func() { runtime.GOMAXPROCS(usual + 1) }, runtime.SetDefaultGOMAXPROCS)
}

// whileSignalled calls begin at the first of a series of signals, and end spareTime after the last.
func whileSignalled(signals <-chan struct{}, begin, end func()) (stop func()) {
	done := make(chan struct{})
	signalledBefore := func(timeout <-chan time.Time) bool {
		select {
		case <-signals:
			return true
		case <-timeout:
		case <-done:
		}
		return false
	}
	var running sync.WaitGroup
	running.Go(func() {
		for signalledBefore(nil) {
			begin()
			for signalledBefore(time.After(spareTime)) {
			}
			end()
		}
	})
	return func() {
		close(done)
		running.Wait()
	}
}
