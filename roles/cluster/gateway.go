package cluster

import (
	"context"
	"net"
	"sync"
	"time"

	"eucad/roles/plan"
)

const (
	probeAfter = 2 * plan.ShortLeaseEvery // of silence
	probeEvery = 500 * time.Millisecond
	probeTime  = 2 * time.Second
)

// gatewayWait returns how long the gateway may still answer by a lease from before f.Term. If that is 0, it returns
// how long until a takeover should begin.
func (l *Leases) gatewayWait(f plan.Fence) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.begun = max(l.begun, f.Term)
	n, now := l.nodes[f.Node], l.clock.Now()
	wait := n.ends.Sub(now)
	switch {
	case f.Term == 0: // a host that has power gets as much time as with a long lease
		wait = max(wait, min(n.probed.Add(plan.ShortGatewayAfter).Sub(now), n.granted.Add(plan.GatewayAfter).Sub(now)))
	case n.last.Term >= f.Term:
		wait = n.earlier.Sub(now)
	}
	return max(wait, l.start.Add(plan.GatewayAfter).Sub(now), 0) // the head's previous process may have granted long ones
}

// A Probe reports whether a host's kernel answers for its eucad.
type Probe func(ctx context.Context, host string) bool

// ProbeTCP returns a Probe that connects to a host's peer API. That succeeds while the process is paused, and takes
// only two packets.
func ProbeTCP(find func(name string) plan.Host) Probe {
	return func(ctx context.Context, host string) bool {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", find(host).Addr)
		if err == nil {
			c.Close()
		}
		return err == nil
	}
}

// WatchGateway probes a gateway that has stopped renewing its short lease, until ctx ends. An answer delays its
// replacement, and never extends its lease.
func (l *Leases) WatchGateway(ctx context.Context, probe Probe) error {
	var probes sync.WaitGroup
	defer probes.Wait()
	ticks, stop := l.clock.Tick(probeEvery)
	defer stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
		for _, name := range l.silentGateways() {
			probes.Go(func() {
				ctx, cancel := l.clock.WithTimeout(ctx, probeTime)
				defer cancel()
				if probe(ctx, name) {
					l.noteProbed(name)
				}
			})
		}
	}
}

// silentGateways returns the hosts whose replacement a probe could delay.
func (l *Leases) silentGateways() (names []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.clock.Now()
	for name, n := range l.nodes {
		if silence := now.Sub(n.granted); n.last.Short && silence >= probeAfter && silence < plan.GatewayAfter {
			names = append(names, name)
		}
	}
	return names
}

func (l *Leases) noteProbed(name string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.nodes[name]
	n.probed = l.clock.Now()
	l.nodes[name] = n
}
