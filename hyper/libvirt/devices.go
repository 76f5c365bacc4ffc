package libvirt

import (
	"context"
	"errors"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
)

// setDevices gives a running domain the disks and interfaces of m, and detaches the others.
// A device that fails does not block the rest: the error is then a hyper.DeviceError.
func (d *Driver) setDevices(ctx context.Context, m hyper.Machine, dom golibvirt.Domain) error {
	var diskErr, nicErr error
	if r := d.record(m.ID); !slices.Equal(r.machine.Machine.Disks, m.Disks) {
		diskErr = d.setDisks(ctx, r, m, dom)
	}
	if r := d.record(m.ID); !slices.Equal(r.machine.Machine.NICs, m.NICs) {
		nicErr = d.setNICs(ctx, r, m, dom, interfacesOf(m))
	}
	if diskErr == nil && nicErr == nil {
		return nil
	}
	partial := &hyper.DeviceError{Err: errors.Join(diskErr, nicErr)}
	have, err := d.disks(ctx, dom)
	if err != nil {
		return partial.Err
	}
	now := d.record(m.ID).machine.Machine
	for _, disk := range now.Disks {
		if have[disk.ID] != nil || diskIndex(m.Disks, disk.ID) < 0 { // the latter is still being closed
			partial.Disks = append(partial.Disks, disk.ID)
		}
	}
	for _, disk := range m.Leaving { // never reported as gone while the guest has it
		if have[disk.ID] != nil && !slices.Contains(partial.Disks, disk.ID) {
			partial.Disks = append(partial.Disks, disk.ID)
		}
	}
	for _, n := range now.NICs {
		partial.Taps = append(partial.Taps, n.Tap)
	}
	return partial
}
