package libvirt

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/store/base/cpumodel"
)

// hostCPU is what libvirt last said about the host's CPU.
type hostCPU struct {
	cpumodel.CPU
	usable cpumodel.Names // the models that it can provide in full
	all    cpumodel.Names // Features, and those that do not decide where a guest can migrate
	asked  time.Time
}

// describedCPU remembers the result of GuestCPU for one run of QEMU.
type describedCPU struct {
	domain int32
	cpu    cpumodel.CPU
}

// hostCPU describes the host's CPU. After an error it returns what it last knew.
func (d *Driver) hostCPU(ctx context.Context, kind string) (hostCPU, error) {
	d.mu.Lock()
	known := d.cpu
	d.mu.Unlock()
	if time.Since(known.asked) < machineTypesEvery {
		return known, nil
	}
	h, err := d.probeCPU(ctx, kind)
	if err != nil {
		return known, err
	}
	d.mu.Lock()
	d.cpu = h
	d.mu.Unlock()
	return h, nil
}

func (d *Driver) probeCPU(ctx context.Context, kind string) (h hostCPU, err error) {
	own, err := d.cpuMode(ctx, kind, cpuHostModel)
	if err != nil {
		return h, err
	}
	if len(own.Models) == 0 {
		return h, errors.New("libvirt has no model for the host's CPU")
	}
	c := guestCPU{Mode: cpuCustom, Model: own.Models[0].Name, Vendor: own.Vendor}
	for _, f := range own.Features {
		c.addFeature(f.Policy, f.Name)
	}
	h.CPU, h.asked = cpumodel.CPU{Kind: kind, Vendor: c.Vendor, Model: c.Model}, time.Now()
	if h.all, err = d.expand(ctx, kind, c); err != nil {
		return h, err
	}
	h.Features = cpumodel.NewNames(slices.DeleteFunc(h.all.List(), func(name string) bool {
		return isOfTopology(name) || isForNesting(name)
	})...)
	custom, err := d.cpuMode(ctx, kind, cpuCustom)
	if err != nil {
		return h, err
	}
	models, usable := []string{c.Model}, []string(nil)
	for _, model := range custom.Models {
		if models = append(models, model.Name); model.Usable == "yes" {
			usable = append(usable, model.Name)
		}
	}
	h.Models, h.usable = cpumodel.NewNames(models...), cpumodel.NewNames(usable...)
	version, err := d.qemuVersion(ctx)
	if err != nil {
		return h, err
	}
	if h.Identity, err = d.describeHost(ctx, kind, version/1_000_000, version/1000%1000); err != nil {
		return h, err
	}
	return h, h.Check()
}

// expand returns all features of a named CPU.
func (d *Driver) expand(ctx context.Context, kind string, c guestCPU) (cpumodel.Names, error) {
	text, err := c.xml(hyper.Machine{CPUs: 1}).Marshal()
	if err != nil {
		return "", err
	}
	err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) (err error) {
		text, err = l.ConnectBaselineHypervisorCPU(nil, golibvirt.OptString{"x86_64"}, golibvirt.OptString{"q35"},
			golibvirt.OptString{kind}, []string{text},
			uint32(golibvirt.ConnectBaselineCPUExpandFeatures|golibvirt.ConnectBaselineCPUMigratable))
		return err
	})
	var x libvirtxml.DomainCPU
	if err == nil {
		err = x.Unmarshal(text)
	}
	if err != nil {
		return "", fmt.Errorf("ask libvirt for the features of the CPU model %s: %w", c.Model, err)
	}
	var names []string
	for _, f := range x.Features {
		if f.Policy == "require" && !slices.Contains(c.Disable, f.Name) {
			names = append(names, f.Name)
		}
	}
	return cpumodel.NewNames(names...), nil
}

// isOfTopology reports whether QEMU derives a feature from the number of vCPUs. Guests see the same with any QEMU, but
// only from 10.0 on does it tell libvirt.
func isOfTopology(feature string) bool { return feature == "ht" || feature == "cmp_legacy" }

// svmFeatures are those that QEMU removes together with svm.
const svmFeatures cpumodel.Names = "avic decodeassists flushbyasid lbrv npt nrip-save pause-filter pfthreshold " +
	"svm-lock svme-addr-chk tsc-scale v-vmsave-vmload vgif vmcb-clean vnmi"

func isForNesting(feature string) bool {
	return slices.Contains(nestedFeatures, feature) || strings.HasPrefix(feature, "vmx-") || svmFeatures.Has(feature)
}

// reportCPU adds the host's CPU to h. Like reportedMachineTypes, it does not wait for a slow libvirt.
func (d *Driver) reportCPU(ctx context.Context, h *hyper.Host) {
	h.CPUModel, h.Nested = d.cpuModel, d.offersNested(h.Kind)
	if len(h.MachineTypes) == 0 { // its migration group depends on these
		return
	}
	ctx, cancel := context.WithTimeout(ctx, machineTypesTime)
	defer cancel()
	here, err := d.hostCPU(ctx, h.Kind)
	if err != nil {
		d.log.Debug("cannot refresh the description of the CPU", "err", err)
	}
	if h.CPU = here.CPU; here.Known() && d.lacksModel(here) {
		h.CPUProblem = fmt.Sprintf("this host cannot provide the CPU model %s; it can provide %s", d.cpuModel,
			strings.Join(here.usable.List(), ", "))
	}
}

func (d *Driver) lacksModel(here hostCPU) bool {
	return d.cpuModel != cpumodel.Host && d.cpuModel != cpumodel.Common && !here.usable.Has(d.cpuModel)
}

// offersNested reports whether the operator and the kernel allow guests to run hypervisors.
func (d *Driver) offersNested(kind string) bool {
	return d.nested && (kind == "qemu" || slices.ContainsFunc([]string{"kvm_intel", "kvm_amd"}, func(module string) bool {
		on, _ := fs.ReadFile(d.numa.sys, "module/"+module+"/parameters/nested")
		return strings.ContainsAny(string(on), "Y1")
	}))
}

// applyCPUModel gives a guest that boots the CPU that Options.CPUModel asks for.
func (d *Driver) applyCPUModel(ctx context.Context, x *libvirtxml.Domain, m hyper.Machine) error {
	switch {
	case m.Nested && !d.offersNested(x.Type):
		return refuse("%w", hyper.Refusal("its host no longer allows nested virtualization"))
	case m.Nested, len(m.PCI) > 0, d.cpuModel == cpumodel.Host: // the first two never migrate
		return nil
	}
	here, err := d.hostCPU(ctx, x.Type)
	if !here.Known() {
		return err
	}
	if d.lacksModel(here) { // the node takes no new instances, but its own must survive a reboot
		d.log.Warn("starting a guest with the host's CPU, because --cpu-model is unusable", "instance", m.ID)
		return nil
	}
	c := guestCPU{Mode: cpuCustom, Model: d.cpuModel, Disable: nestedFeatures}
	if d.cpuModel == cpumodel.Common {
		want := here.Within(m.Baseline)
		c.Model, c.Vendor, c.Require = want.Model, want.Vendor, want.Features.List()
		c.Disable = append(here.Features.Without(want.Features).List(), nestedFeatures...)
	}
	x.CPU = c.xml(m)
	return nil
}

// GuestCPU describes the CPU of a running guest; see hyper.CPUReporter.
func (d *Driver) GuestCPU(ctx context.Context, id string) (cpumodel.CPU, error) {
	dom, running, err := d.findByID(ctx, id)
	if err != nil || !running {
		return cpumodel.CPU{}, err
	}
	if known := d.record(id).cpu; known.cpu.Known() && known.domain == dom.ID {
		return known.cpu, nil
	}
	cpu, err := d.describeGuest(ctx, dom)
	if err != nil {
		return cpumodel.CPU{}, err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if r := d.recs[id]; r != nil {
		r.cpu = describedCPU{dom.ID, cpu}
	}
	return cpu, nil
}

func (d *Driver) describeGuest(ctx context.Context, dom golibvirt.Domain) (cpu cpumodel.CPU, err error) {
	x, err := d.definition(ctx, dom)
	if err != nil {
		return cpu, err
	}
	c, err := d.cpuOf(ctx, dom, x)
	if err != nil {
		return cpu, err
	}
	cpu = cpumodel.CPU{Kind: x.Type, Identity: c.Host, NUMA: x.CPU.Numa != nil}
	if versionedQ35.MatchString(x.OS.Type.Machine) { // nodes report no others
		cpu.MachineType = x.OS.Type.Machine
	}
	if c.Mode != cpuCustom {
		return cpu, nil
	}
	here, err := d.hostCPU(ctx, x.Type)
	if !here.Known() {
		return cpu, err
	}
	features, err := d.expand(ctx, x.Type, *c)
	// QEMU may add features that libvirt lists for no host. They must not make an identical host look incompatible.
	cpu.Vendor, cpu.Model, cpu.Features = here.Vendor, c.Model, features.Intersect(here.Features)
	return cpu, err
}
