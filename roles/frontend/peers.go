package frontend

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/net/guard"
	"eucad/roles/frontend/member"
	"eucad/roles/peer"
	"eucad/roles/peer/gossip"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
)

// peers is the side of a front end that other hosts of the cloud meet.
type peers struct {
	f         *FrontEnd
	epoch     uint64
	authority *peer.Authority
	creds     *peer.Credentials
	listener  net.Listener
	deny      *peer.DenyList
	pools     *gossip.Pools
	gossip    gossipKeys
	isolation isolation
	changed   notifier // of what welcomes say

	denyMu   sync.Mutex  // one loadDenied at a time, so that the newest list wins
	revoking atomic.Bool // a broadcast is due; see revocationDelay

	mu      sync.Mutex
	clients map[string]*peer.Client // by address and identity
}

// openPeers makes the cloud's authority and listens for other hosts.
func (f *FrontEnd) openPeers(ctx context.Context) error {
	ca, err := peer.OpenCA(filepath.Join(f.cfg.Dir, "ca"))
	if err != nil {
		return err
	}
	p := &peers{f: f, deny: &peer.DenyList{}, clients: map[string]*peer.Client{}}
	err = f.db.Write(ctx, func(tx store.Tx) (err error) {
		if p.epoch, err = tx.Epoch(ctx); err != nil {
			return err
		}
		if err := p.isolation.load(ctx, tx.Rx); err != nil {
			return err
		}
		return p.gossip.load(ctx, tx)
	})
	if err != nil {
		return err
	}
	store := trust{db: f.db}
	if len(f.opt.Zones) > 0 {
		store.own = f.opt.Name
	}
	p.authority = &peer.Authority{CA: ca, Tokens: store, Names: store, Registry: store, Rejoiner: p, Deny: p.deny,
		Welcome: func(ctx context.Context, id peer.Identity) (peer.Welcome, error) {
			at, err := f.meshAddr(ctx, id, netip.Addr{})
			if err != nil {
				return peer.Welcome{}, err
			}
			more, err := json.Marshal(plan.Welcome{PublicRange: f.cfg.PublicRange, Mesh: at, FrontEnds: f.welcomeFrontEnds()})
			if err != nil {
				return peer.Welcome{}, err
			}
			w := peer.Welcome{More: more}
			w.LAN, w.WAN = p.gossip.now()
			if id.Role == peer.Node {
				w.WAN = nil
			}
			return w, nil
		}}
	if p.creds, err = p.authority.Credentials(ctx, f.opt.Name); err != nil {
		return err
	}
	if p.listener, err = net.Listen("tcp", f.cfg.PeerListen); err != nil {
		return fmt.Errorf("listen for other hosts: %w", err)
	}
	f.peers = p
	if err := p.readDenied(ctx); err != nil {
		return err
	}
	return p.openPools(ctx)
}

// Mesh returns this host's own address in the mesh; the zero Addr for a cloud
// without other hosts.
func (f *FrontEnd) Mesh(ctx context.Context) (netip.Addr, error) {
	if f.peers == nil {
		return netip.Addr{}, nil
	}
	return f.meshAddr(ctx, f.peers.creds.Identity(), netip.Addr{})
}

// setting returns what is kept under name, made when there is nothing.
func setting(ctx context.Context, tx store.Tx, name string, fresh func() string) (string, error) {
	v, err := tx.Setting(ctx, name)
	if err == nil && v == "" {
		v = fresh()
		err = tx.PutSetting(ctx, name, v)
	}
	return v, err
}

// handler is what hosts of the cloud may ask.
func (p *peers) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+plan.PlanPath, p.plan)
	mux.HandleFunc("GET "+plan.WelcomePath, p.welcome)
	mux.HandleFunc("POST "+plan.RefusedPath, peer.Handle(p.refused))
	mux.HandleFunc("POST "+plan.ReportPath, peer.Handle(p.report))
	mux.HandleFunc("POST "+plan.FlowsPath, peer.Handle(p.flows))
	mux.HandleFunc("POST "+plan.AccessLogPath, peer.Handle(p.accessLog))
	mux.HandleFunc("POST "+plan.TrafficPath, peer.Handle(p.traffic))
	mux.HandleFunc("POST "+plan.BalancersPath, peer.Handle(p.balancers))
	mux.HandleFunc("POST "+plan.IdentityPath, peer.Handle(p.signIdentity))
	mux.HandleFunc("POST "+plan.RolesPath, peer.Handle(p.roles))
	mux.HandleFunc("POST "+plan.TPMPath, peer.Handle(p.tpm))
	mux.HandleFunc("POST "+plan.DNSPath, peer.Handle(p.dns))
	mux.HandleFunc("POST "+plan.HelloPath, peer.Handle(p.hello))
	mux.HandleFunc("POST "+plan.LeasePath, peer.Handle(p.lease))
	mux.Handle("POST "+plan.LeasesPath, p.creds.HandleCoalesced(func(node peer.Identity) { p.f.Rescuer.Renew(node.Name) }))
	mux.HandleFunc("POST "+plan.GrantPath, peer.Handle(p.grant))
	mux.HandleFunc("POST "+plan.ConfirmPath, peer.Handle(p.confirm))
	mux.HandleFunc("GET "+plan.ImagePath+"{hash}", p.image)
	mux.Handle(volume.SnapshotPath, volume.SnapshotHandler(p.f.Snapshots(), p.f.isVolumeServer))
	mux.HandleFunc(volume.Path, p.volumes)
	mux.HandleFunc("GET "+plan.S3Path, p.s3)
	if p.f.opt.Moves != nil {
		mux.Handle(plan.MovePath, p.f.opt.Moves)
	}
	all := http.NewServeMux()
	all.Handle("/", peer.Only(mux, peer.Node, peer.Cluster))
	all.Handle("GET "+member.KeysPath, peer.Only(peer.Handle(p.keys), peer.FrontEnd))
	if p.f.opt.Forwarded != nil {
		all.Handle("GET "+plan.ForwardPath, peer.Only(p.f.opt.Forwarded, peer.FrontEnd))
	}
	return all
}

func (p *peers) run(ctx context.Context) error {
	defer p.hangUp()
	s := peer.NewServer(peer.ServerOptions{Credentials: p.creds, Version: p.f.opt.Version, Open: p.authority,
		Handler: p.f.whileLeading(p.handler())})
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.Serve(ctx, p.listener) })
	g.Go(func() error { return p.creds.Run(ctx, p.authority.RenewOwn) })
	g.Go(func() error { return p.rotateKeys(ctx) })
	g.Go(func() error { return p.f.Rescuer.Watch(ctx) })
	return g.Wait()
}

// hangUp ends connections to other hosts.
func (p *peers) hangUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.clients {
		c.Close()
	}
}

// plan streams the caller's plan.
func (p *peers) plan(w http.ResponseWriter, r *http.Request) {
	id := peer.Caller(r.Context())
	s := newSession(p.epoch)
	p.isolation.connected(r.Context(), p.f.db, id.Name)
	p.f.Sender.Join(id.Name, s, true)
	defer p.f.Sender.Leave(id.Name, s)
	slog.Info("host subscribed to its plan", "node", id.Name, "role", string(id.Role))
	err := peer.Stream(w, r, s.next)
	if err != nil && r.Context().Err() == nil {
		slog.Warn("plan stream to a host failed", "node", id.Name, "err", err)
	}
}

// refused takes why the caller does not take its plan.
func (p *peers) refused(ctx context.Context, in plan.Refused) (struct{}, error) {
	slog.Error("host rejected its plan", "node", peer.Caller(ctx).Name, "err", in.Why[:min(len(in.Why), 500)])
	return struct{}{}, nil
}

// report takes what became of the caller's machines.
func (p *peers) report(ctx context.Context, all []plan.Status) (struct{}, error) {
	p.f.Rescuer.Renew(peer.Caller(ctx).Name)
	return struct{}{}, p.f.Control.ReportFrom(ctx, peer.Caller(ctx).Name, all)
}

// flows takes what the caller's ports sent and were sent.
func (p *peers) flows(ctx context.Context, in plan.Flows) (out struct{}, err error) {
	return out, p.f.FlowLogs.Take(ctx, peer.Caller(ctx).Name, in)
}

// dns takes what the caller answers from, or the results of its health checks.
func (p *peers) dns(ctx context.Context, in plan.DNSReport) (out struct{}, err error) {
	id := peer.Caller(ctx)
	return out, p.f.Sender.ReportDNS(ctx, id.Name, id.Role == peer.Cluster, in)
}

// accessLog stores a log file of a load balancer on the caller.
func (p *peers) accessLog(ctx context.Context, in plan.AccessLog) (out struct{}, err error) {
	if err = p.f.AccessLogs.Take(ctx, peer.Caller(ctx).Name, in); cloud.FaultCode(err) != "" { // such as a bucket's policy
		return out, peer.Errorf(http.StatusConflict, peer.BadRequest, "%s", err)
	}
	return out, err
}

// lease notes that the caller is there.
func (p *peers) lease(ctx context.Context, _ struct{}) (out struct{}, err error) {
	p.f.Rescuer.Renew(peer.Caller(ctx).Name)
	return out, nil
}

// grant renews the lease of a node whose zone has its head in this process.
func (p *peers) grant(ctx context.Context, in plan.GrantRequest) (out plan.Grant, err error) {
	id := peer.Caller(ctx)
	h := p.f.head(id.Zone)
	if h == nil {
		return out, peer.Errorf(http.StatusConflict, peer.WrongHost, "%s is not the head of zone %s", p.f.opt.Name, id.Zone)
	}
	return h.Grant(id.Name, in)
}

// volumes serves the volumes of the caller's zone, if its head is in this process.
func (p *peers) volumes(w http.ResponseWriter, r *http.Request) {
	zone := peer.Caller(r.Context()).Zone
	h := p.f.head(zone)
	if h == nil || h.Volumes() == nil {
		peer.ServeError(w, r, peer.Errorf(http.StatusConflict, peer.WrongHost, "%s has no volumes of zone %s", p.f.opt.Name,
			zone))
		return
	}
	volume.Handler(h.Volumes()).ServeHTTP(w, r)
}

// image sends the content of an image.
func (p *peers) image(w http.ResponseWriter, r *http.Request) {
	path, ok := p.f.opt.ImagePath(r.PathValue("hash"))
	if !ok {
		p.f.images.serveStored(w, r, r.PathValue("hash"))
		return
	}
	f, err := os.Open(path)
	if err != nil {
		peer.ServeError(w, r, err)
		return
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil {
		w.Header().Set("Content-Length", strconv.FormatInt(info.Size(), 10))
	}
	io.Copy(guard.Patient(w), f)
}

// console asks the node of an instance, by way of its zone's head if the zone
// has one of its own, what the instance wrote to its serial port.
func (p *peers) console(ctx context.Context, i cloud.Instance) ([]byte, time.Time, error) {
	c, err := p.node(ctx, i.Node)
	if err != nil {
		return nil, time.Time{}, err
	}
	var out plan.Console
	if err := c.Call(ctx, "GET", plan.ConsolePath+i.ID, nil, &out); err != nil {
		return nil, time.Time{}, fmt.Errorf("console of %s on %s: %w", i.ID, i.Node, err)
	}
	if out.AtMS == 0 {
		return out.Output, time.Time{}, nil
	}
	return out.Output, time.UnixMilli(out.AtMS).UTC(), nil
}

// screenshot asks the same way what the display of an instance shows.
func (p *peers) screenshot(ctx context.Context, i cloud.Instance, wake bool) ([]byte, error) {
	c, err := p.node(ctx, i.Node)
	if err != nil {
		return nil, err
	}
	var out plan.Screenshot
	path := plan.ScreenPath + i.ID
	if wake {
		path += "?wake=true"
	}
	if err := c.Call(ctx, "GET", path, nil, &out); err != nil {
		return nil, fmt.Errorf("display of %s on %s: %w", i.ID, i.Node, err)
	}
	return out.JPEG, nil
}

// Node returns a client of a node or a head on another host.
func (f *FrontEnd) Node(ctx context.Context, name string) (*peer.Client, error) {
	if f.peers == nil {
		return nil, errNoWay
	}
	return f.peers.node(ctx, name)
}

var errNoWay = errors.New("the host has not reported its address")

func (p *peers) client(ctx context.Context, addr string, id peer.Identity) (*peer.Client, error) {
	if err := p.isolation.await(ctx, id.Name); err != nil {
		return nil, err
	}
	if addr == "" {
		return nil, fmt.Errorf("%s: %w", id.Name, errNoWay)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	key := strings.Join([]string{addr, id.String()}, " ")
	c := p.clients[key]
	if c == nil {
		c = peer.NewClient(peer.ClientOptions{Address: addr, Peer: id, Credentials: p.creds, Version: p.f.opt.Version,
			Epoch: p.epoch})
		p.clients[key] = c
	}
	return c, nil
}
