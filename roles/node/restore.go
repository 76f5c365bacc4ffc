package node

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"eucad/hyper"
	"eucad/roles/plan"
)

// restoreOnce loads the saved plan, if that has not happened.
func (a *Agent) restoreOnce() error {
	a.restored.Do(func() {
		if a.opt.Keep != "" {
			a.restored.err = a.restore(a.opt.Keep)
		}
	})
	return a.restored.err
}

// restoreFor keeps a Partial plan from overtaking the saved one, which has the rest.
func (a *Agent) restoreFor(b plan.Batch) error {
	if !b.Partial {
		return nil
	}
	return a.restoreOnce()
}

// holdUnplanned keeps a Partial plan from taking the network of running guests, if the host has lost its saved one.
func (a *Agent) holdUnplanned() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.told == 0 {
		a.net.hold(a.opt.Driver != nil)
	}
}

// keepMachines begins a Partial plan. The restored front end knows no status yet. a.mu is held.
func (a *Agent) keepMachines() {
	for id, m := range a.machines {
		m.kept = true
		a.enqueue(id, m)
	}
}

// NoteContact records that the front end which has sent the plan is alive. The time is the wall's, which also passes
// while the host sleeps.
func (a *Agent) NoteContact() { a.contact.Store(a.clock.Wall().UnixMilli()) }

// Holdings returns those of the current plan.
func (a *Agent) Holdings() (hyper.Holdings, error) {
	if err := a.restoreOnce(); err != nil {
		return hyper.Holdings{}, err
	}
	h := hyper.Holdings{Guests: map[string]hyper.PlannedGuest{}, Addresses: a.net.publicAddresses()}
	if at := a.contact.Load(); at != 0 {
		h.Silence = a.clock.Wall().Sub(time.UnixMilli(at))
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	for id, m := range a.machines {
		if !m.want.Ended {
			h.Guests[id] = hyper.PlannedGuest{Running: m.want.Power == hyper.On, Boot: m.want.Boot, Meta: m.want.Meta,
				Disks: slices.DeleteFunc(slices.Clone(m.want.Disks), func(d hyper.Disk) bool { return d.Epoch == 0 })}
		}
	}
	return h, nil
}

func (n *network) publicAddresses() (all []netip.Addr) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, vpc := range n.vpcs {
		for _, iface := range vpc.Ifaces {
			all = slices.AppendSeq(all, maps.Keys(iface.Port.Publics()))
		}
		for _, nat := range vpc.Nats {
			all = append(all, nat.Source)
		}
	}
	return all
}
