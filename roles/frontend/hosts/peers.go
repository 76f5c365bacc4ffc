package hosts

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"eucad/net/balancer"
	"eucad/roles/frontend/member"
	"eucad/roles/peer"
	"eucad/roles/peer/gossip"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
)

// Peers is the side of a front end that other hosts of the cloud meet.
type Peers struct {
	*Hosts
	Authority *peer.Authority

	epoch     uint64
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
func (hs *Hosts) openPeers(ctx context.Context) error {
	ca, err := peer.OpenCA(filepath.Join(hs.Config.Dir, "ca"))
	if err != nil {
		return err
	}
	p := &Peers{Hosts: hs, deny: &peer.DenyList{}, clients: map[string]*peer.Client{}}
	err = hs.DB.Write(ctx, func(tx store.Tx) (err error) {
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
	store := trust{db: hs.DB}
	if len(hs.OwnZones) > 0 {
		store.own = hs.Name
	}
	p.Authority = &peer.Authority{CA: ca, Tokens: store, Names: store, Registry: store, Rejoiner: p, Deny: p.deny,
		Welcome: func(ctx context.Context, id peer.Identity) (peer.Welcome, error) {
			at, err := hs.meshAddr(ctx, id, netip.Addr{})
			if err != nil {
				return peer.Welcome{}, err
			}
			more, err := json.Marshal(plan.Welcome{PublicRange: hs.Config.PublicRange, Mesh: at,
				FrontEnds: hs.welcomeFrontEnds()})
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
	if p.creds, err = p.Authority.Credentials(ctx, hs.Name); err != nil {
		return err
	}
	if p.listener, err = net.Listen("tcp", hs.Config.PeerListen); err != nil {
		return fmt.Errorf("listen for other hosts: %w", err)
	}
	hs.Peers = p
	if err := p.readDenied(ctx); err != nil {
		return err
	}
	return p.openPools(ctx)
}

// Mesh returns this host's own address in the mesh; the zero Addr for a cloud
// without other hosts.
func (hs *Hosts) Mesh(ctx context.Context) (netip.Addr, error) {
	if hs.Peers == nil {
		return netip.Addr{}, nil
	}
	return hs.meshAddr(ctx, hs.Peers.creds.Identity(), netip.Addr{})
}

// handler is what hosts of the cloud may ask.
func (p *Peers) handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+plan.PlanPath, p.plan)
	mux.HandleFunc("GET "+plan.WelcomePath, p.welcome)
	mux.HandleFunc("POST "+plan.RefusedPath, peer.Handle(p.refused))
	mux.HandleFunc("POST "+plan.ReportPath, peer.Handle(p.report))
	mux.HandleFunc("POST "+plan.FlowsPath, peer.Handle(p.flows))
	mux.HandleFunc("POST "+plan.AccessLogPath, peer.Handle(p.accessLog))
	mux.HandleFunc("POST "+plan.TrafficPath, peer.Handle(p.Books.HandleTraffic))
	mux.HandleFunc("POST "+plan.BalancersPath, peer.Handle(p.balancers))
	mux.HandleFunc("POST "+plan.FunctionCallPath, peer.Handle(p.callFunction))
	mux.HandleFunc("POST "+plan.IdentityPath, forCaller(p.Guests.SignIdentity))
	mux.HandleFunc("POST "+plan.RolesPath, forCaller(p.Guests.InstanceRoles))
	mux.HandleFunc("POST "+plan.TPMPath, forCaller(p.Guests.SyncTPM))
	mux.HandleFunc("POST "+plan.DNSPath, peer.Handle(p.dns))
	mux.HandleFunc("POST "+plan.HelloPath, peer.Handle(p.hello))
	mux.HandleFunc("POST "+plan.LeasePath, peer.Handle(p.lease))
	mux.Handle("POST "+plan.LeasesPath, p.creds.HandleCoalesced(func(node peer.Identity) { p.Rescuer.Renew(node.Name) }))
	mux.HandleFunc("POST "+plan.GrantPath, peer.Handle(p.grant))
	mux.HandleFunc("POST "+plan.ConfirmPath, peer.Handle(p.confirm))
	mux.HandleFunc("GET "+plan.ImagePath+"{hash}", p.Disks.HandleImage)
	mux.Handle(volume.SnapshotPath, volume.SnapshotHandler(p.Disks.Snapshots(), p.Pools.IsVolumeServer))
	mux.HandleFunc(volume.Path, p.volumes)
	mux.HandleFunc("GET "+plan.S3Path, p.Endpoints.HandleConnection)
	if p.Moves != nil {
		mux.Handle(plan.MovePath, p.Moves)
	}
	all := http.NewServeMux()
	all.Handle("/", peer.Only(mux, peer.Node, peer.Cluster))
	all.Handle("GET "+member.KeysPath, peer.Only(peer.Handle(p.keys), peer.FrontEnd))
	if p.Forwarded != nil {
		all.Handle("GET "+plan.ForwardPath, peer.Only(p.Forwarded, peer.FrontEnd))
	}
	return all
}

// forCaller passes f the name in the caller's certificate, so that no host can ask for another.
func forCaller[In, Out any](f func(ctx context.Context, host string, in In) (Out, error)) http.HandlerFunc {
	return peer.Handle(func(ctx context.Context, in In) (Out, error) { return f(ctx, peer.Caller(ctx).Name, in) })
}

func (p *Peers) run(ctx context.Context) error {
	defer p.hangUp()
	s := peer.NewServer(peer.ServerOptions{Credentials: p.creds, Version: p.Version, Open: p.Authority,
		Handler: p.WhileLeading(p.handler())})
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return s.Serve(ctx, p.listener) })
	g.Go(func() error { return p.creds.Run(ctx, p.Authority.RenewOwn) })
	g.Go(func() error { return p.rotateKeys(ctx) })
	g.Go(func() error { return p.Rescuer.Watch(ctx) })
	return g.Wait()
}

// hangUp ends connections to other hosts.
func (p *Peers) hangUp() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.clients {
		c.Close()
	}
}

// plan streams the caller's plan.
func (p *Peers) plan(w http.ResponseWriter, r *http.Request) {
	id := peer.Caller(r.Context())
	s := newSession(p.epoch)
	p.isolation.connected(r.Context(), p.DB, id.Name)
	p.Sender.Join(id.Name, s, true)
	defer p.Sender.Leave(id.Name, s)
	slog.Info("host subscribed to its plan", "node", id.Name, "role", string(id.Role))
	err := peer.Stream(w, r, s.next)
	if err != nil && r.Context().Err() == nil {
		slog.Warn("plan stream to a host failed", "node", id.Name, "err", err)
	}
}

// refused takes why the caller does not take its plan.
func (p *Peers) refused(ctx context.Context, in plan.Refused) (struct{}, error) {
	slog.Error("host rejected its plan", "node", peer.Caller(ctx).Name, "err", in.Why[:min(len(in.Why), 500)])
	return struct{}{}, nil
}

// report takes what became of the caller's machines.
func (p *Peers) report(ctx context.Context, all []plan.Status) (struct{}, error) {
	p.Rescuer.Renew(peer.Caller(ctx).Name)
	return struct{}{}, p.Control.ReportFrom(ctx, peer.Caller(ctx).Name, all)
}

// flows takes what the caller's ports sent and were sent.
func (p *Peers) flows(ctx context.Context, in plan.Flows) (out struct{}, err error) {
	return out, p.FlowLogs.Take(ctx, peer.Caller(ctx).Name, in)
}

// balancers takes the statuses of the caller's load balancer nodes.
func (p *Peers) balancers(ctx context.Context, all []balancer.Status) (out struct{}, err error) {
	return out, p.Balancing.Report(ctx, peer.Caller(ctx).Name, all)
}

// callFunction runs a target of a load balancer on the caller.
func (p *Peers) callFunction(ctx context.Context, c balancer.Call) (balancer.Result, error) {
	return p.Functions.Call(ctx, peer.Caller(ctx).Name, c), nil
}

// dns takes what the caller answers from, or the results of its health checks.
func (p *Peers) dns(ctx context.Context, in plan.DNSReport) (out struct{}, err error) {
	id := peer.Caller(ctx)
	return out, p.Sender.ReportDNS(ctx, id.Name, id.Role == peer.Cluster, in)
}

// accessLog stores a log file of a load balancer on the caller.
func (p *Peers) accessLog(ctx context.Context, in plan.AccessLog) (out struct{}, err error) {
	if err = p.AccessLogs.Take(ctx, peer.Caller(ctx).Name, in); cloud.FaultCode(err) != "" { // such as a bucket's policy
		return out, peer.Errorf(http.StatusConflict, peer.BadRequest, "%s", err)
	}
	return out, err
}

// lease notes that the caller is there.
func (p *Peers) lease(ctx context.Context, _ struct{}) (out struct{}, err error) {
	p.Rescuer.Renew(peer.Caller(ctx).Name)
	return out, nil
}

// grant renews the lease of a node whose zone has its head in this process.
func (p *Peers) grant(ctx context.Context, in plan.GrantRequest) (out plan.Grant, err error) {
	id := peer.Caller(ctx)
	h := p.head(id.Zone)
	if h == nil {
		return out, peer.Errorf(http.StatusConflict, peer.WrongHost, "%s is not the head of zone %s", p.Name, id.Zone)
	}
	return h.Grant(id.Name, in)
}

// volumes serves the volumes of the caller's zone, if its head is in this process.
func (p *Peers) volumes(w http.ResponseWriter, r *http.Request) {
	zone := peer.Caller(r.Context()).Zone
	h := p.head(zone)
	if h == nil || h.Volumes() == nil {
		peer.ServeError(w, r, peer.Errorf(http.StatusConflict, peer.WrongHost, "%s has no volumes of zone %s", p.Name,
			zone))
		return
	}
	volume.Handler(h.Volumes()).ServeHTTP(w, r)
}

var errNoWay = errors.New("the host has not reported its address")

func (p *Peers) client(ctx context.Context, addr string, id peer.Identity) (*peer.Client, error) {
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
		c = peer.NewClient(peer.ClientOptions{Address: addr, Peer: id, Credentials: p.creds, Version: p.Version,
			Epoch: p.epoch})
		p.clients[key] = c
	}
	return c, nil
}
