package libvirt

import (
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"
	"strings"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/base/cpumodel"
)

// newerKind follows the Kind of a parcel that has a GuestCPU. eucad 0.7.0 would ignore that field
// and give the guest its own host's CPU. It does refuse a Kind that it does not have, and quotes it.
const newerKind = " of a newer eucad (upgrade this node)"

// numaKind comes before newerKind if the guest has virtual NUMA nodes, which eucad 0.11.0 would ignore.
const numaKind = " with NUMA (upgrade this node)"

// maxCPUFeatures limits the features of a guestCPU. libvirt knows about 350.
const maxCPUFeatures = 1000

// refuse returns the error for a guest that cannot be live-migrated to this host, however often
// it is tried.
func refuse(format string, args ...any) error {
	return fmt.Errorf("%w: %w", hyper.ErrInvalid, fmt.Errorf(format, args...))
}

// cpuOf returns the CPU of a running domain. x is its live definition: the migratable one has
// the CPU that libvirt asked for, not the one that QEMU made.
func (d *Driver) cpuOf(ctx context.Context, dom golibvirt.Domain, x *libvirtxml.Domain) (c *guestCPU, err error) {
	if x.CPU == nil {
		return nil, fmt.Errorf("libvirt does not describe the CPU of %s", dom.Name)
	}
	c = &guestCPU{Mode: x.CPU.Mode}
	for _, f := range x.CPU.Features {
		c.addFeature(f.Policy, f.Name)
	}
	if c.Mode == cpuCustom && x.CPU.Model != nil {
		c.Model, c.Vendor = x.CPU.Model.Value, x.CPU.Vendor
		return c, nil
	}
	var version struct{ QEMU struct{ Major, Minor uint64 } } // of the process: the package may be newer
	if err := d.monitor(ctx, dom, "query-version", nil, &version); err != nil {
		return nil, err
	}
	c.Host, err = d.describeHost(ctx, x.Type, version.QEMU.Major, version.QEMU.Minor)
	return c, err
}

// describeHost names all that the CPU of a guest without a named model depends on. libvirt
// requires the hardware, the microcode and QEMU to be identical to migrate such a guest.
func (d *Driver) describeHost(ctx context.Context, kind string, qemuMajor, qemuMinor uint64) (string, error) {
	qemu := fmt.Sprintf("QEMU %d.%d", qemuMajor, qemuMinor)
	if kind != "kvm" {
		return qemu, nil
	}
	info, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return "", err
	}
	model, err := d.cpuMode(ctx, kind, cpuHostModel)
	if err != nil {
		return "", err
	}
	var features []string // they also depend on the kernel and the BIOS
	for _, f := range model.Features {
		features = append(features, f.Policy+" "+f.Name)
	}
	slices.Sort(features)
	sum := sha256.Sum256([]byte(strings.Join(features, ",")))
	return fmt.Sprintf("%s, %s, feature set %x", qemu, describeProcessor(string(info)), sum[:6]), nil
}

// describeProcessor returns the make and the microcode of the first CPU in /proc/cpuinfo.
func describeProcessor(cpuinfo string) string {
	first, _, _ := strings.Cut(cpuinfo, "\n\n")
	var parts []string
	for line := range strings.Lines(first) {
		name, value, _ := strings.Cut(line, ":")
		switch name = strings.TrimSpace(name); name {
		case "vendor_id", "cpu family", "model", "stepping", "microcode":
			parts = append(parts, name+" "+strings.TrimSpace(value))
		}
	}
	return strings.Join(parts, ", ")
}

// validate checks a CPU that a peer sent, before libvirt sees it.
func (c guestCPU) validate() error {
	names := slices.Concat(c.Require, c.Disable)
	if len(names) > maxCPUFeatures {
		return refuse("the guest's CPU has %d features; the limit is %d", len(names), maxCPUFeatures)
	}
	switch c.Mode {
	case cpuCustom:
		if names = append(names, c.Model); c.Vendor != "" {
			names = append(names, c.Vendor)
		}
	case cpuMaximum, cpuPassthrough:
	default:
		return refuse("the guest's CPU has the mode %.64q, which cannot be migrated", c.Mode)
	}
	for _, name := range names {
		if !cpumodel.IsName(name) {
			return refuse("%.64q is not the name of a CPU model, vendor or feature", name)
		}
	}
	for _, name := range nestedFeatures {
		if slices.Contains(c.Require, name) {
			return refuse("the guest's CPU has %s, and nested virtualisation is not allowed", name)
		}
	}
	return nil
}

// acceptCPU returns the CPU that an arriving guest gets, or why this host cannot provide it. For
// a named model checkSameCPU has the last word.
func (d *Driver) acceptCPU(ctx context.Context, kind string, c *guestCPU) (guestCPU, error) {
	switch {
	case c == nil && kind == "kvm":
		return guestCPU{}, refuse("the source node runs an older eucad, which does not describe the guest's CPU: " +
			"upgrade that node and drain it again")
	case c == nil:
		return guestCPU{Mode: cpuMaximum}, nil
	}
	if err := c.validate(); err != nil {
		return *c, err
	}
	if c.Mode != cpuCustom {
		return *c, d.checkIdenticalHost(ctx, kind, c.Host)
	}
	here, err := d.hostCPU(ctx, kind)
	if !here.Known() {
		return *c, err
	}
	if c.Vendor != "" && c.Vendor != here.Vendor {
		return *c, refuse("the guest's CPU is from %s, and this host's from %s", c.Vendor, here.Vendor)
	}
	return c.within(here.all), nil
}

// within returns c without the disabled features that a host does not have anyway. libvirt refuses any name that it
// does not know, and a newer one disables some.
func (c guestCPU) within(host cpumodel.Names) guestCPU {
	c.Disable = slices.DeleteFunc(slices.Clone(c.Disable), func(name string) bool {
		return !host.Has(name) && !slices.Contains(nestedFeatures, name)
	})
	return c
}

// checkSameCPU checks that a domain, which has not run yet, has the named CPU that its guest had. libvirt's own full
// check would also refuse what its versions merely describe differently.
func (d *Driver) checkSameCPU(ctx context.Context, dom golibvirt.Domain, had *guestCPU) error {
	if had == nil || had.Mode != cpuCustom {
		return nil
	}
	x, err := d.definition(ctx, dom)
	if err != nil {
		return err
	}
	has, err := d.cpuOf(ctx, dom, x)
	if err != nil {
		return err
	}
	if difference := has.difference(*had); difference != "" {
		return refuse("this host cannot give the guest the same CPU: %s", difference)
	}
	return nil
}

// difference describes how a guest would notice that c is not the CPU from which QEMU made it, or returns "".
func (c guestCPU) difference(from guestCPU) string {
	var parts []string
	compare := func(what string, now, before []string) {
		added := slices.DeleteFunc(slices.Clone(now), func(name string) bool {
			inert := isForNesting(name) && !slices.Contains(nestedFeatures, name)
			return inert || isOfTopology(name) || slices.Contains(before, name)
		})
		if len(added) > 0 {
			parts = append(parts, what+" features: "+cpumodel.NewNames(added...).Summary())
		}
	}
	compare("missing", c.Disable, from.Disable)
	compare("extra", c.Require, from.Require)
	return strings.Join(parts, "; ")
}

// checkIdenticalHost checks that this host is the same as one that describeHost described.
func (d *Driver) checkIdenticalHost(ctx context.Context, kind, source string) error {
	version, err := d.qemuVersion(ctx)
	if err != nil {
		return err
	}
	here, err := d.describeHost(ctx, kind, version/1_000_000, version/1000%1000)
	if err != nil || here == source {
		return err
	}
	fix := ""
	if kind == "kvm" {
		fix = "; stop and start the instance to give it a portable CPU model"
	}
	return refuse("the guest's CPU depends on its host, which has %.300q, and this host has %q%s", source, here, fix)
}

// qemuVersion returns that of the installed QEMU, as 1,000,000 × major + 1,000 × minor + release.
func (d *Driver) qemuVersion(ctx context.Context) (version uint64, err error) {
	err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		version, err = l.ConnectGetVersion()
		return err
	})
	return version, err
}

// checkMachineType checks that this host's QEMU has the machine type of an arriving guest.
func (d *Driver) checkMachineType(ctx context.Context, name string) error {
	have, err := d.machineTypes(ctx)
	if err != nil || strings.HasPrefix(name, "pc-q35-") && slices.Contains(have, name) {
		return err
	}
	return refuse("this host's QEMU does not have the guest's machine type %.64q: upgrade QEMU here, or stop and "+
		"start the instance", name)
}
