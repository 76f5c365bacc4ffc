package host

import (
	"fmt"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/hyper/libvirt"
	"eucad/hyper/pci"
	"eucad/roles/config"
	"eucad/store/cloud"
)

func pciAddresses(devices []cloud.NodeDevice) (all []string) {
	for _, d := range devices {
		all = append(all, d.Address)
	}
	return all
}

func inspectPCI(h pci.Host, address string, offered []string) (pci.Group, *pci.Problem) {
	if libvirt.OnXen() {
		return pci.Group{}, &pci.Problem{Address: address, What: "cannot be passed to a Xen guest",
			Fix: "use KVM, or remove --pci-devices"}
	}
	return h.Inspect(address, offered)
}

// offeredDevices returns those of --pci-devices, with their current problems.
func offeredDevices(c config.Config) []cloud.NodeDevice {
	if c.Hypervisor == "sim" {
		return c.PCIDevices
	}
	all, offered := slices.Clone(c.PCIDevices), pciAddresses(c.PCIDevices)
	for n := range all {
		if _, problem := inspectPCI(pci.System, all[n].Address, offered); problem != nil {
			all[n].Problem = problem.What
		}
	}
	return all
}

// checkPCI checks the devices that the node offers, and points out others that it could.
func checkPCI(h pci.Host, devices []cloud.NodeDevice) (found []admin.Finding) {
	offered := pciAddresses(devices)
	seen, usable := slices.Clone(offered), false
	for _, d := range devices {
		group, problem := inspectPCI(h, d.Address, offered)
		if seen = append(seen, group.Functions...); problem != nil {
			found = append(found, admin.Finding{What: "node: " + problem.Error(), Fix: problem.Fix})
			continue
		}
		usable = true
		found = append(found, admin.Finding{OK: true, What: fmt.Sprintf("node: guests can have the %s (%s) at %s", d.Model,
			h.ID(d.Address), strings.Join(group.Functions, " and "))})
	}
	if usable && !h.RemapsInterrupts() {
		found = append(found, admin.Finding{What: "node: the IOMMU does not remap interrupts, which VFIO requires",
			Fix: "enable interrupt remapping in the firmware, and remove intremap=off from the kernel's command line"})
	}
	for _, address := range h.Discover() {
		if slices.Contains(seen, address) || libvirt.OnXen() {
			continue
		}
		f := admin.Finding{OK: true, Note: true, Fix: "to offer it, add MODEL=" + address + " to --pci-devices",
			What: fmt.Sprintf("node: the PCI device %s (%s) is not offered to guests", address, h.ID(address))}
		group, problem := h.Inspect(address, offered)
		if problem != nil {
			f.What, f.Fix = f.What+", and "+problem.What, problem.Fix
		}
		found, seen = append(found, f), append(seen, group.Functions...)
	}
	return found
}
