package libvirt

import (
	"context"
	"io"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/attach"
	"eucad/hyper/control"
)

// adaptToService reduces a domain to what a service guest needs. Nothing in it names the machine but its MAC, because
// its memory may become a template.
func adaptToService(d *libvirtxml.Domain, m hyper.Machine) {
	d.SysInfo, d.OS.SMBios = nil, nil
	d.OnReboot = "destroy" // it would come back without its identity
	if d.Type == "qemu" {
		// With these, an emulated guest copies memory byte by byte, and has another level of page tables to walk.
		d.CPU.Features = append(d.CPU.Features, libvirtxml.DomainCPUFeature{Policy: "disable", Name: "erms"},
			libvirtxml.DomainCPUFeature{Policy: "disable", Name: "la57"})
	}
	x := d.Devices
	x.Graphics, x.Videos = nil, nil
	x.Channels[0].Target.VirtIO.Name = control.PortName

	own := x.Disks[0]
	own.Serial, x.Disks = control.ScratchSerial, nil
	if m.Service.Durable {
		own.Serial = control.DataSerial
	}
	for n, shared := range m.Service.Disks {
		disk := qemuDisk(m, hyper.Disk{ID: shared.Serial, Path: shared.Path, Format: "raw",
			Target: "vd" + hyper.DiskLetters(n)})
		disk.ReadOnly, disk.Driver.Discard = &libvirtxml.DomainDiskReadOnly{}, ""
		disk.Source.File.SecLabel = []libvirtxml.DomainDeviceSecLabel{{Model: "dac", Relabel: "no"}}
		x.Disks = append(x.Disks, disk)
	}
	x.Disks = append(x.Disks, own)

	// Nothing is ever plugged in, and each PCIe port slows the boot, so all devices sit on the root bus.
	slot := uint(1)
	next := func() *libvirtxml.DomainAddress {
		slot++
		return &libvirtxml.DomainAddress{PCI: &libvirtxml.DomainAddressPCI{
			Domain: new(uint(0)), Bus: new(uint(0)), Slot: new(slot), Function: new(uint(0))}}
	}
	for n := range x.Disks {
		x.Disks[n].Address = next()
	}
	for n := range x.Interfaces {
		x.Interfaces[n].Address = next()
	}
	x.RNGs[0].Address, x.MemBalloon.Address = next(), next()
	x.Controllers = []libvirtxml.DomainController{{Type: "usb", Model: "none"},
		{Type: "pci", Index: new(uint(0)), Model: "pcie-root"}, {Type: "virtio-serial", Address: next()}}
}

// isPack reports whether a disk is a hyper.SharedDisk.
func isPack(x libvirtxml.DomainDisk) bool {
	return x.Device == "disk" && x.ReadOnly != nil && !isSeed(x)
}

// openControl connects to the control port of a service guest. Before the first caller gets it, the guest may be saved
// as a template.
func (d *Driver) openControl(
	ctx context.Context, dom golibvirt.Domain, x *libvirtxml.Domain,
) (io.ReadWriteCloser, error) {
	path := controlSocket(x)
	if path == "" {
		return nil, attach.Refusal("the instance has no control port")
	}
	unlock, err := d.attaching.lock(ctx, dom.Name)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if err := d.saveTemplate(ctx, dom, d.root+path); err != nil {
		return nil, err
	}
	d.templates.markUsed(dom.Name)
	return dialSocket(ctx, d.root+path)
}

// controlSocket returns the path of a running domain's control port, or "".
func controlSocket(x *libvirtxml.Domain) string {
	for _, c := range x.Devices.Channels {
		if c.Target != nil && c.Target.VirtIO != nil && c.Target.VirtIO.Name == control.PortName && c.Source.UNIX != nil {
			return c.Source.UNIX.Path
		}
	}
	return ""
}
