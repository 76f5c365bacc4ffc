// Package host makes this machine a member of a cloud: with all roles, or with
// some for a front end elsewhere. It brings the hypervisor and the network of
// the machine under eucad's hand, and finds the way to the cloud's other hosts.
package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/api/imds"
	"eucad/hyper"
	"eucad/hyper/disk"
	"eucad/hyper/libvirt"
	"eucad/hyper/selinux"
	"eucad/hyper/sim"
	"eucad/net/balancer"
	"eucad/net/fabric"
	"eucad/net/linux"
	netsim "eucad/net/sim"
	"eucad/roles/cluster"
	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/roles/frontend/disks"
	"eucad/roles/frontend/guests"
	"eucad/roles/frontend/hosts"
	"eucad/roles/loop"
	"eucad/roles/node"
	"eucad/roles/node/lend"
	"eucad/roles/node/names"
	"eucad/roles/plan"
	"eucad/store/base/file"
	"eucad/store/base/metric"
	"eucad/store/base/tick"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
)

// What a host keeps for itself, of which guests get nothing.
const (
	hostMemoryMiB    = 512 // and a twentieth of all it has
	hostDiskPercent  = 5
	hostMemoryFactor = 20
)

// A host is this machine as a node: its hypervisor and its network.
type host struct {
	name   string
	dir    string // "node" below Config.Dir
	driver driver // nil: it runs no guests
	fabric *linux.Fabric
	agent  *node.Agent
	names  *names.Replica

	sockets keptSockets // none on a simulated host

	lender *lend.Lender // nil: it is no workstation

	sharing     sharing
	reservedMiB int // as last measured; see offer

	troubles *trouble.List // what eucad doctor tells of this host
}

// Console returns what an instance of this host wrote; see action.Guests.
func (h *host) Console(ctx context.Context, i cloud.Instance) ([]byte, time.Time, error) {
	if i.Node != h.name {
		return nil, time.Time{}, guests.ErrNotHere
	}
	return h.agent.Console(ctx, i.ID)
}

// Screenshot returns what the display of an instance of this host shows; see action.Guests.
func (h *host) Screenshot(ctx context.Context, i cloud.Instance, wake bool) ([]byte, error) {
	if i.Node != h.name {
		return nil, guests.ErrNotHere
	}
	return h.agent.Screenshot(ctx, i.ID, wake)
}

// addressesTaken is told who has the public addresses that were to lead to guests.
func (h *host) addressesTaken(all map[netip.Addr]string) {
	h.agent.AddressesTaken(all)
	wrong := map[string]error{}
	for a, who := range all {
		wrong[a.String()] = fmt.Errorf("it does not reach its instance, because another device uses it: %s", who)
	}
	h.troubles.Among("the public address ", wrong,
		"choose a --public-range that no other device at the site uses")
}

func (h *host) siteProblems(byName map[string]error) {
	h.troubles.Among("the site network ", byName,
		"bring its interface up on this host, or correct its settings with eucad site-network set")
}

// Orphans and RemoveOrphan are those of the agent; see admin.HostOrphans. It comes after
// the front end that serves them.
func (h *host) Orphans(ctx context.Context) ([]string, error) { return h.agent.Orphans(ctx) }

// RemoveOrphan is the agent's.
func (h *host) RemoveOrphan(ctx context.Context, id string) error {
	return h.agent.RemoveOrphan(ctx, id)
}

// A driver of guests, real or simulated.
type driver interface {
	hyper.Driver
	Close() error
}

// Run plays all roles on this machine, with real guests.
//
// The front end is opened before the host, whose name and address in the mesh are
// in its store. What it is given of the host goes by h, which is filled in before
// f.Run lets the first request in.
func Run(ctx context.Context, c config.Config) (err error) {
	zone := c.Region + "a"
	images, err := disk.OpenStore(disk.StoreOptions{Dir: filepath.Join(c.Dir, "images")})
	if err != nil {
		return err
	}
	h := &host{}
	if h.sockets, err = claimSockets(c); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, h.sockets.close()) }()
	name, err := nodeName(c.Dir)
	if err != nil {
		return err
	}
	var leases *cluster.Leases // nobody asks for it before f.Run
	f, err := frontend.Open(ctx, c, frontend.Options{
		Name: name, Version: config.Version, Zones: []string{zone}, Guests: h, Doctor: ownDoctor(c, name),
		Head: func(of string) hosts.Head {
			if of != zone {
				return nil
			}
			return leases
		},
		ListenAPI: h.sockets.listenAPI,

		Import: importTo(images), ImagePath: images.Path, OpenImage: openFrom(images), Export: images.Export,
		IsBase:  func(hash string) bool { return disk.IsBase(filepath.Join(c.Dir, "node"), hash) },
		Orphans: h, LocalDisks: h.localDisks, Gauges: func(set metric.Set) { h.agent.Gauges(set) },
		Moves: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { h.moveHandler().ServeHTTP(w, r) }),
	})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	volumes, err := openVolumes(ctx, c, name, f.Disks.Snapshots(), f.DB().Troubles())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, volumes.close()) }()
	leases = cluster.NewLeases(nil, volumes.Server)
	at, err := peerAddr(c)
	if err != nil {
		return err
	}
	inMesh, err := f.Hosts.Mesh(ctx)
	if err != nil {
		return err
	}
	w, err := openTunnels(c, name, inMesh, at.Addr(), f.DB().Troubles())
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, w.close()) }()
	h.troubles = f.DB().Troubles()
	routes := volumeRoutes{h, volumes.Server, f.Hosts.Node}
	err = h.open(ctx, c, hostOptions{name: name, tunnels: w, machines: true, leased: true, local: true,
		report:  func(ctx context.Context, s []plan.Status) error { return f.Control.ReportFrom(ctx, name, s) },
		volumes: routes, moves: moves{routes, f.Hosts.Node},
		flows:   func(ctx context.Context, in plan.Flows) error { return f.FlowLogs.Take(ctx, name, in) },
		traffic: func(ctx context.Context, t plan.Traffic) error { return f.Books.TakeTraffic(ctx, name, zone, t) },
		s3:      f.Endpoints.ServeS3,
		dns:     func(ctx context.Context, r plan.DNSReport) error { return f.Sender.ReportDNS(ctx, name, true, r) },

		balancers: func(ctx context.Context, s []balancer.Status) error { return f.Balancing.Report(ctx, name, s) },
		accessLog: func(ctx context.Context, l plan.AccessLog) error { return f.AccessLogs.Take(ctx, name, l) },
		invoke:    func(ctx context.Context, c balancer.Call) balancer.Result { return f.Functions.Call(ctx, name, c) },
		tpm: func(ctx context.Context, u plan.TPMUpdate) (plan.TPMReply, error) {
			return f.Guests.SyncTPM(ctx, name, u)
		},
		identity: func(ctx context.Context, instance string) (imds.SignedDocument, error) {
			return f.Guests.SignIdentity(ctx, name, instance)
		},
		roles: func(ctx context.Context, held plan.HeldRoles) (plan.Roles, error) {
			return f.Guests.InstanceRoles(ctx, name, held)
		},
		image: func(_ context.Context, hash string) (string, error) {
			path, ok := images.Path(hash)
			if !ok {
				return "", fmt.Errorf("%w: the image file %s is missing from %s", hyper.ErrInvalid, hash,
					filepath.Join(c.Dir, "images"))
			}
			return path, nil
		}})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, h.close()) }()

	leases.Term = h.agent.Term
	g, ctx := errgroup.WithContext(ctx)
	f.Sender.Join(h.name, h.agent, true)
	g.Go(func() error { return h.agent.Run(ctx) })
	g.Go(func() error { return h.applySharing(ctx) })
	g.Go(func() error { return h.serveShutdown(ctx, c.Dir) })
	g.Go(func() error { return h.agent.HoldLease(ctx, localGrantors(f, leases, zone, h.name)) })
	g.Go(func() error { return leases.WatchGateway(ctx, cluster.ProbeTCP(h.agent.Host)) })
	g.Go(func() error { return h.serveDNS(ctx, c, at.Addr()) })
	g.Go(func() error { return volumes.run(ctx) })
	g.Go(func() error { return f.Run(ctx) })
	g.Go(func() error { return h.register(ctx, c, zone, w.net(at), volumes.hello, f) })
	return g.Wait()
}

// hostOptions are what a host is to be, beside the settings.
type hostOptions struct {
	name     string
	tunnels  *tunnels // by which guests' packets go from host to host
	machines bool     // it runs guests
	leased   bool     // it is to renew a lease; see node.Options
	local    bool     // see node.Options
	image    func(ctx context.Context, hash string) (string, error)
	volumes  node.Volumes // of the zone
	moves    node.Moves   // to other nodes
	report   func(ctx context.Context, s []plan.Status) error
	flows    func(ctx context.Context, f plan.Flows) error
	traffic  func(ctx context.Context, t plan.Traffic) error
	dns      func(ctx context.Context, r plan.DNSReport) error
	tpm      func(ctx context.Context, u plan.TPMUpdate) (plan.TPMReply, error)
	identity func(ctx context.Context, instance string) (imds.SignedDocument, error)
	roles    func(ctx context.Context, held plan.HeldRoles) (plan.Roles, error)
	s3       func(ctx context.Context, c net.Conn, vpc string, from netip.Addr) // see linux.Options

	balancers func(ctx context.Context, s []balancer.Status) error
	accessLog func(ctx context.Context, l plan.AccessLog) error
	invoke    balancer.Invoker
}

// open brings the host's hypervisor and network under our hand. Guests and
// traffic that are there go on undisturbed.
func (h *host) open(ctx context.Context, c config.Config, o hostOptions) (err error) {
	h.name, h.dir = o.name, filepath.Join(c.Dir, "node")
	if h.sharing, err = openSharing(c); err != nil {
		return err
	}
	// QEMU's user must be able to search the way to its disks, not to list it.
	volumes := filepath.Join(h.dir, "volumes")
	for _, dir := range []string{h.dir, volumes} {
		if err := file.MakeDir(dir, 0o711); err != nil {
			return err
		}
	}
	if err := file.Restrict(volumes, 0o600); err != nil {
		return err
	}
	lending := lend.Options{Rule: c.Lend, Dir: c.Dir, Troubles: h.troubles}
	if c.Hypervisor != "sim" {
		lending.Inhibit = lend.InhibitSleep
	}
	lending.Clock = tick.Clock
	if h.lender, err = lend.Open(ctx, lending); err != nil {
		return err
	}
	no := node.Options{Name: h.name, Dir: h.dir, Report: o.report, Image: o.image, Leased: o.leased, Volumes: o.volumes,
		Moves: o.moves, Traffic: o.traffic, Flows: o.flows, Roles: o.roles, Hosts: o.tunnels.follow, Lender: h.lender}
	h.openNames(c, o.dns)
	no.Names, no.Clock = h.names, tick.Clock
	if c.Hypervisor == "sim" {
		no.UnlimitedDisks = true
		no.Network, err = h.openSim(o)
	} else {
		no.Network, err = h.openReal(ctx, c, o) // which may install the SELinux module
		no.SocketKeeper = h.sockets.forVolumes(selinux.Inspect(c.Dir))
	}
	if err == nil {
		no.ReportBalancers = o.balancers
		no.Balancers, err = h.openBalancers(o.accessLog, o.invoke)
	}
	if err != nil {
		return errors.Join(err, h.close())
	}
	if h.driver != nil {
		no.Driver = h.driver
		no.Meter, _ = h.driver.(hyper.Meter)
		no.TPMs, _ = h.driver.(hyper.TPMHost)
		no.SyncTPM = o.tpm
	}
	no.Keep, no.Local = filepath.Join(h.dir, keepFile), o.local
	h.agent = node.New(no)
	return nil
}

// openReal opens libvirt, and the network of this machine.
func (h *host) openReal(ctx context.Context, c config.Config, o hostOptions) (fabric.Network, error) {
	h.troubles.Watch(h.sockets.troubles.All)
	if err := checkPublicInterface(c.PublicInterface); err != nil {
		return nil, err
	}
	if o.machines {
		if err := requireModule(ctx, c.Dir); err != nil {
			return nil, err
		}
		gate, err := openGate(c)
		if err != nil {
			return nil, err
		}
		d, err := libvirt.Open(withCPUOptions(
			libvirt.Options{Dir: h.dir, Socket: c.Libvirt, PCI: pciAddresses(c.PCIDevices), Gate: gate}, c.Sharing))
		if err != nil {
			return nil, err
		}
		h.driver = d
		repairLabelsAtStart(c.Dir)
	}
	metadata, err := h.metadata(o)
	if err != nil {
		return nil, err
	}
	h.fabric, err = linux.New(linux.Options{
		PublicRange: c.PublicRange, PublicInterface: c.PublicInterface,
		Tunnel:   linux.Tunnel{Addr: o.tunnels.addr, Mesh: o.tunnels.mesh != nil},
		Metadata: metadata, ConnContext: imds.NewServer(metadata).ConnContext, Sockets: h.sockets.Store,
		HostPorts: apiPort(c.Listen), Narrow: !c.ReachAll, Reach: c.Reach,
		Taken: h.addressesTaken, Vifs: libvirt.OnXen(), Hosted: h.names.Catalog,
		Routing: h.sharing.routing(), SysctlFile: filepath.Join(c.Dir, sysctlsFile),
		Unrecorded:   h.sharing.unrecordedForwarding(os.DirFS("/"), c.Dir),
		SiteProblems: h.siteProblems, AddressesChanged: h.names.AddressesChanged,
		S3: func(ctx context.Context, c net.Conn, vpc string) {
			if from, err := netip.ParseAddrPort(c.RemoteAddr().String()); err == nil {
				o.s3(ctx, c, vpc, from.Addr().Unmap())
			}
		},
	})
	return h.fabric, err
}

// openSim opens simulated machines, which start again with the process, and a
// network that moves no packet.
func (h *host) openSim(o hostOptions) (fabric.Network, error) {
	if o.machines {
		d, err := sim.New(sim.Options{Name: h.name})
		if err != nil {
			return nil, err
		}
		h.driver = d
	}
	return netsim.New(), nil
}

// peerAddr returns where other hosts reach the front end's own one: nowhere, as
// long as it takes no other hosts.
func peerAddr(c config.Config) (netip.AddrPort, error) {
	if c.PeerListen == "" {
		return netip.AddrPort{}, nil
	}
	at, err := netip.ParseAddrPort(c.PeerListen)
	if err != nil || at.Addr().IsUnspecified() {
		return at, fmt.Errorf(
			"--peer-listen %s: use this host's own address on the hosts' network, because instance traffic arrives there too",
			c.PeerListen,
		)
	}
	return at, nil
}

func (h *host) close() error {
	var errs []error
	if h.fabric != nil {
		errs = append(errs, h.fabric.Close())
	}
	if h.driver != nil {
		errs = append(errs, h.driver.Close())
	}
	return errors.Join(errs...)
}

// metadataStartup outlasts the election of a front end that has restarted with this host.
const metadataStartup = time.Minute

// metadata is the handler of 169.254.169.254 in every router.
func (h *host) metadata(o hostOptions) (http.Handler, error) {
	key, err := imds.LoadTokenKey(filepath.Join(h.dir, "metadata.key"))
	if err != nil {
		return nil, err
	}
	return imds.Handler(func(ctx context.Context, remote netip.Addr) (cloud.Metadata, bool) {
		return h.agent.Metadata(linux.RouterID(ctx), remote)
	}, imds.Options{TokenKey: key, Sign: o.identity, Startup: metadataStartup}), nil
}

// register tells the front end what this host has to give, once libvirtd says,
// and again from time to time: others may take from its disk, or make room.
func (h *host) register(ctx context.Context, c config.Config, zone string, at cloud.Net, pool plan.VolumesHello,
	f *frontend.FrontEnd) error {
	if c.PeerListen != "" { // others may be nodes of the zone whose head this is
		k := cloud.Cluster{Zone: zone, Regime: c.Regime,
			Heads: []cloud.Head{{Name: h.name, Net: at, Version: config.Version, FrontEnd: true}}}
		if err := f.Hosts.AddCluster(ctx, k); err != nil {
			return err
		}
		if err := f.Pools.AddVolumeServer(ctx, zone, h.name, true, pool); err != nil {
			return err
		}
	}
	for said := false; ; {
		wait := loop.RetryMin
		has, err := h.driver.Host(ctx)
		if err == nil {
			n := h.row(ctx, c, zone, has)
			n.Version, n.Net, n.Lending = config.Version, at, h.lender.State()
			err = f.Hosts.AddNode(ctx, n)
			if err == nil && !said {
				slog.Info("node is in service", "node", h.name, "kind", has.Kind, "cpus", n.CPUs, "memory_mib",
					n.MemoryMiB, "disk_gib", n.DiskGiB)
			}
		}
		if err == nil {
			said, wait = true, helloEvery
		} else {
			slog.Debug("cannot read the host's capacity", "node", h.name, "err", err)
		}
		if _, ok := h.pause(ctx, wait); !ok {
			return nil
		}
	}
}

// row is what the host can give to guests.
func (h *host) row(ctx context.Context, c config.Config, zone string, has hyper.Host) cloud.Node {
	n := cloud.Node{Name: h.name, Zone: zone, Arch: has.Arch, Kind: has.Kind, MachineTypes: has.MachineTypes,
		Features: features(has)}
	n.Devices, n.Units = offeredDevices(c), units(has)
	n.CPU = cloud.NodeCPU{Setting: has.CPUModel, Reported: &has.CPU}
	n.SetHost(h.offer(ctx, capacity(has), has), c.NodeOvercommit(c.Sharing.Memory.IsLimit()))
	return n
}

// capacity is what of a host guests may have.
func capacity(has hyper.Host) cloud.Capacity {
	return cloud.Capacity{
		CPUs:      has.CPUs,
		MemoryMiB: max(has.MemoryMiB-has.MemoryMiB/hostMemoryFactor-hostMemoryMiB, 0),
		DiskGiB:   has.DiskBytes / 100 * (100 - hostDiskPercent) >> 30,
	}
}

// nodeName returns the name this host has in the cloud: its host name at the
// first start. It is kept, for a host that is renamed is still the same node.
func nodeName(dir string) (string, error) {
	path := filepath.Join(dir, "name")
	b, err := os.ReadFile(path)
	if err == nil && strings.TrimSpace(string(b)) != "" {
		return strings.TrimSpace(string(b)), nil
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", err
	}
	name, err := os.Hostname()
	if err != nil {
		return "", err
	}
	return name, file.Write(path, []byte(name+"\n"))
}

// apiPort returns the port of the API, which guests may reach, if it listens
// where they could.
func apiPort(listen string) []uint16 {
	host, port, err := net.SplitHostPort(listen)
	n, perr := strconv.ParseUint(port, 10, 16)
	if err != nil || perr != nil || net.ParseIP(host).IsLoopback() {
		return nil
	}
	return []uint16{uint16(n)}
}

// openFrom returns what opens images that are in s.
func openFrom(s *disk.Store) func(hash string) (disks.Image, error) {
	return func(hash string) (disks.Image, error) {
		path, ok := s.Path(hash)
		if !ok {
			return nil, fmt.Errorf("the image file %s is missing", hash)
		}
		return disk.OpenImage(path)
	}
}

// importTo returns an importer that keeps images in s.
func importTo(s *disk.Store) admin.Importer {
	return func(ctx context.Context, r io.Reader, size int64, kind string,
		progress func(step string, done, total int64)) (admin.Content, error) {
		c, err := s.Import(ctx, r, size, kind, progress)
		if errors.Is(err, disk.ErrBadImage) {
			return admin.Content{}, cloud.Faultf("InvalidParameterValue", "%s", err)
		}
		out := admin.Content{Hash: c.Hash, SizeBytes: c.SizeBytes, NoBIOS: c.NoBIOS, NoUEFI: c.NoUEFI,
			HybridISO: c.HybridISO, UEFI: c.UEFI, Windows: c.Windows, SecureBoot: c.SecureBoot, TPM: c.TPM,
			NoVirtio: c.NoVirtio, Skipped: c.Skipped}
		for n, d := range c.More {
			device := cloud.DataDevice(n)
			if d.CDROM {
				device = cloud.CDROMDevices[0]
			}
			out.More = append(out.More, cloud.ImportedDisk{Device: device, Hash: d.Hash, SizeBytes: d.SizeBytes})
		}
		return out, err
	}
}
