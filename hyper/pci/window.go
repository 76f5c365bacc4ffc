package pci

import (
	"fmt"
	"strings"
)

// Flags in a device's file "resource" (linux/ioport.h), whose first lines are its base address registers (BARs).
const (
	resourceIO    = 0x100
	resourceMem64 = 0x100000

	maxBARs = 6
)

// maxIOCards is how many cards with I/O ports SeaBIOS can place beside an e1000e. Each root port takes 4,096 ports.
const maxIOCards = 10

// A Limit is how many cards a guest's firmware can give addresses to.
type Limit struct {
	Cards int
	UEFI  bool // it applies to OVMF, and otherwise to SeaBIOS
	Why   string
}

// Limits adds up the BARs of some cards, and returns what keeps one guest from using them all.
func (h Host) Limits(cards []Group) (all []Limit) {
	// OVMF takes an eighth of the address space, of which it uses 46 bits at most (PlatformDynamicMmioWindow).
	bits := h.addressBits()
	window := max(uint64(1)<<min(bits, 46)/8, 32<<30)
	var end uint64
	var fitting, withPorts int
	for _, g := range cards {
		total, align, ports := h.bars(g)
		if end = (end+align-1)/align*align + total; end < window { // virtio devices need a little, too
			fitting++
		}
		if ports {
			withPorts++
		}
	}
	if bits > 0 && fitting < len(cards) {
		all = append(all, Limit{Cards: fitting, UEFI: true, Why: fmt.Sprintf(
			"their BARs need over %d GiB, and this CPU's %d address bits leave %d GiB", end>>30, bits, window>>30)})
	}
	if withPorts > maxIOCards {
		all = append(all, Limit{Cards: maxIOCards, Why: "more would exhaust its I/O ports"})
	}
	return all
}

// bars returns the total size and the alignment of a group's 64-bit BARs, and whether it has I/O ports.
func (h Host) bars(g Group) (total, align uint64, ports bool) {
	align = 1
	for _, a := range g.Functions {
		lines := strings.NewReader(h.read(devicesDir, a, "resource"))
		for range maxBARs {
			var first, last, flags uint64
			if _, err := fmt.Fscan(lines, &first, &last, &flags); err != nil {
				break
			}
			if size := last - first + 1; flags&resourceMem64 != 0 {
				total, align = total+size, max(align, size)
			}
			ports = ports || flags&resourceIO != 0
		}
	}
	return total, align, ports
}

// addressBits returns the width of the CPU's physical addresses, or 0 if it is unknown.
func (h Host) addressBits() (bits uint) {
	_, rest, _ := strings.Cut(h.read("proc/cpuinfo"), "address sizes")
	if _, err := fmt.Sscanf(rest, " : %d bits physical", &bits); err != nil {
		return 0
	}
	return bits
}
