package loop

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/store/base/trouble"
)

func TestLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var n atomic.Int32
		l := New(nil, nil, "test", time.Minute, func(context.Context) error {
			n.Add(1)
			return nil
		})
		go l.Run(ctx)
		check := func(want int32) {
			t.Helper()
			synctest.Wait()
			if got := n.Load(); got != want {
				t.Fatalf("passes = %d, want %d", got, want)
			}
		}
		check(1)
		l.Wake()
		check(2)
		time.Sleep(2*time.Minute + time.Second)
		check(4)
		cancel()
		synctest.Wait()
		l.Wake()
		check(4)
	})
}

// A pass that fails neither ends the loop nor spins, though each one asks for
// another; once one succeeds the loop is as quick as before.
func TestRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var troubles trouble.List
		var fails atomic.Bool
		fails.Store(true)
		start := time.Now()
		at := make(chan time.Duration, 100)
		passes := func() (all []time.Duration) {
			for synctest.Wait(); len(at) > 0; {
				all = append(all, <-at)
			}
			return all
		}
		var l *Loop
		l = New(nil, &troubles, "test", 5*time.Second, func(context.Context) error {
			at <- time.Since(start).Truncate(time.Second)
			l.Wake()
			if fails.Load() {
				return errors.New("no")
			}
			fails.Store(true)
			return nil
		})
		go l.Run(ctx)
		time.Sleep(100 * time.Second)
		want := []time.Duration{0, 1, 3, 7, 15, 31, 61, 91}
		for n := range want {
			want[n] *= time.Second
		}
		if got := passes(); !slices.Equal(got, want) {
			t.Errorf("passes at %v, want %v", got, want)
		}
		if all := troubles.All(); len(all) != 1 || all[0].What != "the pass of test" {
			t.Errorf("troubles %+v; want the pass", all)
		}
		fails.Store(false)
		time.Sleep(21500 * time.Millisecond) // the pass at 121 succeeds, the next one comes at once and fails
		if got := passes(); !slices.Equal(got, []time.Duration{121 * time.Second, 121 * time.Second}) {
			t.Errorf("passes at %v after that", got)
		}
		cancel()
		synctest.Wait()
	})
}

// A change that comes during a pass makes another one.
func TestRunOn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var n atomic.Int32
		var change atomic.Pointer[chan struct{}]
		next := func() { c := make(chan struct{}); change.Store(&c) }
		next()
		l := New(nil, nil, "test", time.Minute, func(context.Context) error {
			if n.Add(1) == 1 {
				was := *change.Load()
				next()
				close(was)
			}
			return nil
		})
		go l.RunOn(ctx, func() <-chan struct{} { return *change.Load() })
		synctest.Wait()
		if got := n.Load(); got != 2 {
			t.Errorf("passes = %d, want 2", got)
		}
	})
}

func TestUntil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		var passes []time.Duration
		l := Until(nil, nil, "test", 0, func(context.Context) (time.Time, error) {
			switch passes = append(passes, time.Since(start)); len(passes) {
			case 1:
				return start.Add(time.Minute), nil
			case 2:
				return time.Time{}, errors.New("failed")
			}
			return time.Time{}, nil
		})
		time.AfterFunc(time.Hour, l.Wake)
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Hour)
		defer cancel()
		l.Run(ctx)
		if want := []time.Duration{0, time.Minute, time.Minute + RetryMin, time.Hour}; !slices.Equal(passes, want) {
			t.Errorf("passes at %v, want %v", passes, want)
		}
	})
}
