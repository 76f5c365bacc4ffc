// Package libvirt runs machines by libvirtd: a Driver on KVM where it really works,
// else by QEMU's plain emulation, and Xen where this host is Xen's Domain-0.
//
// Domains are transient, so libvirt has nothing to forget; what must outlive
// them is kept in one directory per machine. Nothing here holds a guest up or
// takes it down when it goes: eucad and libvirtd may stop and start at will.
package libvirt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	golibvirt "github.com/digitalocean/go-libvirt"

	"eucad/hyper"
	"eucad/hyper/attach"
	"eucad/hyper/numa"
	"eucad/store/base/cpulist"
	"eucad/store/base/cpumodel"
	"eucad/store/base/file"
)

// Options say where a Driver finds libvirt and keeps its machines. Only Dir
// must be set.
type Options struct {
	// Dir holds machines/<id>/ with each machine's disks and records. QEMU's
	// user must be able to search it and all above it.
	Dir string
	// Socket is libvirtd's. The default is that of virtqemud or virtxend, where
	// there is one, else that of libvirtd, both in /run/libvirt.
	Socket string
	// Sockets is where machines' states come and go, by default /run/libvirt/eucad. Where
	// AppArmor holds QEMU in, it must be below /run/libvirt.
	Sockets string
	// LogDir is where libvirt keeps its logs of domains, by default qemu or libxl
	// in /var/log/libvirt. They tell how a guest ended while we were away, or why it did not start.
	LogDir string
	// PCI are the addresses of the only devices that machines may have.
	PCI []string
	// Gate, if not nil, must admit each guest.
	Gate Gate
	// CPUs are those of the host on which machines run, by default all.
	CPUs cpulist.List
	// CPUModel is what machines start with: cpumodel.Host, which is the default, cpumodel.Common, or a model's name.
	CPUModel string
	// Nested allows machines that run a hypervisor.
	Nested bool
	// NoNUMA, DedicatedCPUs and HugePageMiB are numa.Options.
	NoNUMA, DedicatedCPUs bool
	HugePageMiB           int
	// Log takes what an operator should know, by default slog's default.
	Log *slog.Logger
}

// machines are those of one libvirtd, and what is done with them alike whatever runs them.
type machines struct {
	dir     string // of the machines
	logDir  string
	sockets string // Options.Sockets
	log     *slog.Logger
	client  *client
	agents  *client // for guest agents, so that those which hang delay no other calls
	pinning *client // for starts with PCI devices, which can take an hour
	boot    string  // id of this boot of the host

	cpus cpulist.List // Options.CPUs

	locks   keyed // one operation at a time on each machine
	streams attach.Table
	tpms    *tpmTable
	gate    Gate

	mu    sync.Mutex
	recs  map[string]*record
	hints map[string]hyper.State // how a guest that is about to stop does it, from events
	asked map[string]time.Time   // when a guest was last asked to shut down
}

// A Driver runs machines by QEMU.
type Driver struct {
	*machines
	pause time.Duration // movePause, but for tests
	root  string        // prefix of the paths that libvirt reports; only tests, whose libvirtd has its own mounts, set it

	tpmProbe  tpmProbe
	templates *templates

	attaching keyed // see openSerial
	freezing  keyed // one Freeze or Thaw at a time; taken after locks

	offeredPCI []string
	pciLocks   keyed // by address; see passThrough

	cpuModel string // Options.CPUModel
	nested   bool   // Options.Nested
	numa     allocator

	// Under mu:
	virt     string   // "kvm" or "qemu", once found out
	qemu     *account // that libvirt runs QEMU as, once it has said
	warning  string
	noGroups bool // libvirt has no control groups

	q35Types []string  // see reportedMachineTypes
	q35Asked time.Time // when libvirt last listed them
	cpu      hostCPU
}

// A Hypervisor is a Driver or a Xen.
type Hypervisor interface {
	hyper.Driver
	hyper.Meter
	RemoveSockets(machines []hyper.Status) error
	ConfineRunning(ctx context.Context) error
	ReservedMiB(ctx context.Context) (int, error)
	Close() error
}

// Open returns the driver that this host calls for.
func Open(o Options) (Hypervisor, error) {
	if OnXen() {
		if cmp.Or(o.CPUModel, cpumodel.Host) != cpumodel.Host || o.Nested || o.DedicatedCPUs || o.HugePageMiB > 0 {
			return nil, errors.New("--cpu-model, --dedicated-cpus, --huge-pages and --nested-virtualization need KVM: " +
				"remove them on this Xen node")
		}
		return NewXen(o)
	}
	return New(o)
}

// New returns a driver for the machines below o.Dir. libvirtd need not be
// there yet.
func New(o Options) (*Driver, error) {
	o.LogDir = cmp.Or(o.LogDir, "/var/log/libvirt/qemu")
	all, err := openMachines(o, "qemu")
	if err != nil {
		return nil, err
	}
	saved, err := newTemplates(filepath.Join(o.Dir, "templates"))
	return &Driver{machines: all, templates: saved, pause: movePause, offeredPCI: o.PCI,
		cpuModel: cmp.Or(o.CPUModel, cpumodel.Host), nested: o.Nested,
		numa: allocator{
			sys: numa.Sysfs{FS: os.DirFS("/sys")}, wait: moveTime,
			options:  numa.Options{CPUs: o.CPUs, Off: o.NoNUMA, Dedicated: o.DedicatedCPUs, PageMiB: o.HugePageMiB},
			starting: map[string]bool{}, applied: map[string]numa.Affinity{},
		}}, err
}

// openMachines reads what is kept of the machines of libvirt's driver of that name.
func openMachines(o Options, driver string) (*machines, error) {
	sockets := []string{"/run/libvirt/virt" + driver + "d-sock", "/run/libvirt/libvirt-sock"}
	if o.Socket != "" {
		sockets = []string{o.Socket}
	}
	o.Sockets = cmp.Or(o.Sockets, "/run/libvirt/eucad")
	if o.Log == nil {
		o.Log = slog.Default()
	}
	dir, err := filepath.Abs(filepath.Join(o.Dir, "machines"))
	if err != nil {
		return nil, err
	}
	if err := file.MakeDir(dir, 0o711); err != nil {
		return nil, fmt.Errorf("create the machine directory: %w", err)
	}
	boot, err := hostBoot()
	if err != nil {
		return nil, err
	}
	recs, err := loadRecords(dir)
	if err != nil {
		return nil, fmt.Errorf("read the machine records: %w", err)
	}
	for id := range recs {
		if err := file.Restrict(filepath.Join(dir, id), 0o600); err != nil {
			return nil, fmt.Errorf("restrict the file permissions of machine %s: %w", id, err)
		}
	}
	return &machines{
		dir: dir, logDir: o.LogDir, sockets: o.Sockets, log: o.Log, boot: boot, recs: recs, cpus: o.CPUs,
		client:  newClient(sockets, driver+":///system", o.Log),
		agents:  newClient(sockets, driver+":///system", o.Log),
		pinning: newClient(sockets, driver+":///system", o.Log),
		hints:   map[string]hyper.State{},
		asked:   map[string]time.Time{},
		tpms:    newTPMTable(),
		gate:    o.Gate,
	}, nil
}

// Close closes the driver's connections. Guests go on.
func (d *machines) Close() error {
	d.streams.Close()
	d.tpms.close()
	d.client.close()
	d.agents.close()
	d.pinning.close()
	return nil
}

// machineDir is where all of one machine's files are.
func (d *machines) machineDir(id string) string { return filepath.Join(d.dir, id) }

// find returns the running domain of the machine id, and whether there is one.
// The UUID may be unknown, then it goes by name.
func (d *machines) find(ctx context.Context, id, uuid string) (dom golibvirt.Domain, ok bool, err error) {
	err = d.client.call(ctx, callTime, func(l *golibvirt.Libvirt) error {
		var err error
		if u, perr := hyper.ParseUUID(uuid); perr == nil {
			dom, err = l.DomainLookupByUUID(golibvirt.UUID(u))
		} else {
			dom, err = l.DomainLookupByName(id)
		}
		return err
	})
	switch {
	case isCode(err, golibvirt.ErrNoDomain):
		return golibvirt.Domain{}, false, nil
	case err != nil:
		return golibvirt.Domain{}, false, fmt.Errorf("look up machine %s: %w", id, err)
	case dom.UUID == golibvirt.UUID{} || dom.Name != id:
		// On Xen the nil UUID is Domain-0, the host itself.
		return golibvirt.Domain{}, false, fmt.Errorf("machine %s: libvirt has a domain %q with its UUID", id, dom.Name)
	}
	return dom, true, nil
}

// A keyed is a lock for each key.
type keyed struct {
	mu   sync.Mutex
	held map[string]chan struct{}
}

// lock takes the lock of key, unless ctx ends first.
func (k *keyed) lock(ctx context.Context, key string) (unlock func(), err error) {
	for {
		k.mu.Lock()
		held, taken := k.held[key]
		if !taken {
			if k.held == nil {
				k.held = map[string]chan struct{}{}
			}
			mine := make(chan struct{})
			k.held[key] = mine
			k.mu.Unlock()
			return func() {
				k.mu.Lock()
				delete(k.held, key)
				k.mu.Unlock()
				close(mine)
			}, nil
		}
		k.mu.Unlock()
		select {
		case <-held:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// idle reports whether no lock is held.
func (k *keyed) idle() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.held) == 0
}
