package host

import (
	"cmp"
	"fmt"
	"maps"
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
	return describeDevices(pci.System, c.PCIDevices)
}

func describeDevices(h pci.Host, devices []cloud.NodeDevice) []cloud.NodeDevice {
	all, offered := slices.Clone(devices), pciAddresses(devices)
	for n := range all {
		all[n].ID = h.CardID(all[n].Address)
		if _, problem := inspectPCI(h, all[n].Address, offered); problem != nil {
			all[n].Problem = problem.What
		}
	}
	return all
}

// checkPCI checks the devices that the node offers, and points out others that it could.
func checkPCI(h pci.Host, devices []cloud.NodeDevice) (found []admin.Finding) {
	offered := pciAddresses(devices)
	seen, usable := slices.Clone(offered), map[string][]pci.Group{}
	for _, d := range devices {
		group, problem := inspectPCI(h, d.Address, offered)
		if seen = append(seen, group.Functions...); problem != nil {
			found = append(found, admin.Finding{What: "node: " + problem.Error(), Fix: problem.Fix})
			continue
		}
		usable[d.Model] = append(usable[d.Model], group)
		found = append(found, admin.Finding{OK: true, What: fmt.Sprintf("node: guests can have the %s (%s) at %s", d.Model,
			h.ID(d.Address), strings.Join(group.Functions, " and "))})
	}
	for _, model := range slices.Sorted(maps.Keys(usable)) {
		found = slices.Concat(found, checkBARs(h, model, usable[model]),
			describeGPUTypes(describeDevices(h, devices), model))
	}
	if len(usable) > 0 && !h.RemapsInterrupts() {
		found = append(found, admin.Finding{What: "node: the IOMMU does not remap interrupts, which VFIO requires",
			Fix: "enable interrupt remapping in the firmware, and remove intremap=off from the kernel's command line"})
	}
	for _, address := range h.Discover() {
		if slices.Contains(seen, address) || libvirt.OnXen() {
			continue
		}
		model := cmp.Or(cloud.GPUModel(h.CardID(address)), "MODEL")
		f := admin.Finding{OK: true, Note: true, Fix: "to offer it, add " + model + "=" + address + " to --pci-devices",
			What: fmt.Sprintf("node: the PCI device %s (%s) is not offered to guests", address, h.ID(address))}
		group, problem := h.Inspect(address, offered)
		if problem != nil {
			f.What, f.Fix = f.What+", and "+problem.What, problem.Fix
		}
		found, seen = append(found, f), append(seen, group.Functions...)
	}
	return found
}

// checkBARs warns if a guest's firmware could not place all the cards of a model that one instance can have.
func checkBARs(h pci.Host, model string, cards []pci.Group) (found []admin.Finding) {
	for _, limit := range h.Limits(cards[:min(len(cards), cloud.MaxTypeDevices)]) {
		firmware, fix := "BIOS", "use instance types with fewer devices"
		if limit.UEFI {
			firmware, fix = "UEFI", fix+", or turn off Resizable BAR in the host's firmware"
		}
		found = append(found, admin.Finding{OK: true, Note: true, Fix: fix, What: fmt.Sprintf(
			"node: a %s guest can use at most %d of the %s devices: %s", firmware, limit.Cards, model, limit.Why)})
	}
	return found
}

// describeGPUTypes names the built-in instance families that use the devices of a model.
func describeGPUTypes(devices []cloud.NodeDevice, model string) []admin.Finding {
	var families []string
	for _, t := range cloud.NewTypes().All() {
		if family, _, _ := strings.Cut(t.Name, "."); t.Devices.Among(devices).Model == model {
			families = append(families, family)
		}
	}
	if families == nil {
		return nil
	}
	return []admin.Finding{{OK: true, What: fmt.Sprintf("node: the %s devices suit EC2's %s types", model,
		strings.Join(slices.Compact(families), " and "))}}
}
