package sim

import (
	"errors"
	"fmt"
	"slices"

	"eucad/hyper"
)

// hotPlug opens the disks that a running machine gains, and closes those that it loses. It takes a disk that cannot
// be opened out of now, so that the next Apply tries again. It holds d.mu.
func (d *Driver) hotPlug(was, now *machine, m hyper.Machine) error {
	is := func(id string) func(diskFacts) bool { return func(f diskFacts) bool { return f.ID == id } }
	for _, disk := range was.Disks {
		if slices.ContainsFunc(now.Disks, is(disk.ID)) {
			continue
		}
		if d.unplugged++; d.volumes != nil {
			d.volumes.close(disk.ID, d.name)
		}
	}
	if d.volumes == nil {
		return nil
	}
	var partial hyper.DeviceError
	for _, disk := range m.Disks {
		if id := lentAs(disk); !slices.ContainsFunc(was.Disks, is(id)) || !d.volumes.knows(id) {
			if err := d.open(hyper.Machine{ID: m.ID, Disks: []hyper.Disk{disk}}); err != nil {
				partial.Err = errors.Join(partial.Err, fmt.Errorf("attach %s to machine %s: %w", disk.ID, m.ID, err))
				now.Disks = slices.DeleteFunc(now.Disks, is(id))
				continue
			}
		}
		partial.Disks = append(partial.Disks, disk.ID)
	}
	if partial.Err == nil {
		return nil
	}
	for _, n := range m.NICs {
		partial.Taps = append(partial.Taps, n.Tap)
	}
	return &partial
}

// knows reports whether the server has a lease on record. It has none for machines that have outlived a process.
func (v *Volumes) knows(volume string) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.leases[volume].epoch > 0
}
