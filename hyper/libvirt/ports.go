package libvirt

import (
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
)

const (
	// builtInDevices have a PCIe port in every guest: the serial channel, the random number
	// generator and the balloon.
	builtInDevices = 3

	// defaultSparePorts are left for hot plug when the machine's limit is not known.
	defaultSparePorts = 9
)

// controllers has a PCIe root port for every device that m may come to have. A running q35
// cannot get more ports.
func controllers(m hyper.Machine) []libvirtxml.DomainController {
	devices := len(m.Disks) + len(m.NICs)
	if m.MaxDevices == 0 {
		devices += defaultSparePorts
	}
	out := []libvirtxml.DomainController{{Type: "usb", Model: "none"},
		{Type: "pci", Index: new(uint(0)), Model: "pcie-root"}}
	for i := range uint(max(devices, m.MaxDevices) + builtInDevices) {
		out = append(out, libvirtxml.DomainController{Type: "pci", Index: new(i + 1), Model: "pcie-root-port"})
	}
	return out
}

// portAfterRoot returns a free port behind that of the root disk, or nil to let libvirt choose.
// libvirt takes the first, which an interface may have left. Linux names disks in the order of their
// ports, so a volume there would become vda when the guest reboots.
func portAfterRoot(have *libvirtxml.DomainDeviceList) *libvirtxml.DomainAddress {
	used := map[uint]bool{}
	use := func(a *libvirtxml.DomainAddress) (bus uint) {
		if a != nil && a.PCI != nil && a.PCI.Bus != nil {
			bus = *a.PCI.Bus
		}
		used[bus] = true
		return bus
	}
	var root uint
	for i, disk := range have.Disks {
		if bus := use(disk.Address); i == 0 {
			root = bus
		}
	}
	for _, x := range have.Interfaces {
		use(x.Address)
	}
	for _, x := range have.Controllers {
		use(x.Address)
	}
	for _, x := range have.Hostdevs {
		use(x.Address)
	}
	for _, x := range have.RNGs {
		use(x.Address)
	}
	if have.MemBalloon != nil {
		use(have.MemBalloon.Address)
	}
	for _, c := range have.Controllers {
		if c.Model == "pcie-root-port" && c.Index != nil && *c.Index > root && !used[*c.Index] {
			return &libvirtxml.DomainAddress{PCI: &libvirtxml.DomainAddressPCI{
				Domain: new(uint(0)), Bus: c.Index, Slot: new(uint(0)), Function: new(uint(0))}}
		}
	}
	return nil
}
