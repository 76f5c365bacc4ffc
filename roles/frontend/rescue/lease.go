package rescue

import (
	"cmp"
	"context"
	"sync"
	"time"

	"eucad/roles/plan"
)

// watchEvery is how often leases are looked at.
const watchEvery = time.Second

// leases tell when nodes were last heard of, by what passes.
type leases struct {
	start time.Time // of the front end
	heard map[string]time.Time
	own   map[string]bool // nodes that this process plays itself: they are there
}

// silence returns for how long nothing was heard of a node. A front end that
// has just started was away itself: it has heard nothing since then, and not
// before.
func silence(start, heard, now time.Time) time.Duration {
	if heard.IsZero() {
		heard = start
	}
	return now.Sub(heard)
}

// Own notes that this process plays these nodes itself.
func (r *Rescuer) Own(names ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range names {
		r.leases.own[n] = true
	}
}

// Disown undoes Own for a simulated node that has failed.
func (r *Rescuer) Disown(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.leases.own, name)
}

// Renew notes that the node name is heard of now.
func (r *Rescuer) Renew(name string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.leases.heard[name] = r.clock.Now()
}

// Silence returns for how long nothing was heard of the host name.
func (r *Rescuer) Silence(name string) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.leases.own[name] {
		return 0
	}
	return silence(r.leases.start, r.leases.heard[name], r.clock.Now())
}

// known reports whether the node name was heard of since the front end started.
func (r *Rescuer) known(name string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return !r.leases.heard[name].IsZero()
}

// Watch notes which nodes are heard of and which are not, and replaces lost gateways, until ctx ends.
func (r *Rescuer) Watch(ctx context.Context) error {
	r.mu.Lock()
	r.leases.start = r.clock.Now() // hosts could not reach this front end before, however long it took to open
	r.mu.Unlock()
	var gateways sync.WaitGroup
	defer gateways.Wait()
	if r.opt.Fencer != nil {
		gateways.Go(func() { r.watchGateways(ctx) })
	}
	ticks, stop := r.clock.Tick(watchEvery)
	defer stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
		if err := r.recordContacts(ctx); ctx.Err() == nil {
			r.db.Troubles().Note("recording which nodes are reachable", err, "")
		}
	}
}

// recordContacts stores which nodes are lost or back, and when the others were last heard. It returns the first error.
func (r *Rescuer) recordContacts(ctx context.Context) error {
	nodes, err := r.nodes.all(ctx)
	for _, n := range nodes {
		here := r.Silence(n.Name) < plan.LeaseTime
		// One that was lost is still, after a restart, until it is heard of.
		if !here && !n.Lost || here && r.known(n.Name) && n.Lost {
			err = cmp.Or(err, r.Heard(ctx, n.Name, here))
		}
	}
	return cmp.Or(err, r.refreshSeen(ctx, nodes))
}
