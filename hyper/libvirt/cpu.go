package libvirt

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"regexp"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
)

// libvirt's CPU modes (docs/formatdomain.rst, "CPU model and topology").
const (
	// When a domain with cpuHostModel starts, libvirt replaces that by a cpuCustom: a named
	// model and the features that QEMU really gave the guest. Another host can reproduce those.
	cpuHostModel = "host-model"
	cpuCustom    = "custom"

	// These two depend on the host and its QEMU, in ways that libvirt does not describe.
	cpuMaximum     = "maximum"
	cpuPassthrough = "host-passthrough" // of KVM guests that eucad 0.7.0 started
)

const (
	// maxXAPIC is how many CPUs work without an IOMMU that has extended interrupt mode.
	maxXAPIC = 255

	// maxCPUsOldQ35 is the limit of the machine types before pc-q35-8.1.
	maxCPUsOldQ35 = 288

	// maxDefaultAddressMiB is how much memory fits in QEMU's default 40 address bits, with room
	// left for PCI devices.
	maxDefaultAddressMiB = 768 << 10
)

// nestedFeatures let a guest run a hypervisor, which exposes more of the host's kernel. On EC2
// they are off unless CpuOptions.NestedVirtualization asks for them.
var nestedFeatures = []string{"vmx", "svm"}

// qemuCPU describes the CPU that m starts with.
func qemuCPU(kind string, m hyper.Machine) *libvirtxml.DomainCPU {
	if kind == "qemu" {
		// All that emulation offers: modern systems ask for x86-64-v2. Its svm runs inside QEMU, not
		// in the host's kernel, and must stay: without it QEMU 7.2 also hides CPUID leaf 0x80000008,
		// and Linux then takes its own addresses for invalid.
		return guestCPU{Mode: cpuMaximum}.xml(m)
	}
	if m.Nested {
		// The host's own CPU. Under KVM, QEMU removes svm from the named model that cpuHostModel would become.
		return guestCPU{Mode: cpuMaximum}.xml(m)
	}
	return guestCPU{Mode: cpuHostModel, Disable: nestedFeatures}.xml(m)
}

// A guestCPU is what a guest sees of its CPU. It travels with the guest in a live migration.
type guestCPU struct {
	Mode             string
	Model, Vendor    string   `json:",omitempty"` // with cpuCustom
	Require, Disable []string `json:",omitempty"` // features
	Host             string   `json:",omitempty"` // with other modes; see describeHost
}

func (c *guestCPU) addFeature(policy, name string) {
	if policy == "disable" || policy == "forbid" {
		c.Disable = append(c.Disable, name)
	} else {
		c.Require = append(c.Require, name)
	}
}

// xml describes c as the CPU of m.
func (c guestCPU) xml(m hyper.Machine) *libvirtxml.DomainCPU {
	threads := max(m.Threads, 1)
	x := &libvirtxml.DomainCPU{
		Mode: c.Mode, Check: "none",
		Topology: &libvirtxml.DomainCPUTopology{Sockets: 1, Dies: 1, Cores: m.CPUs / threads, Threads: threads},
	}
	if c.Mode == cpuCustom {
		// Without a check, libvirt records how the CPU that QEMU made differs from this one; see checkSameCPU.
		x.Match, x.Vendor = "exact", c.Vendor
		x.Model = &libvirtxml.DomainCPUModel{Value: c.Model, Fallback: "forbid"}
	}
	for _, name := range c.Require {
		x.Features = append(x.Features, libvirtxml.DomainCPUFeature{Policy: "require", Name: name})
	}
	for _, name := range c.Disable {
		x.Features = append(x.Features, libvirtxml.DomainCPUFeature{Policy: "disable", Name: name})
	}
	if named := c.Mode == cpuHostModel || c.Mode == cpuCustom; named && m.MemoryMiB > maxDefaultAddressMiB {
		// On AMD such memory begins at 1 TiB. Another TiB is for PCI devices.
		x.MaxPhysAddr = &libvirtxml.DomainCPUMaxPhysAddr{Mode: "emulate",
			Bits: uint(bits.Len64(uint64(m.MemoryMiB)<<20 + 2<<40))}
	}
	return x
}

// allowManyCPUs adds to a domain what libvirt requires for more than maxXAPIC CPUs.
func allowManyCPUs(x *libvirtxml.Domain, m hyper.Machine) {
	if m.CPUs <= maxXAPIC {
		return
	}
	x.Features.IOAPIC = &libvirtxml.DomainFeatureIOAPIC{Driver: "qemu"}
	x.Devices.IOMMUs = []libvirtxml.DomainIOMMU{{Model: "intel",
		Driver: &libvirtxml.DomainIOMMUDriver{IntRemap: "on", EIM: "on"}}}
	if m.CPUs > maxCPUsOldQ35 {
		x.OS.Type.Machine = "q35" // the zone's may be too old
	}
}

// tooManyCPUs matches what QEMU says when it cannot run a guest with so many CPUs.
var tooManyCPUs = regexp.MustCompile(`-smp |Invalid SMP|X2APIC|eim=on`)

// explainManyCPUs makes err permanent, and tells the owner, if libvirt or QEMU refused m for the
// number of its CPUs.
func explainManyCPUs(m hyper.Machine, err error) error {
	if m.CPUs <= maxXAPIC || !refusesCPU(err) && !(isAnswer(err) && tooManyCPUs.MatchString(err.Error())) {
		return err
	}
	why := hyper.Refusal(fmt.Sprintf("its host cannot run a guest with %d vCPUs", m.CPUs))
	return fmt.Errorf("%w: %w: %w", hyper.ErrInvalid, why, err)
}

// refusesCPU reports whether err is libvirt's refusal of a domain's CPU. Only the text tells:
// a mismatch, an unknown model and an unknown feature all come with general error codes.
func refusesCPU(err error) bool {
	e, ok := errors.AsType[golibvirt.Error](err)
	if !ok {
		return false
	}
	switch golibvirt.ErrorNumber(e.Code) {
	case golibvirt.ErrCPUIncompatible:
		return true
	case golibvirt.ErrOperationFailed, golibvirt.ErrConfigUnsupported, golibvirt.ErrInternalError:
		return strings.Contains(e.Message, "CPU") && !strings.Contains(e.Message, "monitor")
	}
	return false
}

// cpuMode returns what a CPU mode offers on this host.
func (d *Driver) cpuMode(ctx context.Context, kind, name string) (libvirtxml.DomainCapsCPUMode, error) {
	var text string
	err := d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		text, err = l.ConnectGetDomainCapabilities(nil, golibvirt.OptString{"x86_64"}, golibvirt.OptString{"q35"},
			golibvirt.OptString{kind}, 0)
		return err
	})
	var caps libvirtxml.DomainCaps
	if err == nil {
		err = caps.Unmarshal(text)
	}
	if err != nil {
		return libvirtxml.DomainCapsCPUMode{}, fmt.Errorf("ask libvirt about the host's CPU: %w", err)
	}
	if caps.CPU != nil {
		for _, mode := range caps.CPU.Modes {
			if mode.Name == name {
				return mode, nil
			}
		}
	}
	return libvirtxml.DomainCapsCPUMode{}, errors.New("libvirt does not describe the host's CPU")
}
