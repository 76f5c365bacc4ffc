package cluster

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"eucad/roles/plan"
)

func TestGatewayWait(t *testing.T) {
	const s = time.Second
	settled := func(l *Leases, r plan.GrantRequest) { time.Sleep(time.Minute); l.Grant("g", r) }
	for _, tt := range []struct {
		name    string
		steps   func(*Leases)
		answers time.Duration // to probes, for so long after the steps
		after   time.Duration
		term    uint64
		wait    time.Duration
	}{
		{"long", func(l *Leases) { settled(l, long) }, 0, 0, 0, 30 * s},
		{"short", func(l *Leases) { settled(l, short) }, 0, 0, 0, 12 * s},
		{"short after a start", func(l *Leases) { l.Grant("g", short) }, 0, s, 1, 29 * s},
		{"short after long", func(l *Leases) { settled(l, long); time.Sleep(s); l.Grant("g", short) }, 0, 0, 1, 29 * s},
		{"long before the term, short in it", func(l *Leases) {
			settled(l, long)
			l.gatewayWait(plan.Fence{Node: "g", Term: 1})
			time.Sleep(25 * s)
			l.Grant("g", short)
		}, 0, 0, 1, 5 * s},
		{"paused", func(l *Leases) { settled(l, short) }, time.Hour, 25 * s, 0, 5 * s},
		{"paused for too long", func(l *Leases) { settled(l, short) }, time.Hour, 30 * s, 0, 0},
		{"paused, then without power", func(l *Leases) { settled(l, short) }, 5 * s, 12 * s, 0, 5 * s},
		{"probes extend no lease", func(l *Leases) { settled(l, short) }, time.Hour, 12 * s, 1, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := NewLeases(nil, nil)
			tt.steps(l)
			began := time.Now()
			go l.WatchGateway(t.Context(), func(context.Context, string) bool { return time.Since(began) <= tt.answers })
			time.Sleep(tt.after)
			if wait, err := l.Fence(t.Context(), plan.Fence{Node: "g", Gateway: true, Term: tt.term}); wait != tt.wait {
				t.Errorf("%s: wait %v, %v; want %v", tt.name, wait, err, tt.wait)
			}
		})
	}
}

// The kernel answers a probe for a process that accepts nothing, but not once the socket is closed.
func TestProbeTCP(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	probe := ProbeTCP(func(string) plan.Host { return plan.Host{Addr: l.Addr().String()} })
	paused := probe(t.Context(), "g")
	l.Close()
	if dead := probe(t.Context(), "g"); !paused || dead {
		t.Errorf("a paused process answers: %v; a dead one: %v", paused, dead)
	}
}
