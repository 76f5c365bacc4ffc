package libvirt

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"

	golibvirt "github.com/digitalocean/go-libvirt"
	"libvirt.org/go/libvirtxml"

	"eucad/hyper"
	"eucad/hyper/hypertest"
	"eucad/hyper/libvirt/libvirttest"
	"eucad/hyper/numa"
	"eucad/hyper/numa/numatest"
	"eucad/store/base/cpumodel"
)

// cpuRig is two hosts, and a machine without a system that can migrate between them.
type cpuRig struct {
	daemon      *libvirttest.Daemon
	from, to    *Driver
	here, there hyper.Machine
}

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func TestCPUsAndMemory(t *testing.T) {
	t.Parallel()
	r := cpuRig{daemon: libvirttest.NewPrivate(t)}
	r.to, r.here, r.there = moves(t, r.daemon, hypertest.Guest{})
	for name, test := range map[string]func(cpuRig, *testing.T){
		"baseline": cpuRig.baseline, "named model": cpuRig.namedModel, "nested": cpuRig.nested,
		"cells": cpuRig.cells, "dedicated": cpuRig.dedicated, "huge pages": cpuRig.hugePages,
	} {
		t.Run(name, func(t *testing.T) {
			r.from = open(t, r.daemon)
			defer func() { noError(t, r.from.Remove(t.Context(), r.here.ID), r.to.Remove(t.Context(), r.here.ID)) }()
			test(r, t)
		})
	}
}

func (r cpuRig) hostCPU(t *testing.T) cpumodel.CPU {
	kind, err := r.from.kind(t.Context())
	here, probeErr := r.from.hostCPU(t.Context(), kind)
	noError(t, err, probeErr)
	return here.CPU
}

func (r cpuRig) guestCPU(t *testing.T, d *Driver) cpumodel.CPU {
	cpu, err := d.GuestCPU(t.Context(), r.here.ID)
	noError(t, err, cpu.Check())
	return cpu
}

// has asks QEMU whether the guest has a feature.
func (r cpuRig) has(t *testing.T, feature string) (on bool) {
	noError(t, r.from.monitor(t.Context(), domainOf(t, r.from, r.here), "qom-get",
		map[string]any{"path": "/machine/unattached/device[0]", "property": feature}, &on))
	return on
}

func (r cpuRig) baseline(t *testing.T) {
	newer := r.hostCPU(t)
	older := newer
	older.Features = older.Features.Without("aes avx2")
	r.from.cpuModel, r.here.Baseline = cpumodel.Common, cpumodel.Baseline([]cpumodel.CPU{newer, older})
	noError(t, r.from.Apply(t.Context(), r.here))
	if r.has(t, "aes") || r.has(t, "avx2") || r.has(t, "svm") || !r.has(t, "sse4.2") {
		t.Errorf("QEMU does not give the guest the baseline %+v", r.here.Baseline)
	}
	guest, bits := r.guestCPU(t, r.from), cpuid(t, r.from, r.here)
	if why := older.Obstacle(guest); why != "" || guest.Features != older.Features || guest.MachineType == "" {
		t.Errorf("the older host %s; the guest lacks %q of the baseline", why, older.Features.Without(guest.Features))
	}
	migrate(t, r.from, r.to, r.there)
	if after := r.guestCPU(t, r.to); after != guest || !reflect.DeepEqual(cpuid(t, r.to, r.there), bits) {
		t.Errorf("the migration changed the CPU from %+v to %+v", guest, after)
	}

	noError(t, r.from.Remove(t.Context(), r.here.ID))
	startAs(t, r.from, r.here, func(x *libvirtxml.Domain) { x.CPU = qemuCPU("kvm", r.here) })
	if guest = r.guestCPU(t, r.from); !strings.Contains(older.Obstacle(guest), "aes") || newer.Obstacle(guest) != "" {
		t.Errorf("for the host's model, the older host %q, and its own %q", older.Obstacle(guest), newer.Obstacle(guest))
	}
	r.compareWithLibvirt(t, newer)
}

// compareWithLibvirt checks cpumodel.Baseline against virsh cpu-baseline.
func (r cpuRig) compareWithLibvirt(t *testing.T, host cpumodel.CPU) {
	ask := func(models ...string) cpumodel.CPU {
		var cpus, features []string
		for _, model := range models {
			cpus = append(cpus, "<cpu><arch>x86_64</arch><model>"+model+"</model></cpu>")
		}
		var x libvirtxml.DomainCPU
		noError(t, r.from.client.call(t.Context(), callTime, func(l *golibvirt.Libvirt) error {
			text, err := l.ConnectBaselineCPU(cpus, golibvirt.ConnectBaselineCPUExpandFeatures)
			return errors.Join(err, x.Unmarshal(text))
		}))
		for _, f := range x.Features {
			if f.Policy == "require" {
				features = append(features, f.Name)
			}
		}
		return cpumodel.CPU{Model: models[0], Features: cpumodel.NewNames(features...), Models: host.Models}
	}
	for older, newer := range map[string]string{"EPYC-Rome": "EPYC-Milan", "Skylake-Server": "Icelake-Server-noTSX"} {
		got, want := cpumodel.Baseline([]cpumodel.CPU{ask(newer), ask(older)}), ask(older, newer)
		if got.Model != older || got.Features != want.Features || !got.Features.Has("avx2") {
			t.Errorf("the baseline is %+v, and libvirt's has %s", got, want.Features)
		}
	}
}

func (r cpuRig) namedModel(t *testing.T) {
	host := r.hostCPU(t)
	r.from.cpuModel = "Future-v9"
	h := hyper.Host{Kind: host.Kind, MachineTypes: []string{"pc-q35-7.2"}}
	if r.from.reportCPU(t.Context(), &h); h.CPU != host || !strings.Contains(h.CPUProblem, "Westmere") {
		t.Errorf("an unknown model is reported as %+v", h)
	}
	r.from.cpuModel = "Nehalem"
	noError(t, r.from.Apply(t.Context(), r.here))
	if guest := r.guestCPU(t, r.from); guest.Model != "Nehalem" || r.has(t, "aes") || host.Obstacle(guest) != "" {
		t.Errorf("the guest has %+v", guest)
	}
	migrate(t, r.from, r.to, r.there)
}

func (r cpuRig) nested(t *testing.T) {
	r.here.Nested = true
	if err := r.from.Apply(t.Context(), r.here); !errors.Is(err, hyper.ErrInvalid) {
		t.Errorf("without the operator's consent: %v", err)
	}
	if r.from.nested = true; !r.from.offersNested(r.hostCPU(t).Kind) {
		t.Skip("KVM does not allow nesting")
	}
	startAs(t, r.from, r.here, func(x *libvirtxml.Domain) { x.CPU = qemuCPU("kvm", r.here) })
	if !r.has(t, "svm") && !r.has(t, "vmx") {
		t.Error("the guest cannot run a hypervisor")
	}
	if err := r.from.Send(t.Context(), r.here.ID, io.Discard); !errors.Is(err, hyper.ErrInvalid) {
		t.Errorf("Send = %v, want a refusal", err)
	}
}

// The guest keeps its cells on hosts that would give it none.
func (r cpuRig) cells(t *testing.T) {
	r.here.CPUs, r.there.CPUs = 2, 2
	startAs(t, r.from, r.here, func(x *libvirtxml.Domain) {
		own := r.from.numa.sys
		r.from.numa.sys.FS = numatest.Sysfs(0, numatest.Node{CPUs: "0", MemoryMiB: 99},
			numatest.Node{CPUs: "1", MemoryMiB: 99})
		noError(t, r.from.splitIntoCells(x, r.here))
		r.from.numa.sys = own
		preferNodes(x, []numa.Cell{{Node: 0}, {Node: numa.Anywhere}}) // this machine may have no second node
	})
	check := func(d *Driver, when string) {
		var cpus []struct{ Props map[string]int }
		noError(t, d.monitor(t.Context(), domainOf(t, d, r.here), "query-cpus-fast", nil, &cpus))
		if p := cpus[1].Props; p["node-id"] != 1 || p["socket-id"] != 1 || !r.guestCPU(t, d).NUMA {
			t.Errorf("%s, the vCPUs are %v", when, cpus)
		}
	}
	check(r.from, "at its start")
	var policy string
	noError(t, r.from.monitor(t.Context(), domainOf(t, r.from, r.here), "qom-get",
		map[string]any{"path": "/objects/ram-node0", "property": "policy"}, &policy))
	if policy != "preferred" {
		t.Errorf("the memory policy of its first cell is %q", policy)
	}
	p := parcelOf(t, r.from, r.here)
	if host := r.hostCPU(t); p.Kind == host.Kind+newerKind || host.Obstacle(r.guestCPU(t, r.from)) != "" {
		t.Errorf("an older release would accept the kind %q, or its own host is incompatible", p.Kind)
	}
	p.Domain = strings.Replace(p.Domain, "memory='49152'", "memory='1048576'", 1)
	wantRefusal(t, r.to, r.there, p, "do not add up")
	migrate(t, r.from, r.to, r.there)
	check(r.to, "after a migration")
	var image bytes.Buffer
	noError(t, r.to.Hibernate(t.Context(), r.here.ID, &image), r.from.Restore(t.Context(), r.here, &image),
		r.from.Apply(t.Context(), r.here))
	check(r.from, "after hibernation")
}

// wantCPUs checks where the kernel runs a machine's first vCPU, and its I/O thread.
func (r cpuRig) wantCPUs(t *testing.T, d *Driver, m hyper.Machine, want string) {
	t.Helper()
	var cpus []struct {
		Thread int `json:"thread-id"`
	}
	noError(t, d.monitor(t.Context(), domainOf(t, d, m), "query-cpus-fast", nil, &cpus))
	status := func(thread any, field string) string {
		text, err := os.ReadFile(fmt.Sprintf("%s/proc/%v/status", r.daemon.Root(), thread))
		noError(t, err)
		return string(regexp.MustCompile(field + `:\s*(\S+)`).FindSubmatch(text)[1])
	}
	const allowed = "Cpus_allowed_list"
	if got := status(cpus[0].Thread, allowed); got != want {
		t.Errorf("the guest runs on the CPUs %s, want %s", got, want)
	}
	noError(t, d.monitor(t.Context(), domainOf(t, d, m), "query-iothreads", nil, &cpus))
	if got, want := status(cpus[0].Thread, allowed), status(status(cpus[0].Thread, "Tgid"), allowed); got != want {
		t.Errorf("the I/O thread runs on the CPUs %s, and QEMU's main thread on %s", got, want)
	}
}

func (r cpuRig) dedicated(t *testing.T) {
	if runtime.NumCPU() < 2 {
		t.Skip("it needs two CPUs")
	}
	restart := func() *Driver {
		d := open(t, r.daemon)
		d.numa.sys.FS = numatest.Sysfs(0, numatest.Node{CPUs: "0-1", MemoryMiB: 1024}, numatest.Node{MemoryMiB: 1024})
		d.numa.options.Dedicated, d.numa.wait = true, 0
		return d
	}
	ctx, shared, first, second := t.Context(), r.here, machine(r.daemon.Dir), machine(r.daemon.Dir)
	first.DedicatedCPUs, second.DedicatedCPUs = 1, 1
	noError(t, r.from.Apply(ctx, shared)) // before the option is set
	d := restart()
	noError(t, d.Apply(ctx, first))
	r.wantCPUs(t, d, first, "1")
	r.wantCPUs(t, d, shared, "0")

	d = restart()
	noError(t, d.ConfineRunning(ctx))
	r.wantCPUs(t, d, first, "1")
	if err := d.Apply(ctx, second); !errors.Is(err, errNoCores) || errors.Is(err, hyper.ErrInvalid) {
		t.Errorf("a start on a full host: %v", err)
	}
	first.Power = hyper.Cut
	noError(t, d.Apply(ctx, first), d.ConfineRunning(ctx))
	r.wantCPUs(t, d, shared, "0-1")
	noError(t, d.Apply(ctx, second))
	r.wantCPUs(t, d, second, "1")
	noError(t, d.Remove(ctx, first.ID), d.Remove(ctx, second.ID))
}

// Only the accounting: reserving pages would change this machine, so TestStockLargeServer uses them.
func (r cpuRig) hugePages(t *testing.T) {
	noError(t, r.from.Apply(t.Context(), r.here))
	const pool = "kernel/mm/hugepages/hugepages-2048kB/"
	r.from.numa.options.PageMiB, r.from.numa.sys.FS = 2, fstest.MapFS{
		pool + "nr_hugepages": {Data: []byte("500")}, pool + "free_hugepages": {Data: []byte("110")},
		pool + "resv_hugepages": {Data: []byte("10")}}
	for _, want := range []int{200, 200 + r.here.MemoryMiB} { // before and after the guest counts as in huge pages
		var h hyper.Host
		if noError(t, r.from.measureExclusive(t.Context(), &h)); h.HugeMiB != want {
			t.Errorf("the host offers %d MiB, want %d", h.HugeMiB, want)
		}
		noError(t, r.from.allocate(t.Context(), new(libvirtxml.Domain), r.here))
	}
}

func TestSocketsOfCells(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		cpus, cells, want int
		windows           bool
	}{{192, 2, 2, false}, {192, 2, 1, true}, {240, 3, 1, false}, {384, 4, 4, false}} {
		m := hyper.Machine{CPUs: tt.cpus, Threads: 2, Hardware: hyper.Hardware{Windows: tt.windows}}
		x := &libvirtxml.Domain{CPU: qemuCPU("kvm", m)}
		setCells(x, m, make([]int, tt.cells))
		if got := x.CPU.Topology; got.Sockets != tt.want || got.Sockets*got.Cores*got.Threads != tt.cpus {
			t.Errorf("%+v has the topology %+v", tt, got)
		}
	}
}
