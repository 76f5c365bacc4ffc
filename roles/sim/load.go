package sim

import (
	"context"
	"sync"
	"time"

	"eucad/roles/frontend/monitoring"
	"eucad/roles/plan/measure"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// loads are the CPU loads that SetLoad has set.
type loads struct {
	mu     sync.Mutex
	set    map[string]float64 // by instance ID or group name
	shares map[string]float64 // the result, by instance ID; nil if it must be computed
	rev    uint64             // of the store, when it was
}

// SetLoad sets the CPU load of an instance in percent, or the total load of the Auto Scaling groups of that name. A
// group's instances share that equally, except those that fail a health check or have a load of their own. The load at
// the end of a minute counts for all of it.
func (c *Cloud) SetLoad(name string, percent float64) {
	l := &c.loads
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.set == nil {
		l.set = map[string]float64{}
	}
	l.set[name], l.shares = percent, nil
}

// cpuLoads returns the loads that replace the made-up ones, by instance ID.
func (c *Cloud) cpuLoads(ctx context.Context) (map[string]float64, error) {
	l, f := &c.loads, c.FrontEnd()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.set == nil || f == nil || l.shares != nil && l.rev == f.DB().Rev() {
		return l.shares, nil
	}
	type key struct{ account, group string }
	rev, shares, serving := f.DB().Rev(), map[string]float64{}, map[key][]string{}
	err := f.DB().Read(ctx, func(rx store.Rx) error {
		return monitoring.Running(ctx, rx, func(i *cloud.Instance, group string) {
			own, fixed := l.set[i.ID]
			_, shared := l.set[group]
			_, unhealthy := c.unhealthy.Load(i.ID)
			if fixed || shared {
				shares[i.ID] = own
			}
			if k := (key{i.AccountID, group}); shared && !fixed && !unhealthy && !i.Impaired && !i.Unresponsive() {
				serving[k] = append(serving[k], i.ID)
			}
		})
	})
	for k, ids := range serving {
		for _, id := range ids {
			shares[id] = min(l.set[k.group]/float64(len(ids)), 100)
		}
	}
	if err == nil {
		l.shares, l.rev = shares, rev
	}
	return shares, err
}

func (g guests) Minute(ctx context.Context, node string, start time.Time) (measure.Report, error) {
	a, err := g.agent(cloud.Instance{Node: node})
	if err != nil {
		return measure.Report{}, errNoWay
	}
	report := a.Minute(start)
	loads, err := g.c.cpuLoads(ctx)
	for id, guest := range report.Guests {
		if load, ok := loads[id]; ok {
			guest.CPU = load
		}
	}
	return report, err
}

func (g guests) Load(node string) (cloud.NodeLoad, error) {
	a, err := g.agent(cloud.Instance{Node: node})
	if err != nil {
		return cloud.NodeLoad{}, errNoWay
	}
	current := a.Load()
	loads, err := g.c.cpuLoads(context.Background())
	for id, guest := range current.Guests {
		if load, ok := loads[id]; ok {
			guest.CPU = load
			current.Guests[id] = guest
		}
	}
	return current, err
}

// SetResponsive decides whether an instance passes its instance status check, until it next boots. One that does not
// also fails the health checks of load balancers.
func (c *Cloud) SetResponsive(ctx context.Context, id string, responsive bool) error {
	defer c.recheck()
	return c.Write(ctx, func(ctx context.Context, tx store.Tx) error {
		i, ok, err := ec2.Instances.Find(ctx, tx, id)
		if !ok {
			return err
		}
		i.SetResponsive(responsive, tx.Now())
		return ec2.Instances.Put(ctx, tx, i)
	})
}

// recheck applies a change of an instance's health.
func (c *Cloud) recheck() {
	c.loads.mu.Lock()
	c.loads.shares = nil
	c.loads.mu.Unlock()
	for _, h := range c.Hosts() {
		h.Balancers.Recheck()
	}
}
