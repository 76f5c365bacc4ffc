// Package pci finds the PCI devices that a host can pass through to guests by VFIO, and resets them.
//
// A guest gets a whole IOMMU group, which is the smallest set of functions that the hardware isolates. The operator
// binds the group to vfio-pci. eucad never changes a driver, so a mistyped address cannot take the host's disk or
// network away, and no host driver meets a device that a tenant has programmed.
//
// The kernel lets only one process open a group. That is the last guard against two guests on one device, and it
// holds whatever eucad has forgotten.
package pci

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A Host is the directory that has sys, proc and dev.
type Host string

// System is this machine.
const System Host = "/"

const (
	devicesDir = "sys/bus/pci/devices"
	vfioDriver = "vfio-pci"
)

// Prefixes of class codes (PCI Code and ID Assignment Specification, section 1).
const (
	classDisplay     = "0x03"
	classHostBridge  = "0x0600"
	classPCIBridge   = "0x0604"
	classAccelerator = "0x12"
)

// A Problem is why no guest can have a device.
type Problem struct {
	Address string
	What    string // completes "the PCI device ADDRESS …"
	Fix     string
}

func (p *Problem) Error() string { return "the PCI device " + p.Address + " " + p.What }

// ErrBusy is in the chain of the error for a device that a guest or another process has open.
var ErrBusy = errors.New("its IOMMU group is in use")

// A Group is what a guest gets: a device's IOMMU group, and any others that the device's reset affects.
type Group struct {
	Device    string   // the address by which it is offered
	Functions []string // all addresses in order, without bridges
}

func (h Host) path(parts ...string) string { return filepath.Join(string(h), filepath.Join(parts...)) }

func (h Host) exists(parts ...string) bool {
	_, err := os.Stat(h.path(parts...))
	return err == nil
}

// read returns a file's text, or "".
func (h Host) read(parts ...string) string {
	b, _ := os.ReadFile(h.path(parts...))
	return strings.TrimSpace(string(b))
}

// list returns the sorted names in a directory, or none.
func (h Host) list(parts ...string) (names []string) {
	entries, _ := os.ReadDir(h.path(parts...))
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// link returns the name of what a device's link points to, or "".
func (h Host) link(address, name string) string {
	target, err := os.Readlink(h.path(devicesDir, address, name))
	if err != nil {
		return ""
	}
	return filepath.Base(target)
}

func (h Host) hasClass(address, prefix string) bool {
	return strings.HasPrefix(h.read(devicesDir, address, "class"), prefix)
}

// Slot returns the part of an address that the functions of one card share.
func Slot(address string) string {
	slot, _, _ := strings.Cut(address, ".")
	return slot
}

// ID returns a device's vendor and device IDs as lspci prints them, such as "10de:20b0".
func (h Host) ID(address string) string {
	return strings.ReplaceAll(h.read(devicesDir, address, "vendor")+":"+h.read(devicesDir, address, "device"), "0x", "")
}

// CardID is ID, or "" if the device is missing or a virtual function. Those of a GPU can have the whole card's ID.
func (h Host) CardID(address string) string {
	if !h.exists(devicesDir, address, "vendor") || h.exists(devicesDir, address, "physfn") {
		return ""
	}
	return h.ID(address)
}

// Discover returns the devices that an operator may want to offer: those that are bound to vfio-pci, accelerators, and
// GPUs except the one with the host's console.
func (h Host) Discover() []string {
	return slices.DeleteFunc(h.list(devicesDir), func(a string) bool {
		gpu := h.hasClass(a, classDisplay) && h.read(devicesDir, a, "boot_vga") != "1"
		return !gpu && !h.hasClass(a, classAccelerator) && h.link(a, "driver") != vfioDriver
	})
}

// Inspect returns the group of a device as far as it is known, and any reason why no guest can have it. offered lists
// all devices that the host offers. It only reads.
func (h Host) Inspect(address string, offered []string) (Group, *Problem) {
	g := Group{Device: address}
	problem := func(what, fix string) (Group, *Problem) { return g, &Problem{address, what, fix} }
	switch {
	case !h.exists(devicesDir, address):
		return problem("is missing", "compare --pci-devices with lspci -D; addresses can change when cards are added")
	case h.hasClass(address, classPCIBridge) || h.hasClass(address, classHostBridge):
		return problem("is a bridge", "list the device behind it in --pci-devices")
	case h.link(address, "iommu_group") == "" || h.read(devicesDir, address, "iommu_group/name") == "vfio-noiommu":
		return problem(h.explainIOMMU())
	}
	own, together := h.members(address), h.resetWith(address)
	g.Functions = slices.Concat(own, together)
	for _, a := range together {
		g.Functions = append(g.Functions, h.members(a)...)
	}
	g.Functions = slices.Compact(slices.Sorted(slices.Values(g.Functions)))
	for _, a := range g.Functions {
		shares, sameCard := "shares its IOMMU group with "+a, Slot(a) == Slot(address)
		separate := "move the card to a slot with its own IOMMU group, or enable ACS in the firmware"
		if !slices.Contains(own, a) {
			shares, separate = "can be reset only together with "+a, "use a card with function-level reset"
		}
		bound, resets := h.link(a, "driver") == vfioDriver, h.exists(devicesDir, a, "reset") || slices.Contains(together, a)
		bind := "if the host does not need " + a + ", run: driverctl set-override " + a + " " + vfioDriver
		switch {
		case a == address && !bound:
			return problem("is not bound to "+vfioDriver, bind)
		case a == address && !resets:
			return problem("cannot be reset between tenants", "use a card with function-level reset (FLReset+ in lspci -vv)")
		case a == address:
		case slices.Contains(offered, a):
			return problem(shares+", which is also offered", "a guest gets the whole group: list only one of them, or "+separate)
		case !bound && sameCard:
			return problem(shares+", which is not bound to "+vfioDriver, bind)
		case !bound:
			return problem(shares+", which the host has", separate+"; or, "+bind)
		case !resets && !sameCard:
			return problem(shares+", which cannot be reset", separate)
		}
	}
	return g, nil
}

// members returns the functions in a device's IOMMU group, without the bridges that VFIO lets the host keep. AMD's
// root ports each come with a dummy host bridge.
func (h Host) members(address string) []string {
	return slices.DeleteFunc(h.list(devicesDir, address, "iommu_group/devices"), func(a string) bool {
		unused := slices.Contains([]string{"", "pci-stub", vfioDriver}, h.link(a, "driver"))
		return h.hasClass(a, classPCIBridge) || h.hasClass(a, classHostBridge) && unused
	})
}

// explainIOMMU says why a device has no IOMMU group, and how to fix that.
func (h Host) explainIOMMU() (what, fix string) {
	const tables, off = "sys/firmware/acpi/tables", "needs the IOMMU, which the kernel has not enabled"
	for option := range strings.FieldsSeq(h.read("proc/cmdline")) {
		if strings.HasSuffix(option, "iommu=off") {
			return off, "remove " + option + " from the kernel's command line, and reboot"
		}
	}
	switch {
	case h.exists(tables, "DMAR"):
		return off, "add intel_iommu=on to the kernel's command line, and reboot"
	case h.exists(tables, "IVRS"):
		return off, "look for the cause: journalctl -k -g AMD-Vi"
	}
	return "needs an IOMMU, but the firmware reports none", "enable VT-d or AMD-Vi in the firmware's settings"
}

// RemapsInterrupts reports whether the IOMMU also isolates interrupts, without which VFIO refuses guests.
func (h Host) RemapsInterrupts() bool { return strings.Contains(h.read("proc/interrupts"), " IR-") }
