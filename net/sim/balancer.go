package sim

import (
	"context"
	"reflect"
	"sync"
	"time"

	"eucad/net/balancer"
	"eucad/net/balancer/stats"
	"eucad/store/base/clock"
)

// Balancers is a balancer.Driver whose nodes start at once and carry no traffic. One check decides a target's health.
// Set its fields before Run.
type Balancers struct {
	Clock clock.Clock // nil: clock.System

	// Check stands in for a health check; nil: all pass. After an error, the last result stays.
	Check func(context.Context, *balancer.Node, *balancer.TargetGroup, balancer.Target) (balancer.TargetHealth, error)

	wake   chan struct{}
	health map[string]balancer.Health // by node; it outlives Run, as workers do

	mu       sync.Mutex
	nodes    []balancer.Node
	failure  string
	requests uint64
	busy     bool
}

var _ balancer.Driver = (*Balancers)(nil)

// NewBalancers returns a driver without nodes.
func NewBalancers() *Balancers { return &Balancers{wake: make(chan struct{}, 1)} }

// Apply sets the nodes; see balancer.Driver.
func (b *Balancers) Apply(nodes []balancer.Node) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nodes = nodes
	b.Recheck()
}

// Nodes returns what was last applied.
func (b *Balancers) Nodes() []balancer.Node {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.nodes
}

// Fail stops all nodes with this error, or starts them again if it is "".
func (b *Balancers) Fail(failure string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.failure = failure
	b.Recheck()
}

// SetRequests sets how many requests each node reports per minute for each of its target groups.
func (b *Balancers) SetRequests(n uint64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.requests = n
}

// SetBusy sets whether the nodes have connections to all their targets, or to none.
func (b *Balancers) SetBusy(busy bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.busy = busy
	b.Recheck()
}

// Traffic implements stats.Meter.
func (b *Balancers) Traffic(id string) (traffic stats.Traffic, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, n := range b.nodes {
		if n.ID == id {
			for _, g := range n.Groups {
				traffic.Of(g.ID).N[stats.Requests] = b.requests
			}
		}
	}
	return traffic, nil
}

// Recheck runs all checks now.
func (b *Balancers) Recheck() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// Run checks targets after each change, and at the shortest of their intervals; see balancer.Driver.
func (b *Balancers) Run(ctx context.Context, report func(balancer.Status)) error {
	timer := clock.Or(b.Clock).NewTimer(0)
	defer timer.Stop()
	var reported map[string]balancer.Status
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-b.wake:
		case <-timer.C():
		}
		b.mu.Lock()
		nodes, failure, busy := b.nodes, b.failure, b.busy
		b.mu.Unlock()
		statuses, health, interval := map[string]balancer.Status{}, map[string]balancer.Health{}, 24*time.Hour
		for _, n := range nodes {
			if n.Rev == 0 {
				continue
			}
			s := balancer.Status{ID: n.ID, Err: failure}
			if failure == "" {
				s.Rev, s.Health = n.Rev, balancer.Health{}
				for _, g := range n.Groups {
					if g.HealthFrom == "" && g.Check.Interval > 0 && len(g.Members()) > 0 {
						s.Health[g.ID], interval = b.check(ctx, &n, &g), min(interval, g.Check.Interval)
					}
				}
				for _, d := range n.Drains {
					if !busy {
						s.Idle = append(s.Idle, d.ID)
					}
				}
			}
			if statuses[n.ID], health[n.ID] = s, s.Health; !reflect.DeepEqual(s, reported[n.ID]) {
				report(s)
			}
		}
		reported, b.health = statuses, health
		timer.Reset(max(interval, time.Second))
	}
}

func (b *Balancers) check(
	ctx context.Context, n *balancer.Node, g *balancer.TargetGroup,
) map[string]balancer.TargetHealth {
	results := map[string]balancer.TargetHealth{}
	for _, t := range g.Members() {
		if !g.Reaches(n.Zone, t) {
			continue
		}
		if b.Check == nil {
			results[t.ID] = balancer.TargetHealth{State: balancer.Healthy}
		} else if h, err := b.Check(ctx, n, g, t); err == nil {
			results[t.ID] = h
		} else if h, ok := b.health[n.ID][g.ID][t.ID]; ok {
			results[t.ID] = h
		}
	}
	return results
}
