package login

import (
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/page"
	"eucad/store/module/console"
)

var start = time.Unix(1e9, 0)

// admitted returns how many of 200 concurrent attempts are admitted.
func admitted(th *throttle, at time.Time, who func(i string) (user, source string)) int {
	var n atomic.Int32
	var wg sync.WaitGroup
	for i := range 200 {
		wg.Go(func() {
			user, source := who(strconv.Itoa(i))
			if _, wait := th.take(user, source, source, at); wait == 0 {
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
		th.take("ann", "guesser", "guesser", now)
		refund, wait := th.take("ann", "home", "home", now)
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

func TestIPv6NetworksAreThrottled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Server
		admits := func(user, address string) bool {
			_, err := s.attempt(&page.Request{Request: &http.Request{RemoteAddr: "[" + address + "]:1"}}, user)
			return err == nil
		}
		var ofOne, ofMany int
		for i := range 200 {
			if admits("ann", "2001:db8:1:"+strconv.Itoa(i)+"::1") {
				ofOne++
			}
		}
		if !admits("ann", "2001:db8:2::1") {
			t.Error("one /48 has locked a user out")
		}
		for i := range 200 {
			if admits(strconv.Itoa(i), "2001:db8:3:"+strconv.Itoa(i)+"::1") {
				ofMany++
			}
		}
		if ofOne != 10 || ofMany != 60 {
			t.Errorf("a /48 had %d guesses for one user and %d for many, want 10 and 60", ofOne, ofMany)
		}
	})
}
