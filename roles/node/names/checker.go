package names

import (
	"context"
	"log/slog"
	"maps"
	"math/rand/v2"
	"reflect"
	"sync"
	"time"

	"eucad/net/dns/record"
	"eucad/net/guard"
	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/store/base/clock"
)

// observeEvery is the longest time between two reports of observations. They also show whether the front end is there.
const observeEvery = 5 * time.Second

// A checker runs every health check that has an endpoint. The front end joins the observations of all heads. A head
// that cannot report answers by its own, so that failover needs no front end.
type checker struct {
	*Replica
	running map[string]runningCheck
	all     sync.WaitGroup
	slots   chan struct{} // one for each open connection
	flipped loop.Signal

	seenMu sync.Mutex
	seen   map[string]record.Observation
}

type runningCheck struct {
	config record.HealthCheck
	stop   context.CancelFunc
}

func newChecker(r *Replica) *checker {
	return &checker{Replica: r, running: map[string]runningCheck{}, slots: make(chan struct{}, guard.Share()),
		flipped: make(loop.Signal, 1), seen: map[string]record.Observation{}}
}

func (c *checker) run(ctx context.Context) {
	defer c.all.Wait()
	c.reconcile(ctx)
	due := c.opt.Clock.NewTimer(observeEvery)
	defer due.Stop()
	for reported := true; ; {
		select {
		case <-ctx.Done():
			return
		case <-c.checksChanged:
			c.reconcile(ctx)
			continue
		case <-c.flipped:
		case <-due.C():
		}
		c.seenMu.Lock()
		seen := maps.Clone(c.seen)
		c.seenMu.Unlock()
		if !reported { // the next report may take its whole timeout, too
			c.Catalog.SetObserved(seen)
		}
		if reported = len(seen) == 0 || c.report(ctx, plan.DNSReport{Checks: seen}); reported {
			c.Catalog.SetObserved(nil)
		} else {
			c.Catalog.SetObserved(seen)
		}
		if len(seen) > 0 {
			due.Reset(observeEvery)
			clock.Sleep(ctx, c.opt.Clock, time.Second) // checks that flip together share a report
		}
	}
}

// reconcile starts and stops checks to match the catalog.
func (c *checker) reconcile(ctx context.Context) {
	want := c.Catalog.Checks()
	for id, r := range c.running {
		if want[id] == nil || !reflect.DeepEqual(want[id].HealthCheck, r.config) {
			r.stop()
			delete(c.running, id)
			c.seenMu.Lock()
			delete(c.seen, id)
			c.seenMu.Unlock()
		}
	}
	for id, check := range want {
		if _, ok := c.running[id]; !ok && !check.Disabled && check.Type != record.Calculated {
			ctx, stop := context.WithCancel(ctx)
			c.running[id] = runningCheck{check.HealthCheck, stop}
			c.all.Go(func() { c.watch(ctx, id, check.HealthCheck, !check.Failing) })
		}
	}
}

// watch probes one endpoint until ctx ends. It takes FailureThreshold results in a row to change healthy, either way.
func (c *checker) watch(ctx context.Context, id string, config record.HealthCheck, healthy bool) {
	contrary := 0
	for wait := rand.N(2 * time.Second); clock.Sleep(ctx, c.opt.Clock, wait); {
		c.slots <- struct{}{}
		start := c.opt.Clock.Now()
		o, err := c.opt.Probe(ctx, config)
		<-c.slots
		wait = max(config.Interval-clock.Since(c.opt.Clock, start), time.Second)
		if err != nil {
			slog.Warn("cannot run a health check", "check", id, "err", err)
			continue
		}
		if contrary++; o.Healthy == healthy || contrary >= config.FailureThreshold {
			healthy, contrary = o.Healthy, 0
			c.observe(ctx, id, o)
		}
	}
}

func (c *checker) observe(ctx context.Context, id string, o record.Observation) {
	c.seenMu.Lock()
	defer c.seenMu.Unlock()
	if ctx.Err() != nil { // the probe was cut short
		return
	}
	if before, ok := c.seen[id]; !ok || before.Healthy != o.Healthy {
		c.flipped.Wake()
	}
	c.seen[id] = o
}
