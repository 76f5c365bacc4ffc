// Package frontend serves the APIs, owns the store and decides: it wires
// api/*, store, roles/frontend/control, roles/frontend/deliver and roles/frontend/rescue together.
package frontend

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/crypto/acme/autocert"
	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/api/connect"
	"eucad/api/service"
	"eucad/net/guard"
	"eucad/net/stale"
	"eucad/roles/config"
	"eucad/roles/frontend/accesslog"
	"eucad/roles/frontend/balancing"
	"eucad/roles/frontend/control"
	"eucad/roles/frontend/deliver"
	"eucad/roles/frontend/flowlog"
	"eucad/roles/frontend/localdisk"
	"eucad/roles/frontend/orphan"
	"eucad/roles/frontend/recovery"
	"eucad/roles/frontend/rescue"
	"eucad/roles/frontend/storage"
	"eucad/roles/frontend/upkeep"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/base/clock"
	"eucad/store/base/crash"
	"eucad/store/base/metric"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/series"
	"eucad/store/sql/postgres"
	"eucad/store/traffic"
)

// Options are what a FrontEnd works with beside the settings of its process.
type Options struct {
	Name    string   // of this host
	Version string   // of eucad, which other hosts are told
	Zones   []string // that there are from the first start on, in order; clusters that join bring theirs

	// Clock is what the cloud goes by; nil: clock.System. What has to do with the
	// world outside does not: requests' signatures, certificates, files, sockets.
	Clock clock.Clock

	// Term is this front end's term as the leader of a cloud in PostgreSQL; nil for a cloud in SQLite.
	Term *postgres.Term

	// Head returns the head of a zone that this process plays too, or nil; it is
	// nil itself when there is none.
	Head func(zone string) Head

	// VolumeServer returns the server of a shared pool on a simulated host. It is nil in a real cloud.
	VolumeServer func(host string) (volume.Server, error)

	// Development adapts the front end to eucad sim. No setting of a real cloud leads to it.
	Development Development

	// Silent opens no sockets: requests arrive in this process, through API. Nothing else changes.
	Silent bool

	// Group is the election that this front end has won; nil: it is the cloud's only one.
	Group Group

	// Listeners are the sockets of a member of a Group, which roles/frontend/lead serves; nil: Open and Run do that.
	Listeners *Listeners

	// ListenAPI opens the API's listener in place of net.Listen, so that it can outlive the process.
	ListenAPI func(address string) (net.Listener, error)

	// Forwarded serves plan.ForwardPath, by which the other members of the Group pass calls on.
	Forwarded http.Handler

	// ACME keeps the account and the certificates of --acme; nil: a directory does.
	ACME autocert.Cache

	// Guests are those of this process, ErrNotHere for others; nil when it has none.
	Guests Guests

	Moves http.Handler // takes guests that come to this host from others; nil for one without guests

	Gauges func(metric.Set) // of this host's node; nil for none

	Orphans orphan.OwnHost // of this host; nil for one without guests

	// Doctor checks this host, as eucad doctor does. It is nil on a simulated one.
	Doctor func(context.Context) []admin.Finding

	// LocalDisks returns the disks of a node that runs in this process, and nil for any other
	// node. It is nil on a host without guests.
	LocalDisks func(node string) localdisk.Node

	// IsBase reports whether a disk on this host is based on the content of an image;
	// nil for a host without guests.
	IsBase func(hash string) bool

	// ImagePath returns the file that holds an image's content. Required.
	ImagePath func(hash string) (string, bool)

	// OpenImage opens an image's content for reading as a disk. Required.
	OpenImage func(hash string) (Image, error)

	// Import stores a disk image, kernel or ramdisk in the image directory. Required.
	Import admin.Importer

	// Export makes a file of a disk, in a format that EC2 exports; see disk.Store.
	// Without it, export tasks fail.
	Export Exporter
}

// A Head grants the leases of a zone's nodes; see cluster.Leases.
type Head interface {
	Grant(node string, r plan.GrantRequest) (plan.Grant, error)
	Fence(ctx context.Context, f plan.Fence) (time.Duration, error)

	// Volumes returns the zone's volume server, nil for none.
	Volumes() volume.Server
}

// A FrontEnd is the API side of a cloud.
type FrontEnd struct {
	Messages, Telemetry *traffic.DB
	Series              *series.Store
	upkeep              []*upkeep.Keeper

	Control   *control.Control
	Sender    *deliver.Sender
	Rescuer   *rescue.Rescuer
	Balancing *balancing.Controller
	FlowLogs  *flowlog.Writer

	AccessLogs *accesslog.Writer // of load balancers
	zoneList   atomic.Pointer[zoneList]

	cfg      config.Config
	opt      Options
	db       *store.DB
	listener net.Listener // nil: it is silent
	tls      *tls.Config  // of the API; nil: plain HTTP
	bundle   string       // file with its CA; "" when clients know it without
	ssh      *serialSSH   // nil without --serial-ssh
	admin    *admin.Server
	api      http.Handler
	peers    *peers // nil: the cloud has no other hosts
	services []service.Service
	streams  *connect.Server
	objects  *objects
	pools    *storage.Pools
	images   *imageFiles
	calls    *calls
	backups  *recordBackups
	log      *backup.Logger // nil if the changes are not recorded
	restores *recovery.Tenants
	tasks    []func(context.Context) error // controllers and other work that belongs to no service

	identityKey identityKey

	webConsole http.Handler
	web        *webListener // nil without --console

}

// StoreFile is the name of the store in the directory of its front end.
const StoreFile = backup.StoreFile

const (
	shutdownTime = 5 * time.Second  // for answers under way, when the front end ends
	headerTime   = 10 * time.Second // for administrators' requests
)

// Console asks the node of an instance what the instance wrote to its serial port.
func (f *FrontEnd) Console(ctx context.Context, i cloud.Instance) ([]byte, time.Time, error) {
	if f.opt.Guests != nil {
		if out, when, err := f.opt.Guests.Console(ctx, i); !errors.Is(err, ErrNotHere) {
			return out, when, err
		}
	}
	if f.peers == nil {
		return nil, time.Time{}, ErrNotHere
	}
	return f.peers.console(ctx, i)
}

// Screenshot asks the node of an instance what its display shows; see action.Guests.
func (f *FrontEnd) Screenshot(ctx context.Context, i cloud.Instance, wake bool) ([]byte, error) {
	if f.opt.Guests != nil {
		if jpg, err := f.opt.Guests.Screenshot(ctx, i, wake); !errors.Is(err, ErrNotHere) {
			return jpg, err
		}
	}
	if f.peers == nil {
		return nil, ErrNotHere
	}
	return f.peers.screenshot(ctx, i, wake)
}

// ErrNotHere says that an instance's node is not in this process.
var ErrNotHere = errors.New("the instance is on another host")

// AddNode adds or updates the rows of nodes that this process plays itself.
func (f *FrontEnd) AddNode(ctx context.Context, nodes ...cloud.Node) error {
	for _, n := range nodes {
		f.Rescuer.Own(n.Name)
	}
	return f.putNodes(ctx, true, nodes...)
}

// AddRemoteNode adds or updates the rows of nodes that are lost when they are not heard of.
func (f *FrontEnd) AddRemoteNode(ctx context.Context, nodes ...cloud.Node) error {
	for _, n := range nodes {
		f.Rescuer.Renew(n.Name) // before the row exists, or a new node counts as silent since the front end started
	}
	return f.putNodes(ctx, false, nodes...)
}

// putNodes adds or updates the rows of nodes as they say of themselves, and
// keeps what the cloud says of them; own ones can't be lost. A node that is new
// may have the name of one that its head fenced off, and that was removed since.
func (f *FrontEnd) putNodes(ctx context.Context, own bool, nodes ...cloud.Node) error {
	wake := false
	err := f.db.Write(ctx, func(tx store.Tx) error {
		for _, n := range nodes {
			was, ok, err := ec2.Nodes.Find(ctx, tx, n.Name)
			if err != nil {
				return err
			}
			if err := checkServesAWSNames(ctx, tx.Rx, &n); err != nil {
				return err
			}
			n.Seen = tx.Now()
			n.Cordoned, n.Drain, n.Lost, n.Fence = was.Cordoned, was.Drain, was.Lost && !own, was.Fence
			if was.Lost && own {
				if err := rescue.NoteHeard(ctx, tx, n.Name, true); err != nil {
					return err
				}
			}
			n.Dedication = was.Dedication
			if err := ec2.NoteNodeCPU(ctx, tx, &n, was.CPU); err != nil {
				return err
			}
			if was.Lending.Batch && !n.Lending.Batch { // perhaps by mistake, while it still runs jobs
				slog.Warn("cordoned a node that no longer has --lend-batch; to use it, run eucad node uncordon", "node", n.Name)
				n.Cordoned = true
				ec2.MeterBorrowed(tx, &n, false)
			}
			wake = wake || n.Lending.State != was.Lending.State // its Spot instances may have to leave
			if !ok {
				if err := ec2.TurnFence(ctx, tx, &n, false); err != nil {
					return err
				}
			}
			if !own && n.Net != was.Net {
				if err := checkOthers(ctx, tx, n.Name, reach{zone: n.Zone}, n.Net); err != nil {
					return err
				}
			}
			if ok && !own && nodeUnchanged(n, was) {
				continue
			}
			if err := ec2.Nodes.Put(ctx, tx, n); err != nil {
				return err
			}
		}
		return nil
	})
	if wake {
		f.Rescuer.Wake()
	}
	return err
}

// Run serves until ctx ends, and then lets answers under way finish.
func (f *FrontEnd) Run(ctx context.Context) error {
	var local net.Listener
	if f.ownsSockets() {
		var err error
		if local, err = ListenUnix(filepath.Join(f.cfg.Dir, "eucad.sock")); err != nil {
			return fmt.Errorf("listen on the admin socket: %w", err)
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	if f.peers != nil && f.opt.Group == nil {
		ctx = endsAfter(ctx, g, f.peers.pools.Run) // gossip's goodbye takes longer than all the rest of a restart
	}
	context.AfterFunc(ctx, f.EndPolls)
	if f.ownsSockets() {
		door := guard.New()
		api, way := door.Server(guard.Proxies(f.cfg.TrustedProxies).Handler(f.api)), door.Listen(f.listener, guard.Source)
		if f.tls != nil {
			way = tls.NewListener(way, f.tls)
		}
		g.Go(func() error { return serve(ctx, api, way) })
		g.Go(func() error {
			return serve(ctx, &http.Server{Handler: f.Admin(), ReadHeaderTimeout: headerTime}, local)
		})
		g.Go(func() error { return ServeMetrics(ctx, f.cfg.Metrics, f.db.Troubles(), f.admin.Metrics) })
	}
	for _, task := range f.tasks {
		g.Go(func() error { return task(ctx) })
	}
	if f.cfg.BackupEvery > 0 {
		g.Go(func() error { return f.backups.run(ctx, f.cfg.BackupEvery) })
	}
	defer f.log.Start(ctx)() // it ends after the last write
	if f.peers != nil {
		g.Go(func() error { return f.peers.run(ctx) })
	}
	slog.Info("ready", "endpoint", f.cfg.Endpoint)
	err := g.Wait()
	f.calls.trail.Flush()
	if errors.Is(err, config.ErrRestart) { // a migration has paused the writers
		return err
	}
	if err := f.Series.Stop(context.WithoutCancel(ctx)); err != nil {
		slog.Warn("the last minutes of metrics were not stored", "err", err)
	}
	f.deliverLastLogs(context.WithoutCancel(ctx))
	if err := f.calls.books.note(context.WithoutCancel(ctx), true); err != nil {
		slog.Warn("the last minute of S3 usage was not recorded", "err", err)
	}
	return err
}

// Gossip gossips until ctx ends. A member of a Group calls it beside Run, so that a handover need not wait for
// gossip's goodbye. It does not use the store.
func (f *FrontEnd) Gossip(ctx context.Context) error {
	if f.peers == nil {
		return nil
	}
	return f.peers.pools.Run(ctx)
}

// endsAfter runs first in g until ctx ends, and returns a context that ends when first has returned.
func endsAfter(ctx context.Context, g *errgroup.Group, first func(context.Context) error) context.Context {
	later, end := context.WithCancel(context.WithoutCancel(ctx))
	g.Go(func() error {
		defer end()
		return first(ctx)
	})
	return later
}

// Close closes the store. It is called once, after Run.
func (f *FrontEnd) Close() error {
	f.hangUp()
	f.images.close()
	return errors.Join(f.Messages.Close(), f.Telemetry.Close(), f.objects.Store.Close(), f.db.Close())
}

func (f *FrontEnd) hangUp() error {
	if f.peers != nil {
		f.peers.listener.Close() // Run may have closed it already
	}
	if f.web != nil {
		f.web.listener.Close() // Run may have closed it already
	}
	if f.ssh != nil {
		f.ssh.listener.Close() // Run may have closed it already
	}
	if f.listener == nil {
		return nil
	}
	return f.listener.Close()
}

// API returns what answers requests.
func (f *FrontEnd) API() http.Handler { return f.api }

// DB returns the store.
func (f *FrontEnd) DB() *store.DB { return f.db }

// serve answers on l until ctx ends, and then lets answers under way finish.
func serve(ctx context.Context, s *http.Server, l net.Listener) error {
	stale.Protect(s, refuseStale)
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTime)
	defer cancel()
	if s.Shutdown(ctx) != nil {
		s.Close()
	}
	<-done
	return nil
}

// ListenUnix listens on the socket name, which only our user may open. A
// socket nobody answers on any more is replaced.
func ListenUnix(name string) (net.Listener, error) {
	if limit := len(syscall.RawSockaddrUnix{}.Path) - 1; len(name) > limit {
		return nil, fmt.Errorf("the socket path %s is longer than %d bytes; choose a shorter --dir", name, limit)
	}
	if c, err := net.Dial("unix", name); err == nil {
		c.Close()
		return nil, fmt.Errorf("another eucad is running in %s", filepath.Dir(name))
	}
	os.Remove(name)
	l, err := net.Listen("unix", name)
	if err != nil {
		return nil, err
	}
	crash.After("listen", name)
	return l, os.Chmod(name, 0o600)
}

// endpoint returns the URL for an address that was listened on.
func endpoint(a net.Addr, secure bool) string {
	scheme := "http"
	if secure {
		scheme = "https"
	}
	ap, err := netip.ParseAddrPort(a.String())
	if err == nil && ap.Addr().IsUnspecified() {
		host, err := os.Hostname()
		if err == nil {
			return fmt.Sprintf("%s://%s:%d/", scheme, host, ap.Port())
		}
	}
	return scheme + "://" + a.String() + "/"
}
