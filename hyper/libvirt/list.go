package libvirt

import (
	"context"
	"fmt"
	"maps"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
)

// List reports every machine of ours, running or not, in the order of their ids.
func (d *Driver) List(ctx context.Context) ([]hyper.Status, error) {
	running, err := d.domains(ctx)
	if err != nil {
		return nil, fmt.Errorf("list machines: %w", err)
	}
	d.mu.Lock()
	known := make(map[string]record, len(d.recs))
	for id, r := range d.recs {
		known[id] = *r
	}
	d.mu.Unlock()
	var out []hyper.Status
	for _, id := range slices.Sorted(maps.Keys(known)) {
		r := known[id]
		dom, ok := running[id]
		delete(running, id)
		if !ok && r.state.alive() {
			// It ended unseen, or began after the domains were listed.
			_, alive, err := d.find(ctx, id, r.machine.Machine.UUID)
			if err != nil {
				return nil, err
			}
			if !alive {
				d.noteEnd(id)
				r = d.record(id)
			}
		}
		s := listed(r)
		if ok && !r.state.alive() && dom.Name == id { // started, but we were killed before we noted it
			half, err := d.endHalf(ctx, id, dom)
			if err != nil {
				return nil, err
			}
			if !half {
				s.State, s.Boot = hyper.Running, r.machine.Machine.Boot
			}
		}
		out = append(out, s)
	}
	return d.withUnrecorded(ctx, out, running)
}

// withUnrecorded adds to a list those domains that are ours though we have no record of them.
func (d *machines) withUnrecorded(
	ctx context.Context, out []hyper.Status, running map[string]golibvirt.Domain,
) ([]hyper.Status, error) {
	for id, dom := range running {
		n, err := d.note(ctx, dom)
		if err != nil {
			return nil, fmt.Errorf("list machines: %s: %w", id, err)
		}
		if n.Dir == d.machineDir(id) {
			out = append(out, hyper.Status{ID: id, State: hyper.Running, Boot: n.Boot, Meta: []byte(n.Meta)})
		}
	}
	return out, nil
}

// domains returns the running domains whose names are a machine's.
func (d *machines) domains(ctx context.Context) (map[string]golibvirt.Domain, error) {
	var all []golibvirt.Domain
	err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
		var err error
		all, _, err = l.ConnectListAllDomains(1, golibvirt.ConnectListDomainsActive)
		return err
	})
	if err != nil {
		return nil, err
	}
	ours := map[string]golibvirt.Domain{}
	for _, dom := range all {
		if hyper.CheckID(dom.Name) == nil && dom.UUID != (golibvirt.UUID{}) {
			ours[dom.Name] = dom
		}
	}
	return ours, nil
}

// status is what is kept of a machine, as the driver's user sees it.
func status(r record) hyper.Status {
	return hyper.Status{
		ID: r.machine.Machine.ID, State: r.state.State, Boot: r.state.Boot,
		Since: r.state.Since, Meta: r.machine.Machine.Meta, Paused: r.marks&paused != 0 && r.state.alive(),
	}
}

// listed is status with what only List tells.
func listed(r record) hyper.Status {
	s := status(r)
	s.Service, s.Disposable = r.machine.Machine.Service != nil, r.machine.Machine.Disposable()
	for _, disk := range r.machine.Machine.Disks {
		if disk.Epoch != 0 {
			s.Volumes = append(s.Volumes, disk.ID)
		}
	}
	return s
}
