package libvirt

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
	"eucad/hyper/libvirt/libvirttest"
	"eucad/scripts/tier"
	"eucad/store/base/cpumodel"
)

// A releaseHost runs KVM guests that stay paused, so that it needs no KVM that can boot one.
type releaseHost struct {
	*Driver
	name string
	has  hostCPU
}

func newReleaseHost(t *testing.T, name, root string) releaseHost {
	d := open(t, libvirttest.NewPausedKVM(t, root))
	d.virt = "kvm"
	has, err := d.hostCPU(t.Context(), d.virt)
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return releaseHost{d, name, has}
}

func (h releaseHost) start(t *testing.T, m hyper.Machine) {
	t.Helper()
	x := qemuDomain(h.virt, m, h.machineDir(m.ID))
	err := errors.Join(h.applyCPUModel(t.Context(), x, m), h.prepare(t.Context(), m),
		h.createXML(t.Context(), x, golibvirt.DomainStartPaused))
	if err != nil {
		t.Fatal(err)
	}
}

// moveTo migrates or hibernates a guest, and returns what placement has predicted.
func (h releaseHost) moveTo(t *testing.T, to releaseHost, m hyper.Machine, hibernate bool) (obstacle string, _ error) {
	t.Helper()
	r := h.record(m.ID)
	r.state = state{State: hyper.Running, Boot: m.Boot, Host: h.boot}
	cpu, err := h.GuestCPU(t.Context(), m.ID)
	var stream bytes.Buffer
	err = errors.Join(err, h.keepState(r), h.send(t.Context(), m.ID, &stream, hibernate), h.Remove(t.Context(), m.ID))
	if err != nil {
		t.Fatal(err)
	}
	err = to.receive(t.Context(), m, &stream, hibernate)
	if err != nil && strings.HasSuffix(err.Error(), "the machine state prelaunch") { // that of the source has arrived
		err = nil
	}
	return to.has.Obstacle(cpu), err
}

// cpuid returns the registers that a guest has features in, without the bits of isOfTopology.
func (h releaseHost) cpuid(t *testing.T, m hyper.Machine) map[string]uint64 {
	const ht, cmpLegacy = 1 << 28, 1 << 1
	ofTopology := map[string]uint64{"0x1 <nil> EDX": ht, "0x80000001 <nil> ECX": cmpLegacy}
	registers := map[string]uint64{}
	for _, w := range cpuid(t, h.Driver, m) {
		name := fmt.Sprintf("%#x %v %v", uint64(w["cpuid-input-eax"].(float64)), w["cpuid-input-ecx"], w["cpuid-register"])
		if bits := uint64(w["features"].(float64)) &^ ofTopology[name]; bits != 0 {
			registers[name] = bits
		}
	}
	return registers
}

// TestMigrationWithDebian13 moves guests between this machine's libvirt and QEMU, and those of Debian 13.
func TestMigrationWithDebian13(t *testing.T) {
	tier.Require(t, tier.Stock)
	local := newReleaseHost(t, "this release", "")
	other := newReleaseHost(t, "Debian 13", debian13(t))
	types, err := local.machineTypes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		from, to  releaseHost
		model     string
		cpus      int
		hibernate bool
	}{
		{local, other, cpumodel.Host, 1, false},
		{local, other, cpumodel.Host, 2, false},
		{local, other, cpumodel.Common, 2, true},
		{other, local, cpumodel.Common, 1, true},
		{other, local, cpumodel.Common, 2, false},
		{other, local, cpumodel.Host, 2, false},
	} {
		t.Run(fmt.Sprintf("from %s with %s and %d vCPUs", tt.from.name, tt.model, tt.cpus), func(t *testing.T) {
			m := machine("")
			m.Disks, m.CPUs, m.MachineType = nil, tt.cpus, newestFirst(types)[0]
			m.Baseline = cpumodel.Baseline([]cpumodel.CPU{local.has.CPU, other.has.CPU})
			from, to := tt.from, tt.to
			from.cpuModel = tt.model
			from.start(t, m)
			before := from.cpuid(t, m)
			for hop := range 3 {
				obstacle, err := from.moveTo(t, to, m, tt.hibernate)
				newer := hop == 0 && from.name == other.name && tt.model == cpumodel.Host // it may have more features
				if newer && obstacle != "" && errors.Is(err, hyper.ErrInvalid) {
					t.Logf("as placement predicts, %s %s", to.name, obstacle)
					return
				}
				if obstacle != "" || err != nil {
					t.Fatalf("move %d, to %s: the obstacle is %q, and the result %v", hop+1, to.name, obstacle, err)
				}
				if after := to.cpuid(t, m); !maps.Equal(after, before) {
					t.Errorf("on %s, the CPU has changed from %x to %x", to.name, before, after)
				}
				from, to = to, from
			}
			if err := from.Remove(t.Context(), m.ID); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestCPUAcrossReleases(t *testing.T) {
	t.Parallel()
	cpu := func(require, disable string) guestCPU {
		return guestCPU{Require: strings.Fields(require), Disable: strings.Fields(disable)}
	}
	sent := cpu("x2apic cmp_legacy", "svm vmx amd-psfd pku")
	if got := sent.within("pku x2apic").Disable; !slices.Equal(got, []string{"svm", "vmx", "pku"}) {
		t.Errorf("a libvirt without amd-psfd is asked to disable %v", got)
	}
	for _, tt := range []struct{ require, disable, want string }{
		{"x2apic cmp_legacy ht", "svm vmx pku", ""},
		{"x2apic", "svm vmx pku ht cmp_legacy vmx-ept npt", ""},
		{"cmp_legacy", "svm vmx pku x2apic", "missing features: x2apic"},
		{"x2apic vmx", "svm avx2", "missing features: avx2; extra features: vmx"},
	} {
		if got := cpu(tt.require, tt.disable).difference(sent); got != tt.want {
			t.Errorf("with %s, and without %s: %q, want %q", tt.require, tt.disable, got, tt.want)
		}
	}
}
