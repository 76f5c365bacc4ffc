package libvirt

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/pci"
)

// passThrough resets the PCI devices of m, and adds them to its domain. Until the caller calls release, which it must
// also after an error, no other machine can start with them. By then QEMU has them open.
func (d *Driver) passThrough(ctx context.Context, x *libvirtxml.Domain, m hyper.Machine) (release func(), err error) {
	var unlocks []func()
	release = func() {
		for _, unlock := range unlocks {
			unlock()
		}
	}
	for _, address := range slices.Compact(slices.Sorted(slices.Values(m.PCI))) {
		unlock, err := d.pciLocks.lock(ctx, address)
		if err != nil {
			return release, err
		}
		unlocks = append(unlocks, unlock)
		group, err := d.resetPCI(address)
		if err == nil {
			err = addHostdevs(x, group.Functions)
		}
		if err != nil {
			return release, fmt.Errorf("start machine %s: %w", m.ID, err)
		}
	}
	return release, nil
}

func (d *Driver) resetPCI(address string) (pci.Group, error) {
	if !slices.Contains(d.offeredPCI, address) {
		return pci.Group{}, hyper.UnusablePCI(address, "is no longer offered by its host")
	}
	group, problem := pci.System.Inspect(address, d.offeredPCI)
	if problem != nil {
		return group, hyper.UnusablePCI(address, problem.What)
	}
	err := pci.System.Reset(group)
	if problem, ok := errors.AsType[*pci.Problem](err); ok {
		return group, fmt.Errorf("%w (%v)", hyper.UnusablePCI(problem.Address, problem.What), err)
	}
	if errors.Is(err, pci.ErrBusy) {
		return group, hyper.BusyPCI(address)
	}
	return group, err
}

// addHostdevs adds the sorted functions of an IOMMU group. Each card gets a new root port, and keeps its functions
// together, as drivers expect.
func addHostdevs(x *libvirtxml.Domain, functions []string) error {
	var port, function uint
	for _, c := range x.Devices.Controllers {
		if c.Type == "pci" && c.Index != nil {
			port = max(port, *c.Index)
		}
	}
	for n, address := range functions {
		host := &libvirtxml.DomainAddressPCI{Domain: new(uint), Bus: new(uint), Slot: new(uint), Function: new(uint)}
		if _, err := fmt.Sscanf(address, "%x:%x:%x.%x", host.Domain, host.Bus, host.Slot, host.Function); err != nil {
			return hyper.UnusablePCI(address, "has no PCI address")
		}
		if function++; n == 0 || pci.Slot(address) != pci.Slot(functions[n-1]) {
			port, function = port+1, 0
			x.Devices.Controllers = append(x.Devices.Controllers,
				libvirtxml.DomainController{Type: "pci", Index: new(port), Model: "pcie-root-port"})
		}
		guest := &libvirtxml.DomainAddressPCI{Domain: new(uint), Bus: new(port), Slot: new(uint), Function: new(function)}
		if function == 0 {
			guest.MultiFunction = "on"
		}
		x.Devices.Hostdevs = append(x.Devices.Hostdevs, libvirtxml.DomainHostdev{
			Managed: "no", // see package pci
			SubsysPCI: &libvirtxml.DomainHostdevSubsysPCI{Driver: &libvirtxml.DomainHostdevSubsysPCIDriver{Name: "vfio"},
				Source: &libvirtxml.DomainHostdevSubsysPCISource{Address: host}},
			Address: &libvirtxml.DomainAddress{PCI: guest},
		})
	}
	if b := x.Devices.MemBalloon; b != nil { // VFIO pins all memory, so the guest can return none
		b.FreePageReporting = ""
	}
	for _, iommu := range x.Devices.IOMMUs { // see allowManyCPUs
		// QEMU refuses VFIO without caching mode, and the default 39 bits reach only 512 GiB.
		iommu.Driver.CachingMode, iommu.Driver.AWBits = "on", 48
	}
	if x.CPU.Mode == cpuHostModel { // it never migrates, and a GPU's memory windows need the host's address width
		x.CPU.Mode, x.CPU.MaxPhysAddr = cpuPassthrough, nil
		x.Features.PMU = &libvirtxml.DomainFeatureState{State: "off"} // as for other guests
	}
	return nil
}
