// Package frontend serves the APIs, owns the store and decides: it wires
// api/*, store, roles/control, roles/deliver and roles/rescue together.
package frontend

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/api/cost"
	"eucad/api/ebs"
	"eucad/api/ec2"
	"eucad/api/ec2/action"
	"eucad/api/query"
	"eucad/api/quotas"
	"eucad/api/sigv4"
	"eucad/api/sts"
	"eucad/api/throttle"
	"eucad/net/guard"
	"eucad/roles/config"
	"eucad/roles/control"
	"eucad/roles/deliver"
	"eucad/roles/flowlog"
	"eucad/roles/loop"
	"eucad/roles/plan"
	"eucad/roles/rescue"
	"eucad/roles/storage"
	"eucad/roles/transfer"
	"eucad/roles/volume"
	"eucad/store"
	"eucad/store/audit"
	"eucad/store/backup"
	"eucad/store/clock"
	"eucad/store/cloud"
	"eucad/store/crash"
	"eucad/store/file"
	"eucad/store/metric"
	"eucad/store/place"
)

// Options are what a FrontEnd works with beside the settings of its process.
type Options struct {
	Name    string   // of this host
	Version string   // of eucad, which other hosts are told
	Zones   []string // that there are from the first start on, in order; clusters that join bring theirs

	// Clock is what the cloud goes by; nil: clock.System. What has to do with the
	// world outside does not: requests' signatures, certificates, files, sockets.
	Clock clock.Clock

	// Head returns the head of a zone that this process plays too, or nil; it is
	// nil itself when there is none.
	Head func(zone string) Head

	// Silent says that nothing listens: requests come in this process, by API.
	Silent bool

	// Deliver puts a file of the cloud's into a bucket of an account's; nil: the cloud's
	// own S3 does.
	Deliver flowlog.Put

	// Verify tells who makes a request; nil: whose keys of the store have signed it.
	Verify func(r *http.Request, body []byte) (sigv4.Identity, error)

	// Guests are those of this process, ErrNotHere for others; nil when it has none.
	Guests action.Guests

	Moves http.Handler // takes guests that come to this host from others; nil for one without guests

	Gauges func(metric.Set) // of this host's node; nil for none

	Orphans admin.Orphans // of this host; nil for one without guests

	// IsBase reports whether a disk on this host is based on the content of an image;
	// nil for a host without guests.
	IsBase func(hash string) bool

	// ImagePath returns where the content of an image is, for other hosts.
	ImagePath func(hash string) (string, bool)

	// OpenImage opens the content of an image for volumes to be made of; nil: there are none.
	OpenImage func(hash string) (Image, error)

	// Import brings a disk image, kernel or ramdisk into the image directory.
	Import admin.Importer

	// Export makes a file of a disk, in a format that EC2 exports; see disk.Store.
	Export func(ctx context.Context, size int64, format string, write func(io.WriterAt) error,
		progress func(step string, done, total int64)) (*os.File, error)
}

// A Head grants the leases of a zone's nodes; see cluster.Leases.
type Head interface {
	Grant(node string) error
	Fence(ctx context.Context, f plan.Fence) (time.Duration, error)

	// Volumes returns the zone's volume server, nil for none.
	Volumes() volume.Server
}

// A FrontEnd is the API side of a cloud.
type FrontEnd struct {
	Control   *control.Control
	Sender    *deliver.Sender
	Rescuer   *rescue.Rescuer
	FlowLogs  *flowlog.Writer
	zoneNames atomic.Pointer[[]string]

	cfg      config.Config
	opt      Options
	policy   place.Policy
	types    *cloud.Types
	db       *store.DB
	listener net.Listener // nil: it is silent
	tls      *tls.Config  // of the API; nil: plain HTTP
	bundle   string       // file with its CA; "" when clients know it without
	admin    *admin.Server
	api      http.Handler
	gate     *gate    // nil: the requests of this cloud are not signed
	peers    *peers   // nil: the cloud has no other hosts
	objects  *objects // nil: it has no S3
	storage  *storage.Keeper
	mover    *transfer.Mover // nil: it has no S3, or no images

	trail     *audit.Trail
	books     books
	throttle  throttle.Throttle
	suspended suspensions
}

// StoreFile is the name of the store in the directory of its front end.
const StoreFile = backup.StoreFile

const (
	shutdownTime = 5 * time.Second  // for answers under way, when the front end ends
	headerTime   = 10 * time.Second // for administrators' requests
)

// Open opens the store, brings it in line with the settings and claims the
// API's address. The front end serves once it runs.
func Open(ctx context.Context, cfg config.Config, opt Options) (*FrontEnd, error) {
	types, err := loadTypes(cfg.TypesFile)
	if err != nil {
		return nil, err
	}
	policy, err := place.Find(cfg.Policy)
	if err != nil {
		return nil, err
	}
	if err := file.MakeDir(filepath.Join(cfg.Dir, "images"), 0o711); err != nil {
		return nil, err
	}
	if err := backup.Finish(cfg.Dir); err != nil {
		return nil, err
	}
	f := &FrontEnd{cfg: cfg, opt: opt, policy: policy, types: types}
	if !opt.Silent {
		if f.listener, err = net.Listen("tcp", cfg.Listen); err != nil {
			return nil, fmt.Errorf("listen for the API: %w", err)
		}
		if f.tls, f.bundle, err = f.certificates(f.listener.Addr()); err != nil {
			return nil, errors.Join(err, f.hangUp())
		}
		if cfg.Endpoint == "" {
			f.cfg.Endpoint = endpoint(f.listener.Addr(), f.tls != nil)
		}
		f.cfg.Site.API = apiAddr(ctx, f.cfg.Endpoint, cfg.PeerListen)
	}
	if f.db, err = store.Open(filepath.Join(cfg.Dir, StoreFile), store.WithClock(opt.Clock)); err != nil {
		return nil, errors.Join(err, f.hangUp())
	}
	if err := f.prepare(ctx); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// loadTypes returns EC2's instance types and those of the site's file, if it has one.
func loadTypes(file string) (*cloud.Types, error) {
	if file == "" {
		return cloud.NewTypes(), nil
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, fmt.Errorf("instance types: %w", err)
	}
	defer f.Close()
	types, err := cloud.LoadTypes(f)
	if err != nil {
		return nil, fmt.Errorf("instance types in %s: %w", file, err)
	}
	return types, nil
}

// prepare makes what a cloud has from its first start on.
func (f *FrontEnd) prepare(ctx context.Context) error {
	var pageKey string
	err := f.db.Write(ctx, func(tx store.Tx) (err error) {
		if pageKey, err = tx.Setting(ctx, "page-key"); err != nil {
			return err
		}
		if pageKey == "" {
			var b [32]byte
			rand.Read(b[:])
			pageKey = hex.EncodeToString(b[:])
			if err := tx.PutSetting(ctx, "page-key", pageKey); err != nil {
				return err
			}
		}
		return f.firstAccount(ctx, tx)
	})
	if err != nil {
		return err
	}
	if err := f.prepareCalls(ctx); err != nil {
		return err
	}
	if f.cfg.PeerListen != "" {
		if err := f.openPeers(ctx); err != nil {
			return err
		}
	}
	f.Rescuer = rescue.New(f.db, rescue.Options{Policy: f.policy, Fencer: fencer{f}})
	f.storage = storage.New(f.db, storage.Options{Server: f.volumes, Zones: f.zones, Policy: f.policy,
		Contents: f.contents()})
	f.Control = control.New(f.db, control.Options{Removed: f.Rescuer.Wake, Buckets: f.bucketsLeft,
		PublicRange: f.cfg.PublicRange})
	f.Sender = deliver.New(f.db, deliver.Options{
		Site:    f.cfg.Site,
		Started: f.Control.Started, Fencing: f.Rescuer.Wake,
	})
	f.FlowLogs = flowlog.New(f.db, f.cfg.Site, filepath.Join(f.cfg.Dir, "flow-logs"), f.deliver)
	env := &action.Env{DB: f.db, Guests: f, Cfg: action.Config{
		Site: f.cfg.Site, Zones: f.zones, Types: f.types, Policy: f.policy,
	}}
	api := &query.Handler{
		Services: []*query.Service{ec2.Service(env), sts.Service()},
		JSON: []*query.JSONService{quotas.Service(f.db, f.cfg.Region),
			cost.Service(f.db, f.cfg.Region, f.cfg.Prices)},
		Admit:   f.admit,
		Done:    f.done,
		PageKey: []byte(pageKey),
	}
	verify := f.opt.Verify
	if verify == nil {
		keys := &keyring{db: f.db, known: map[string]knownKey{}}
		v := &sigv4.Verifier{Key: keys.find}
		f.gate = &gate{verifier: v, db: f.db, uses: map[string]use{}}
		verify, api.Look = f.gate.Verify, f.gate.Look
		if !f.opt.Silent {
			if err := f.openObjects(); err != nil {
				return err
			}
			api.S3, env.BucketOwner = &f.objects.Server, f.bucketOwner
			if f.opt.Import != nil {
				f.mover = f.newMover()
			}
			api.REST = []*query.RESTService{ebs.Service(f.db, f.objects.contents, f.cfg.Region)}
		}
	}
	api.Verify = func(r *http.Request, body []byte) (sigv4.Identity, error) {
		who, err := verify(r, body)
		if err == nil {
			guard.Trust(r.Context())
		}
		return who, err
	}
	f.api = api
	f.admin = &admin.Server{
		DB: f.db, Site: f.cfg.Site, Zones: f.zones, CABundle: f.bundle,
		Import: f.opt.Import, Orphans: f.opt.Orphans,
		Hosts:     f.Hosts(),
		PowerSave: f.policy.Name() == "powersave",
		Drained:   f.Rescuer.Wake,
		Types:     f.types, Prices: f.cfg.Prices, Trail: f.trail, Console: f.Console, Suspended: f.suspended.read,
		Metrics: Metrics(f.db.Troubles(), f.gauges),
	}
	if f.gate != nil {
		f.admin.NoteKeyUse = f.gate.write
	}
	return nil
}

// requestRate returns by how much an account may ask more often than EC2 lets it.
func (f *FrontEnd) requestRate(ctx context.Context, account string) (rate int64, err error) {
	err = f.db.Read(ctx, func(rx store.Rx) error {
		limits, err := rx.Limits(ctx, account)
		rate = limits.Of(cloud.QuotaRequests)
		return err
	})
	return rate, err
}

// firstAccount makes the account "admin" in an empty store, and gives every
// default VPC a subnet in each zone there is now.
func (f *FrontEnd) firstAccount(ctx context.Context, tx store.Tx) error {
	none, err := store.Accounts.None(ctx, tx)
	if err != nil {
		return err
	}
	if err := f.readZones(ctx, tx.Rx); err != nil {
		return err
	}
	if err := f.checkCloudRange(ctx, tx.Rx); err != nil {
		return err
	}
	if none {
		a, _, _, err := admin.AddAccount(ctx, tx, "admin", f.zones())
		a.Limits.Unlimited = true // it is the operator's own
		return errors.Join(err, store.Accounts.Put(ctx, tx, a))
	}
	return f.addSubnets(ctx, tx)
}

// Console asks the node of an instance what the instance wrote to its serial port.
func (f *FrontEnd) Console(ctx context.Context, i cloud.Instance) ([]byte, time.Time, error) {
	if f.opt.Guests != nil {
		if out, when, err := f.opt.Guests.Console(ctx, i); f.peers == nil || !errors.Is(err, ErrNotHere) {
			return out, when, err
		}
	}
	return f.peers.console(ctx, i)
}

// Screenshot asks the node of an instance what its display shows; see action.Guests.
func (f *FrontEnd) Screenshot(ctx context.Context, i cloud.Instance, wake bool) ([]byte, error) {
	if f.opt.Guests != nil {
		if jpg, err := f.opt.Guests.Screenshot(ctx, i, wake); f.peers == nil || !errors.Is(err, ErrNotHere) {
			return jpg, err
		}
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
	return f.putNodes(ctx, false, nodes...)
}

// putNodes adds or updates the rows of nodes as they say of themselves, and
// keeps what the cloud says of them; own ones can't be lost. A node that is new
// may have the name of one that its head fenced off, and that was removed since.
func (f *FrontEnd) putNodes(ctx context.Context, own bool, nodes ...cloud.Node) error {
	return f.db.Write(ctx, func(tx store.Tx) error {
		for _, n := range nodes {
			was, ok, err := store.Nodes.Find(ctx, tx, n.Name)
			if err != nil {
				return err
			}
			n.Seen = tx.Now()
			n.Cordoned, n.Drain, n.Lost, n.Fence = was.Cordoned, was.Drain, was.Lost && !own, was.Fence
			if !ok {
				if err := tx.TurnFence(ctx, &n, false); err != nil {
					return err
				}
			}
			if !own && n.Net != was.Net {
				if err := checkOthers(ctx, tx, n.Name, reach{zone: n.Zone}, n.Net); err != nil {
					return err
				}
			}
			if err := store.Nodes.Put(ctx, tx, n); err != nil {
				return err
			}
		}
		return nil
	})
}

// Run serves until ctx ends, and then lets answers under way finish.
func (f *FrontEnd) Run(ctx context.Context) error {
	var local net.Listener
	if !f.opt.Silent {
		var err error
		if local, err = ListenUnix(filepath.Join(f.cfg.Dir, "eucad.sock")); err != nil {
			return fmt.Errorf("listen for administrators: %w", err)
		}
	}
	g, ctx := errgroup.WithContext(ctx)
	if f.peers != nil {
		ctx = endsAfter(ctx, g, f.peers.pools.Run) // gossip's goodbye takes longer than all the rest of a restart
	}
	if !f.opt.Silent {
		door := guard.New()
		api, way := door.Server(f.api), door.Listen(f.listener, guard.Source)
		if f.tls != nil {
			way = tls.NewListener(way, f.tls)
		}
		g.Go(func() error { return serve(ctx, api, way) })
		g.Go(func() error {
			return serve(ctx, &http.Server{Handler: f.admin.Handler(), ReadHeaderTimeout: headerTime}, local)
		})
		g.Go(func() error { return ServeMetrics(ctx, f.cfg.Metrics, f.db.Troubles(), f.admin.Metrics) })
	}
	g.Go(func() error { return f.Control.Run(ctx) })
	g.Go(func() error { return f.Sender.Run(ctx) })
	g.Go(func() error { return f.Rescuer.Run(ctx) })
	g.Go(func() error { return f.storage.Run(ctx) })
	g.Go(func() error {
		return loop.New(f.db.Clock(), f.db.Troubles(), "flow logs", flowlog.FinishEvery, f.FlowLogs.Finish).Run(ctx)
	})
	g.Go(func() error {
		return loop.New(clock.System, f.db.Troubles(), "images", collectEvery, f.collectImages).Run(ctx)
	})
	g.Go(func() error {
		return loop.New(f.db.Clock(), f.db.Troubles(), "usage", bookEvery, f.books.pass).Run(ctx)
	})
	g.Go(func() error { return f.trail.Run(ctx) })
	if f.cfg.BackupEvery > 0 && !f.opt.Silent {
		g.Go(func() error { return f.backUpEvery(ctx, f.cfg.BackupEvery) })
	}
	if f.gate != nil {
		g.Go(func() error { return f.gate.run(ctx) })
	}
	if f.objects != nil {
		g.Go(func() error { return f.objects.run(ctx) })
	}
	if f.mover != nil {
		g.Go(func() error { return f.mover.Run(ctx) })
	}
	if f.peers != nil {
		g.Go(func() error { return f.peers.run(ctx) })
	}
	slog.Info("ready", "endpoint", f.cfg.Endpoint)
	err := g.Wait()
	f.trail.Flush()
	if err := f.books.note(context.WithoutCancel(ctx), true); err != nil {
		slog.Warn("the last minute of S3's usage is not noted", "err", err)
	}
	return err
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
	if f.objects != nil {
		return errors.Join(f.objects.Store.Close(), f.db.Close())
	}
	return f.db.Close()
}

func (f *FrontEnd) hangUp() error {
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
	if c, err := net.Dial("unix", name); err == nil {
		c.Close()
		return nil, fmt.Errorf("another eucad runs in %s", filepath.Dir(name))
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

// A keyring finds secrets. What it found stays good while the store stays as it is.
type keyring struct {
	db    *store.DB
	mu    sync.Mutex
	known map[string]knownKey
}

type knownKey struct {
	cred sigv4.Credential
	rev  uint64
}

const keyringMax = 1024 // keys that are remembered

func (k *keyring) find(ctx context.Context, id string) (sigv4.Credential, error) {
	rev := k.db.Rev()
	k.mu.Lock()
	was, ok := k.known[id]
	k.mu.Unlock()
	if ok && was.rev == rev {
		return was.cred, nil
	}
	var cred sigv4.Credential
	err := k.db.Read(ctx, func(rx store.Rx) error {
		key, secret, ok, err := rx.AccessKey(ctx, id)
		if err != nil {
			return err
		}
		if !ok || key.Inactive {
			return sigv4.ErrNoKey
		}
		cred = sigv4.Credential{Secret: secret, AccountID: key.AccountID}
		return nil
	})
	if err != nil {
		return cred, err
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if len(k.known) >= keyringMax {
		clear(k.known)
	}
	k.known[id] = knownKey{cred, rev}
	return cred, nil
}
