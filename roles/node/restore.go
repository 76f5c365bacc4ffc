package node

import (
	"slices"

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

// PlannedDisks returns the disks on volume servers of each guest that the plan has here.
func (a *Agent) PlannedDisks() (map[string][]hyper.Disk, error) {
	if err := a.restoreOnce(); err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	all := map[string][]hyper.Disk{}
	for id, m := range a.machines {
		if !m.want.Ended {
			all[id] = slices.DeleteFunc(slices.Clone(m.want.Disks), func(d hyper.Disk) bool { return d.Epoch == 0 })
		}
	}
	return all, nil
}
