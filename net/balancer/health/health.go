// Package health runs the health checks of one load balancer node.
//
// A target costs a timer between its checks, and each check has its own connection. As on AWS, a new target is healthy
// after one success. Every other change takes its threshold of consecutive results.
package health

import (
	"context"
	"net"
	"sync"
	"time"

	"eucad/net/balancer"
	"eucad/net/balancer/proxy"
)

// stagger separates the first checks of targets that arrive together, and thereby all their later ones.
const stagger = 2 * time.Millisecond

// A Checker is safe for concurrent use.
type Checker struct {
	dial    dialFunc
	invoke  balancer.Invoker
	changed chan struct{}

	mu      sync.Mutex
	targets map[key]*target
}

type dialFunc func(ctx context.Context, network, addr string) (net.Conn, error)

type key struct{ group, target string }

// A target is replaced when its probe changes, so that a check in flight cannot affect its successor.
type target struct {
	probe  probe
	timer  *time.Timer
	cancel context.CancelFunc

	health balancer.TargetHealth
	streak int // consecutive results that contradict health
}

// New returns a Checker without targets. invoke may be nil if none will be a function.
func New(invoke balancer.Invoker) *Checker {
	return &Checker{dial: proxy.Dialer().DialContext, invoke: invoke, changed: make(chan struct{}, 1)}
}

// Changed receives a value after a check has changed the result of Health.
func (c *Checker) Changed() <-chan struct{} { return c.changed }

// Health returns a copy of the results.
func (c *Checker) Health() balancer.Health {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := balancer.Health{}
	for k, t := range c.targets {
		all.Set(k.group, k.target, t.health)
	}
	return all
}

// Apply sets the targets, so the zero Node stops all checks. Targets that remain keep their health. New ones start with
// that in last, which comes from an earlier process.
func (c *Checker) Apply(n balancer.Node, last balancer.Health) {
	c.mu.Lock()
	defer c.mu.Unlock()
	next := map[key]*target{}
	var delay time.Duration
	for g, registered := range n.Checked() {
		k, p := key{g.ID, registered.ID}, newProbe(&n, g, registered)
		t := &target{probe: p, health: last[k.group][k.target]}
		switch old := c.targets[k]; {
		case old != nil && old.probe == p:
			next[k] = old
			continue
		case old != nil:
			t.health = old.health
		}
		var ctx context.Context
		ctx, t.cancel = context.WithCancel(context.Background())
		t.timer = time.AfterFunc(delay%p.Interval, func() { c.check(ctx, t) })
		next[k], delay = t, delay+stagger
	}
	for k, t := range c.targets {
		if next[k] != t {
			t.cancel()
			t.timer.Stop()
		}
	}
	c.targets = next
}

func (c *Checker) check(ctx context.Context, t *target) {
	start := time.Now()
	var err error
	if t.probe.function.target != "" {
		err = t.probe.call(ctx, c.invoke)
	} else {
		err = t.probe.run(ctx, c.dial)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	t.timer.Reset(t.probe.Interval - time.Since(start))
	if !isOverload(err) && t.record(t.probe.result(err)) {
		select {
		case c.changed <- struct{}{}:
		default:
		}
	}
}

// CheckFunction checks a function of g once, for a simulated node.
func CheckFunction(
	ctx context.Context, n *balancer.Node, g *balancer.TargetGroup, t balancer.Target, invoke balancer.Invoker,
) balancer.TargetHealth {
	p := newProbe(n, g, t)
	return p.result(p.call(ctx, invoke))
}

// record counts the result of one check, and reports whether the target's health has changed.
func (t *target) record(result balancer.TargetHealth) bool {
	threshold := 1
	switch {
	case result.State == t.health.State:
	case result.State == balancer.Unhealthy:
		threshold = t.probe.UnhealthyThreshold
	case t.health.State == balancer.Unhealthy:
		threshold = t.probe.HealthyThreshold
	}
	if t.streak++; t.streak < threshold {
		return false
	}
	changed := result != t.health
	t.health, t.streak = result, 0
	return changed
}
