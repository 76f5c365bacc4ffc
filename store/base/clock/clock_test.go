package clock

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// each runs f in a bubble with each kind of clock, and how fast it is.
func each(t *testing.T, f func(t *testing.T, c Clock, speed time.Duration)) {
	for _, tt := range []struct {
		name  string
		make  func() Clock
		speed time.Duration
	}{
		{"system", func() Clock { return Or(nil) }, 1},
		{"as fast", func() Clock { return Scaled(nil, 1) }, 1},
		{"60 times as fast", func() Clock { return Scaled(nil, 60) }, 60},
		{"scaled twice", func() Clock { return Scaled(Scaled(System, 4), 250) }, 1000},
		{"set wrong, and fast", func() Clock { return WithWall(Scaled(nil, 60), time.Now) }, 60},
		{"fast, and set wrong before", func() Clock {
			return Scaled(WithWall(nil, func() time.Time { return time.Time{} }), 60)
		}, 60},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { f(t, tt.make(), tt.speed) })
		})
	}
}

// took returns how long f takes by the bubble's own time.
func took(f func()) time.Duration {
	start := time.Now()
	f()
	return time.Since(start)
}

func TestTimePasses(t *testing.T) {
	each(t, func(t *testing.T, c Clock, speed time.Duration) {
		for range 3 {
			start := c.Now()
			time.Sleep(time.Minute)
			if got := Since(c, start); got != speed*time.Minute {
				t.Errorf("in a minute %v passed, want %v", got, speed*time.Minute)
			}
			if got := took(func() { Sleep(t.Context(), c, time.Hour) }); got != time.Hour/speed {
				t.Errorf("an hour took %v, want %v", got, time.Hour/speed)
			}
			if got := Since(c, start); got != speed*time.Minute+time.Hour {
				t.Errorf("in all %v passed", got)
			}
		}
	})
}

func TestTimer(t *testing.T) {
	each(t, func(t *testing.T, c Clock, speed time.Duration) {
		timer := c.NewTimer(time.Hour)
		if got := took(func() { <-timer.C() }); got != time.Hour/speed {
			t.Errorf("it fired after %v, want %v", got, time.Hour/speed)
		}
		if timer.Reset(2*time.Hour) || !timer.Reset(3*time.Hour) {
			t.Error("Reset says wrongly whether it was running")
		}
		if got := took(func() { <-timer.C() }); got != 3*time.Hour/speed {
			t.Errorf("after Reset it fired after %v, want %v", got, 3*time.Hour/speed)
		}
		timer.Reset(time.Hour)
		if !timer.Stop() || timer.Stop() {
			t.Error("Stop says wrongly whether it was running")
		}
		time.Sleep(24 * time.Hour)
		if len(timer.C()) != 0 {
			t.Error("it fired though it was stopped")
		}
	})
}

func TestAfterFunc(t *testing.T) {
	each(t, func(t *testing.T, c Clock, speed time.Duration) {
		start, fired := time.Now(), make(chan time.Duration, 1)
		timer := c.AfterFunc(time.Minute, func() { fired <- time.Since(start) })
		if got := <-fired; got != time.Minute/speed {
			t.Errorf("it was called after %v, want %v", got, time.Minute/speed)
		}
		start = time.Now()
		timer.Reset(time.Hour)
		if got := <-fired; got != time.Hour/speed {
			t.Errorf("after Reset it was called after %v, want %v", got, time.Hour/speed)
		}
		timer.Reset(time.Hour)
		timer.Stop()
		time.Sleep(24 * time.Hour)
		synctest.Wait()
		if len(fired) != 0 {
			t.Error("it was called though it was stopped")
		}
	})
}

func TestTick(t *testing.T) {
	each(t, func(t *testing.T, c Clock, speed time.Duration) {
		ticks, stop := c.Tick(time.Minute)
		got := took(func() {
			for range 60 {
				<-ticks
			}
		})
		if got != time.Hour/speed {
			t.Errorf("60 ticks took %v, want %v", got, time.Hour/speed)
		}
		stop()
		time.Sleep(time.Hour)
		if len(ticks) != 0 {
			t.Error("it ticked though it was stopped")
		}
	})
}

func TestWithTimeout(t *testing.T) {
	each(t, func(t *testing.T, c Clock, speed time.Duration) {
		ctx, cancel := c.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if got := took(func() { <-ctx.Done() }); got != time.Hour/speed {
			t.Errorf("it ended after %v, want %v", got, time.Hour/speed)
		}
		if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			t.Errorf("it ended with %v", ctx.Err())
		}
		if Sleep(ctx, c, time.Hour) {
			t.Error("Sleep does not see that the context is over")
		}
	})
}

// The clock on the wall of a scaled one begins with what that below it says,
// and nobody sets it.
func TestWall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start, set := time.Now(), 5*time.Hour
		wrong := WithWall(nil, func() time.Time { return time.Now().Add(set) })
		fast := Scaled(wrong, 60)
		is := func(c Clock, want time.Duration) {
			t.Helper()
			if got := c.Wall().Sub(start); got != want {
				t.Errorf("it is %v, want %v", got, want)
			}
			if z := c.Wall().Location(); z != time.UTC {
				t.Errorf("in zone %s", z)
			}
		}
		is(System, 0)
		is(wrong, set)
		is(fast, set)
		now := wrong.Now()
		set = -time.Hour
		time.Sleep(time.Minute)
		is(wrong, set+time.Minute)
		is(fast, 5*time.Hour+time.Hour)
		if got := Since(wrong, now); got != time.Minute {
			t.Errorf("%v passed, want a minute, whatever the wall says", got)
		}
	})
}

// Not even a wait that is no whole number of the base's nanoseconds is over too early.
func TestNoWaitIsTooShort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, speed := range []float64{MinSpeed, 0.3, 7, 1.0 / 3, 600, MaxSpeed} {
			c := Scaled(nil, speed)
			for _, d := range []time.Duration{0, 1, 2, 3, 999, 1000, 1001, time.Second + 1} {
				start := c.Now()
				Sleep(t.Context(), c, d)
				if got := Since(c, start); got < d || got > d+time.Duration(speed)+1 {
					t.Errorf("at speed %g, %d ns were %d", speed, d, got)
				}
			}
		}
		if got := Scaled(nil, MinSpeed).(*scaled).below(1 << 62); got <= 0 {
			t.Errorf("a very long wait is %v", got)
		}
	})
}

func TestSpeedOutOfBounds(t *testing.T) {
	for _, speed := range []float64{0, -1, MinSpeed / 2, MaxSpeed + 1} {
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("a speed of %g is taken", speed)
				}
			}()
			Scaled(nil, speed)
		}()
	}
}

// A launch asks for the time many times.
func TestNowAllocatesNothing(t *testing.T) {
	for name, c := range map[string]Clock{"system": System, "scaled": Scaled(nil, 60)} {
		if n := testing.AllocsPerRun(100, func() { _ = Since(c, c.Now()); _ = c.Wall() }); n != 0 {
			t.Errorf("%s: the time takes %v allocations", name, n)
		}
	}
}
