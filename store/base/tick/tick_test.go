package tick

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLoopsShareWakeUps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wakeUps := map[time.Duration]bool{} // within the second
		for _, period := range []time.Duration{time.Second, 3 * time.Second, time.Minute} {
			time.Sleep(123 * time.Millisecond)
			last := time.Now()
			ticks, stop := Clock.Tick(period)
			for n := range 3 {
				at := <-ticks
				if gap := at.Sub(last); gap > period || n > 0 && gap != period {
					t.Errorf("tick %d of %s came after %s", n, period, gap)
				}
				last, wakeUps[time.Duration(at.Nanosecond())] = at, true
			}
			stop()
			if time.Sleep(2 * period); len(ticks) > 0 {
				t.Errorf("a tick of %s came after stop", period)
			}
		}
		if len(wakeUps) != 1 {
			t.Errorf("the loops wake at %v", wakeUps)
		}
	})
}
