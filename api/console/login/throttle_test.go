package login

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"eucad/store/console"
)

var start = time.Unix(1e9, 0)

// admitted returns how many of 200 concurrent attempts are admitted.
func admitted(th *throttle, at time.Time, who func(i string) (user, source string)) int {
	var n atomic.Int32
	var wg sync.WaitGroup
	for i := range 200 {
		wg.Go(func() {
			user, source := who(strconv.Itoa(i))
			if _, wait := th.take(user, source, at); wait == 0 {
				n.Add(1)
			}
		})
	}
	wg.Wait()
	return int(n.Load())
}

func TestThrottleBoundsGuesses(t *testing.T) {
	for _, tt := range []struct {
		name             string
		who              func(string) (string, string)
		burst, perMinute int
	}{
		{"one user from one address", func(string) (string, string) { return "ann", "a" }, 5, 1},
		{"one user from many addresses", func(i string) (string, string) { return "ann", i }, 20, 4},
		{"many users from one address", func(i string) (string, string) { return i, "a" }, 30, 6},
	} {
		var th throttle
		burst, later := admitted(&th, start, tt.who), admitted(&th, start.Add(time.Minute), tt.who)
		if burst != tt.burst || later != tt.perMinute {
			t.Errorf("%s: admitted %d and then %d, want %d and %d", tt.name, burst, later, tt.burst, tt.perMinute)
		}
	}
}

func TestOneAddressCannotLockAUserOut(t *testing.T) {
	var th throttle
	for second := range 3600 {
		now := start.Add(time.Duration(second) * time.Second)
		th.take("ann", "guesser", now)
		refund, wait := th.take("ann", "home", now)
		if wait > 0 {
			t.Fatalf("after %d s, the user must wait for %s", second, wait)
		}
		refund()
	}
}

func TestLinksExpire(t *testing.T) {
	var l links
	late := start.Add(linkLifetime + time.Second)
	if _, ok := l.take(l.add(console.Session{}, start), late); ok {
		t.Error("an expired link works")
	}
	l.add(console.Session{}, start)
	if l.add(console.Session{}, late); len(l.unused) != 1 {
		t.Errorf("%d links are kept, want 1", len(l.unused))
	}
}
