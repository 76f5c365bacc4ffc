package login

import (
	"hash/maphash"
	"net/netip"
	"sync"
	"time"

	"eucad/api/console/page"
	"eucad/net/guard"
	"eucad/store/cloud"
)

// A rate allows a burst of failures, and then one in each interval.
type rate struct {
	burst    int
	interval time.Duration
}

// One address or network gets only a part of a user's rate, so it cannot lock the user out.
var rates = [...]rate{
	{5, time.Minute},       // of a user from an address
	{10, time.Minute},      // of a user from a network
	{20, 15 * time.Second}, // of a user
	{30, 10 * time.Second}, // of an address
	{60, 5 * time.Second},  // of a network
}

// slots is the number of token buckets for each rate. Names share them by a secret hash, so memory is
// fixed and no flood of names makes the throttle forget one.
const slots = 1 << 16

// A throttle slows guessing. An attempt counts as a failure from its start, so that concurrent ones gain nothing.
type throttle struct {
	mu    sync.Mutex
	seed  maphash.Seed
	start time.Time
	full  *[len(rates)][slots]time.Duration // when each bucket is full again, since start
}

// take counts a failure, which refund takes back. If wait is positive, it has refused the attempt instead.
func (t *throttle) take(user, source, network string, at time.Time) (refund func(), wait time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.full == nil {
		t.seed, t.start, t.full = maphash.MakeSeed(), at, new([len(rates)][slots]time.Duration)
	}
	now := at.Sub(t.start)
	var buckets [len(rates)]*time.Duration
	for i, name := range [len(rates)]string{source + " " + user, network + " " + user, user, source, network} {
		buckets[i] = &t.full[i][maphash.String(t.seed, name)%slots]
		wait = max(wait, *buckets[i]-now-time.Duration(rates[i].burst-1)*rates[i].interval)
	}
	if wait > 0 {
		return nil, wait
	}
	for i, b := range buckets {
		*b = max(*b, now) + rates[i].interval
	}
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		for i, b := range buckets {
			*b -= rates[i].interval
		}
	}, 0
}

// attempt admits a guess at a user's secret. Call refund if it was right, or was not checked.
func (s *Server) attempt(r *page.Request, user string) (refund func(), err error) {
	refund, wait := s.throttle.take(user, guard.Source(address(r)), network(address(r)), time.Now())
	if wait > 0 {
		return nil, cloud.Faultf("RequestLimitExceeded", "There were too many failed attempts. Try again in %s.",
			wait.Truncate(time.Second)+time.Second)
	}
	return refund, nil
}

// network returns an IPv4 address, or the /48 of an IPv6 address, which one customer of a provider may have.
func network(a netip.Addr) string {
	a = a.Unmap()
	p, _ := a.Prefix(min(a.BitLen(), 48))
	return p.String()
}

func address(r *page.Request) netip.Addr {
	from, _ := netip.ParseAddrPort(r.RemoteAddr) // it is that of a TCP connection
	return from.Addr()
}
