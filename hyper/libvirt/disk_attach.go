package libvirt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/control"
	"eucad/store/base/crash"
)

// errHoldsDisk says that a guest has yet to let go of a disk.
var errHoldsDisk = errors.New("the guest has not released the disk yet")

// setDisks gives a running domain the disks that m has, and detaches the others. It detaches first,
// to free ports, and records what it achieved even if some disks fail. An earlier call may have
// been interrupted, so it asks the domain what it has.
func (d *Driver) setDisks(ctx context.Context, r record, m hyper.Machine, dom golibvirt.Domain) error {
	have, err := d.disks(ctx, dom)
	if err != nil {
		return err
	}
	was := r.machine.Machine.Disks
	var errs []error
	refused := map[string]error{} // by the id of each disk that is to go
	for id, x := range have {
		// One that is not recorded was attached by an eucad that died, and its connection may have
		// ended then. It is attached again.
		if diskIndex(m.Disks, id) < 0 || diskIndex(was, id) < 0 {
			refused[id] = d.detachDisk(ctx, id, x, dom)
		}
	}
	if len(refused) > 0 { // libvirt only asks the guest
		if have, err = d.disks(ctx, dom); err != nil {
			return err
		}
	}
	var now []hyper.Disk
	for _, disk := range m.Disks {
		var err error
		switch at := diskIndex(was, disk.ID); {
		case have[disk.ID] == nil:
			err = d.attachDisk(ctx, m, disk, dom)
		case at < 0:
			continue
		default:
			if err = d.changeDisk(ctx, m, was[at], disk, dom); err != nil {
				now = append(now, was[at])
			}
		}
		if errs = append(errs, err); err == nil {
			now = append(now, disk)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(refused)) {
		if have[id] == nil {
			continue
		}
		errs = append(errs, fmt.Errorf("detach %s from machine %s: %w", id, m.ID, errors.Join(errHoldsDisk, refused[id])))
		if at := diskIndex(was, id); at >= 0 {
			now = append(now, was[at])
		}
	}
	for _, disk := range was {
		if have[disk.ID] != nil || diskIndex(m.Disks, disk.ID) >= 0 {
			continue
		}
		if err := d.awaitClosed(ctx, dom); err != nil {
			errs = append(errs, fmt.Errorf("detach %s from machine %s: QEMU has not closed it: %w", disk.ID, m.ID, err))
			now = append(now, disk)
		}
	}
	if !slices.Equal(was, now) {
		r.machine.Machine.Disks = now
		errs = append(errs, d.keepMachine(r))
	}
	return errors.Join(errs...)
}

func diskIndex(disks []hyper.Disk, id string) int {
	return slices.IndexFunc(disks, func(d hyper.Disk) bool { return d.ID == id })
}

// detachDisk asks the guest to release a disk.
func (d *Driver) detachDisk(ctx context.Context, id string, x *libvirtxml.DomainDisk, dom golibvirt.Domain) error {
	xml, err := x.Marshal()
	if err != nil {
		return err
	}
	crash.Before("detach", id)
	defer crash.After("detach", id)
	return d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
		return l.DomainDetachDeviceFlags(dom, xml, uint32(golibvirt.DomainDeviceModifyLive))
	})
}

// awaitClosed waits until QEMU has closed the disks that libvirt has stopped listing. Closing flushes a disk, which
// needs its volume server. libvirt holds the domain's job lock meanwhile, so any monitor command waits for that.
func (d *Driver) awaitClosed(ctx context.Context, dom golibvirt.Domain) error {
	return d.monitor(ctx, dom, "query-status", nil, nil)
}

// changeDisk applies the new size and I/O limits of an attached disk.
func (d *Driver) changeDisk(ctx context.Context, m hyper.Machine, was, disk hyper.Disk, dom golibvirt.Domain) error {
	if was.SizeBytes < disk.SizeBytes {
		if err := d.resizeDisk(ctx, m.ID, disk, dom); err != nil {
			return err
		}
	}
	if was.Bytes != disk.Bytes || was.Ops != disk.Ops {
		return d.paceDisk(ctx, m, disk, dom)
	}
	return nil
}

// disks returns a domain's disks by the ids of their volumes.
func (d *Driver) disks(ctx context.Context, dom golibvirt.Domain) (map[string]*libvirtxml.DomainDisk, error) {
	x, err := d.devices(ctx, dom)
	if err != nil {
		return nil, err
	}
	return disksByVolume(x.Disks), nil
}

func disksByVolume(disks []libvirtxml.DomainDisk) map[string]*libvirtxml.DomainDisk {
	out := map[string]*libvirtxml.DomainDisk{}
	for i, x := range disks {
		switch s := x.Serial; {
		case s == control.DataSerial:
			out[x.Source.Network.Name] = &disks[i]
		case len(s) > 3 && !isPack(x):
			out[s[:3]+"-"+s[3:]] = &disks[i] // as serialOf has it
		}
	}
	return out
}

func (d *Driver) attachDisk(ctx context.Context, m hyper.Machine, disk hyper.Disk, dom golibvirt.Domain) error {
	if disk.Epoch == 0 {
		return fmt.Errorf("%w: %s is a local file, which cannot be attached to a running machine", hyper.ErrInvalid,
			disk.ID)
	}
	have, err := d.definition(ctx, dom)
	if err != nil {
		return err
	}
	x := qemuDisk(m, disk)
	x.Address = portAfterRoot(cmp.Or(have.Devices, &libvirtxml.DomainDeviceList{}))
	if have.IOThreads == 0 { // started by eucad 0.11.0
		x.Driver.IOThread = nil
	}
	xml, err := x.Marshal()
	if err != nil {
		return err
	}
	crash.Before("attach", disk.ID)
	err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
		return l.DomainAttachDeviceFlags(dom, xml, uint32(golibvirt.DomainDeviceModifyLive))
	})
	crash.After("attach", disk.ID)
	if err == nil {
		err = d.bePatient(ctx, dom, disk)
	}
	if err != nil {
		return fmt.Errorf("attach %s to machine %s: %w", disk.ID, m.ID, err)
	}
	return nil
}

// resizeDisk tells a guest that its disk has grown. QEMU learns that from the volume server
// when it connects, and does so by itself only when the guest asks for something.
func (d *Driver) resizeDisk(ctx context.Context, id string, disk hyper.Disk, dom golibvirt.Domain) error {
	err := d.reconnect(ctx, dom, disk)
	if err == nil {
		err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
			return l.DomainBlockResize(dom, disk.Target, uint64(disk.SizeBytes), golibvirt.DomainBlockResizeBytes)
		})
	}
	if err != nil {
		return fmt.Errorf("grow %s of machine %s: %w", disk.ID, id, err)
	}
	return nil
}

// paceDisk has QEMU hold a disk to what its volume may take now.
func (d *Driver) paceDisk(ctx context.Context, m hyper.Machine, disk hyper.Disk, dom golibvirt.Domain) error {
	x := pace(m.Shares, disk)
	if x == nil {
		x = &libvirtxml.DomainDiskIOTune{}
	}
	var params []golibvirt.TypedParam
	for _, p := range []struct {
		name  string
		value uint64
	}{
		{"total_bytes_sec", x.TotalBytesSec}, {"total_iops_sec", x.TotalIopsSec},
		{"total_bytes_sec_max", x.TotalBytesSecMax}, {"total_iops_sec_max", x.TotalIopsSecMax},
	} {
		params = append(params, golibvirt.TypedParam{Field: p.name, Value: *golibvirt.NewTypedParamValueUllong(p.value)})
	}
	return d.signal(ctx, m.ID, "set disk I/O limits of", func(l *golibvirt.Libvirt) error {
		return l.DomainSetBlockIOTune(dom, disk.Target, params, uint32(golibvirt.DomainAffectLive))
	})
}
