package gate

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestSpareProcessorEndsWithContention(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var spare atomic.Int32
		expect := func(want int32, when string) {
			if synctest.Wait(); spare.Load() != want {
				t.Errorf("%s: %d spare processors, want %d", when, spare.Load(), want)
			}
		}
		signals := make(chan struct{})
		stop := whileSignalled(signals, func() { spare.Add(1) }, func() { spare.Add(-1) })
		expect(0, "at the start")
		for range 3 {
			signals <- struct{}{}
			time.Sleep(spareTime / 2)
			expect(1, "during contention")
		}
		time.Sleep(spareTime)
		expect(0, "afterwards")
		signals <- struct{}{}
		expect(1, "during later contention")
		stop()
		expect(0, "after stop")
	})
}
