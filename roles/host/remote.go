package host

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
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/api/imds"
	"eucad/hyper/disk"
	"eucad/net/balancer"
	"eucad/net/link"
	"eucad/net/stale"
	"eucad/roles/cluster"
	"eucad/roles/config"
	"eucad/roles/frontend"
	"eucad/roles/frontend/listen"
	"eucad/roles/loop"
	"eucad/roles/node"
	"eucad/roles/peer"
	"eucad/roles/peer/guest"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
	"eucad/roles/support"
	"eucad/store/base/backoff"
	"eucad/store/base/clock"
	"eucad/store/base/metric"
	"eucad/store/base/trouble"
)

const (
	helloEvery = time.Minute // after which a host says again what it has: its disk fills and empties

	// slowCall is how long a sign of life may take before other routes are tried. A frozen head or leader would
	// otherwise be noticed only after plan.LeaseTime, when this host already counts as lost.
	slowCall = 2 * time.Second
)

// keepFile keeps the plan, in a host's directory "node".
const keepFile = "plan.json"

// A remote is a host of a cloud whose front end is another one.
type remote struct {
	c    config.Config
	host host
	*uplink
	zone    *cluster.Head  // nil: this host is no zone's head
	own     netip.Prefix   // public addresses of that zone's own; the zero Prefix: it has the cloud's
	peers   netip.AddrPort // where other hosts reach us
	tunnels *tunnels
	cache   *disk.Cache
	volumes volumeServer

	routeMu  sync.Mutex // one routeToHeads at a time
	troubles trouble.List
	half     *headHalf // nil unless this process is also a front end
}

// RunRemote plays the roles node and cluster for a front end elsewhere.
//
// Each step needs those before it: joining tells who this host is and its address
// in the mesh; the uplink finds the head, and tells the tunnels where it is now;
// and only a host that has a way to images and to its head takes guests in hand.
// What was kept of the last life stands in until the front end answers, for this
// host must come up without it.
func RunRemote(ctx context.Context, c config.Config) (err error) {
	if err := os.MkdirAll(c.Dir, 0o711); err != nil {
		return err
	}
	creds, err := join(ctx, c)
	if err != nil {
		return err
	}
	sockets, err := claimSockets(c)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, sockets.close()) }()
	sockets.API().Keep(false) // this host may have been a front end
	return (&remote{c: c, host: host{sockets: sockets}}).play(ctx, creds)
}

// play is RunRemote for a host that has joined.
func (r *remote) play(ctx context.Context, creds *peer.Credentials) (err error) {
	c := r.c
	var w plan.Welcome
	if err := json.Unmarshal(creds.Welcome().More, &w); err != nil {
		return fmt.Errorf("read the settings received when this host joined: %w", err)
	}
	r.own, r.c.PublicRange = c.PublicRange, w.PublicRange
	server, address := creds.Server()
	known, err := node.KeptHosts(filepath.Join(c.Dir, "node", keepFile))
	if err != nil {
		return err
	}
	if r.peers, err = advertised(c, address, known); err != nil {
		return err
	}
	inMesh, underlay := w.Mesh, r.peers.Addr()
	if r.half != nil && r.half.alone {
		inMesh, underlay = netip.Addr{}, netip.Addr{}
	}
	if r.tunnels, err = openTunnels(c, creds.Identity().Name, inMesh, underlay, &r.troubles); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.tunnels.close()) }()
	r.uplink, err = openUplink(creds,
		uplinkOptions{addr: r.peers, all: c.PeerListen != r.peers.String(), also: c.Join, known: known, moved: r.headMoved})
	if err != nil {
		return err
	}
	defer r.close()
	if joined, err := netip.ParseAddrPort(address); err == nil && server.Role == peer.Cluster {
		r.tunnels.moveHead(server.Name, joined.Addr())
	}
	l, err := net.Listen("tcp", c.PeerListen)
	if err != nil {
		return fmt.Errorf("listen for other hosts: %w", err)
	}
	defer l.Close()
	r.cache, err = disk.NewCache(disk.CacheOptions{Dir: cacheDir(c), MaxBytes: cacheLimit(c), Fetch: r.fetch,
		InUse: r.inUse})
	if err != nil {
		return err
	}
	if servesVolumes(c) {
		r.volumes, err = openVolumes(ctx, c, creds.Identity().Name, volume.Snapshots{Client: r.up}, &r.troubles)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, r.volumes.close()) }()
	}
	if err := r.openHost(ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, r.host.close()) }()

	g, ctx := errgroup.WithContext(ctx)
	if r.half != nil {
		r.half.host.Store(&r.host)
		defer r.half.host.Store(nil)
	} else {
		local, err := listen.Unix(filepath.Join(c.Dir, "eucad.sock"))
		if err != nil {
			return err
		}
		defer local.Close()
		metrics := frontend.Metrics(&r.troubles, func(_ context.Context, set metric.Set) { r.host.agent.Gauges(set) })
		g.Go(func() error { return r.local(ctx, local, metrics) })
		g.Go(func() error { return listen.ServeMetrics(ctx, c.Metrics, &r.troubles, metrics) })
	}
	g.Go(func() error { return r.run(ctx) })
	g.Go(func() error { return r.host.agent.Run(ctx) })
	g.Go(func() error { return r.host.applySharing(ctx) })
	g.Go(func() error { return r.host.serveShutdown(ctx, c.Dir) })
	g.Go(func() error { return r.server().Serve(ctx, l) })
	g.Go(func() error { return r.volumes.run(ctx) })
	g.Go(func() error { return r.host.serveDNS(ctx, c, r.peers.Addr()) })
	g.Go(func() error { return r.follow(ctx) })
	g.Go(func() error { return r.announce(ctx) })
	g.Go(func() error { return r.host.agent.HoldLease(ctx, r.grantors()) })
	if r.zone != nil {
		g.Go(func() error { return r.zone.Leases.WatchGateway(ctx, cluster.ProbeTCP(r.host.agent.Host)) })
	}
	g.Go(func() error { r.runDormancy(ctx); return nil })
	slog.Info("ready", "node", r.creds.Identity().Name, "zone", r.creds.Identity().Zone, "peers", r.peers.String())
	return g.Wait()
}

// openHost brings what the roles need of this machine under our hand.
func (r *remote) openHost(ctx context.Context) error {
	routes := volumeRoutes{&r.host, r.volumes.Server, r.neighbour}
	o := hostOptions{
		name: r.creds.Identity().Name, tunnels: r.tunnels, leased: true,
		image: r.cache.Get, volumes: routes, moves: moves{routes, r.neighbour},
		report: func(ctx context.Context, s []plan.Status) error {
			return r.up.Call(ctx, "POST", plan.ReportPath, s, nil)
		},
		flows: func(ctx context.Context, f plan.Flows) error {
			return r.up.Call(ctx, "POST", plan.FlowsPath, f, nil)
		},
		traffic: func(ctx context.Context, t plan.Traffic) error {
			return r.up.Call(ctx, "POST", plan.TrafficPath, t, nil)
		},
		dns: func(ctx context.Context, report plan.DNSReport) error {
			return r.up.Call(ctx, "POST", plan.DNSPath, report, nil)
		},
		balancers: func(ctx context.Context, s []balancer.Status) error {
			return r.up.Call(ctx, "POST", plan.BalancersPath, s, nil)
		},
		accessLog: func(ctx context.Context, l plan.AccessLog) error {
			return r.up.Call(ctx, "POST", plan.AccessLogPath, l, nil)
		},
		invoke: func(ctx context.Context, c balancer.Call) (result balancer.Result) {
			if r.up.Call(ctx, "POST", plan.FunctionCallPath, c, &result) != nil { // the node counts and logs it
				return balancer.Result{Failure: balancer.ServiceUnreachable}
			}
			return result
		},
		tpm: func(ctx context.Context, u plan.TPMUpdate) (reply plan.TPMReply, err error) {
			err = r.up.Call(ctx, "POST", plan.TPMPath, u, &reply)
			return reply, err
		},
		identity: func(ctx context.Context, instance string) (signed imds.SignedDocument, err error) {
			err = r.up.Call(ctx, "POST", plan.IdentityPath, instance, &signed)
			return signed, err
		},
		roles: func(ctx context.Context, held plan.HeldRoles) (roles plan.Roles, err error) {
			err = r.up.Call(ctx, "POST", plan.RolesPath, held, &roles)
			return roles, err
		},
		machines: slices.Contains(r.c.Roles, "node"), s3: r.toS3,
	}
	r.host.troubles = &r.troubles
	if err := r.host.open(ctx, r.c, o); err != nil {
		return err
	}
	if slices.Contains(r.c.Roles, "cluster") {
		r.zone = cluster.New(cluster.Options{
			Self: r.creds.Identity(), Credentials: r.creds, Version: config.Version, FrontEnd: r.up,
			Hosts: r.host.agent.Hosts, Term: r.host.agent.Term, Image: r.cache.Get, Volumes: r.volumes.Server,
		})
	}
	return nil
}

// toS3 relays a guest's connection to a VPC endpoint to the front end.
func (r *remote) toS3(ctx context.Context, c net.Conn, vpc string, from netip.Addr) {
	params := url.Values{"vpc": {vpc}, "from": {from.String()}, "to": {c.LocalAddr().String()}}
	there, err := connectForGuest(ctx, c, func() (net.Conn, error) {
		return r.up.Connect(ctx, plan.S3Path+"?"+params.Encode(), plan.S3Protocol)
	})
	if err == nil {
		err = peer.Splice(ctx, stale.Relayed(c), there)
	}
	if err != nil && ctx.Err() == nil {
		slog.Debug("a guest cannot reach a VPC endpoint", "vpc", vpc, "from", from, "err", err)
	}
}

// local answers eucad doctor and eucad metrics on this host.
func (r *remote) local(ctx context.Context, l net.Listener, metrics http.Handler) error {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", metrics)
	admin.HandleOrphans(mux, &r.host)
	mux.Handle("GET /troubles", admin.TroublesHandler(&r.troubles))
	s := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	stale.Protect(s, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) })
	defer context.AfterFunc(ctx, func() { s.Close() })()
	if err := s.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// server is where other hosts reach this one.
func (r *remote) server() *peer.Server {
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+plan.ConsolePath+"{id}", r.console)
	mux.HandleFunc("GET "+plan.ScreenPath+"{id}", r.screen)
	mux.HandleFunc("GET "+plan.DoctorPath, func(w http.ResponseWriter, req *http.Request) {
		c := r.c
		if r.half != nil {
			c = r.half.settings
		}
		w.Header().Set("Content-Type", "application/json")
		json.NewEncoder(w).Encode(Doctor(req.Context(), c))
	})
	mux.Handle("GET "+support.Path, peer.Handle(r.report))
	r.host.handleMaintenance(mux)
	guest.Handle(mux, r.host.agent, r.creds.Identity().Zone)
	all := http.NewServeMux()
	all.Handle("/", peer.Only(mux, peer.FrontEnd, peer.Cluster))
	o := peer.ServerOptions{Credentials: r.creds, Version: config.Version, Handler: all, Epoch: r.host.agent.Epoch}
	if r.zone != nil {
		all = http.NewServeMux()
		all.Handle("/", r.zone.Handler(mux))
		o.Open, o.Handler = r.zone.Open(), all
	} else if r.volumes.Server != nil {
		all.Handle(volume.Path, volume.RelayedHandler(r.volumes.Server, r.creds.Identity().Zone))
	}
	if r.host.driver != nil {
		all.Handle(plan.MovePath, r.host.moveHandler())
	}
	return peer.NewServer(o)
}

func (r *remote) console(w http.ResponseWriter, req *http.Request) {
	out, when, err := r.host.agent.Console(req.Context(), req.PathValue("id"))
	if err != nil {
		peer.ServeError(w, req, err)
		return
	}
	c := plan.Console{Output: out}
	if !when.IsZero() {
		c.AtMS = when.UnixMilli()
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(c)
}

func (r *remote) screen(w http.ResponseWriter, req *http.Request) {
	jpg, err := r.host.agent.Screenshot(req.Context(), req.PathValue("id"), req.URL.Query().Get("wake") == "true")
	if err != nil {
		peer.ServeError(w, req, err)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(plan.Screenshot{JPEG: jpg})
}

// follow takes the plan as it changes, until ctx ends. What is refused is
// logged on both sides, and asked for again: the whole plan comes with each new
// stream.
func (r *remote) follow(ctx context.Context) error {
	for wait := loop.RetryMin; ; {
		start := time.Now()
		var refused error
		err := r.up.WatchAlive(ctx, plan.PlanPath, "", func(_ string, data json.RawMessage) error {
			var m plan.Message
			if err := json.Unmarshal(data, &m); err != nil {
				return err
			}
			if refused = r.host.agent.Take(m); refused != nil {
				return refused
			}
			if m.Hosts != nil {
				r.setHosts(r.host.agent.Hosts())
				return r.routeToHeads()
			}
			return nil
		}, r.host.agent.NoteContact)
		if ctx.Err() != nil {
			return nil
		}
		if time.Since(start) > loop.RetryMax {
			wait = loop.RetryMin
		}
		slog.Error("cannot receive the plan", "err", err)
		if refused != nil {
			if err := r.up.Call(ctx, "POST", plan.RefusedPath, plan.Refused{Why: refused.Error()}, nil); err != nil {
				slog.Debug("cannot report the rejected plan to the front end", "err", err)
			}
		}
		if !loop.Pause(ctx, clock.System, wait) {
			return nil
		}
		wait = backoff.Next(wait, loop.RetryMin, loop.RetryMax)
	}
}

// headMoved has guests' packets go to a head where it is now.
func (r *remote) headMoved(name string, at netip.Addr) {
	if planned, _ := netip.ParseAddrPort(r.planned(name).Addr); planned.Addr() == at {
		at = netip.Addr{} // or the head's next address would be routed through this one, and never answer
	}
	r.tunnels.moveHead(name, at)
	if err := r.routeToHeads(); err != nil {
		slog.Error("guests cannot reach other zones", "err", err)
	}
}

// routeToHeads has each head's tunnel address, which it has in the network of the
// heads, lead to where we reach it: the zone's own network may have no route.
func (r *remote) routeToHeads() error {
	r.routeMu.Lock()
	defer r.routeMu.Unlock()
	heads := r.tunnels.heads()
	if r.tunnels.mesh != nil || len(heads) == 0 {
		return nil
	}
	vias, known := map[netip.Addr]netip.Addr{}, false
	for name, at := range heads {
		head := r.planned(name).Tunnel
		if !head.IsValid() || head.IsLoopback() {
			continue
		}
		if known = true; at.IsValid() {
			vias[head] = at
		}
	}
	if !known { // there is no plan yet, so the routes of an earlier process stay
		return nil
	}
	if err := link.RouteVia(vias, r.peers.Addr()); err != nil {
		return fmt.Errorf("route to the addresses of the zone's heads: %w", err)
	}
	return nil
}

// announce tells the front end what this host is and has, and then that it is
// still there.
func (r *remote) announce(ctx context.Context) error {
	var said time.Time // when the front end last took a hello
	refused := ""      // as it was logged
	for {
		var err error
		call, cancel := context.WithTimeout(ctx, plan.LeaseTime) // one that hangs must not make this host look lost
		slow := time.AfterFunc(slowCall, r.failover.Search)
		if time.Since(said) > helloEvery {
			if err = r.hello(call); err == nil {
				said = time.Now()
			}
		} else {
			err = r.up.Call(call, "POST", plan.LeasePath, struct{}{}, nil)
		}
		slow.Stop()
		cancel()
		wait := plan.LeaseEvery
		switch code := peer.ErrorCode(err); {
		case ctx.Err() != nil:
		case code != "" && code != peer.Unreachable:
			if now := err.Error(); now != refused {
				slog.Error("the front end rejects this host", "err", err)
				refused = now
			}
			wait = 2 * plan.LeaseEvery // within plan.LeaseTime: it may have been a mishap
			said = time.Time{}
		case err != nil:
			slog.Debug("the front end does not answer", "err", err)
			said = time.Time{} // it may be another one, or have lost what it knew
		case refused != "":
			slog.Info("the front end accepts this host again")
			refused = ""
		}
		changed, ok := r.host.pause(ctx, wait)
		if !ok {
			return nil
		}
		if changed {
			said = time.Time{}
		}
	}
}

func (r *remote) hello(ctx context.Context) error {
	in := plan.Hello{Version: config.Version, Net: r.tunnels.net(r.peers), Volumes: r.volumes.hello}
	if r.host.driver != nil {
		has, err := r.host.driver.Host(ctx)
		if err != nil {
			return err
		}
		in.Node = &plan.NodeHello{Arch: has.Arch, Kind: has.Kind, MachineTypes: has.MachineTypes,
			Lending: r.host.lender.State(), Balancers: true, Features: features(has)}
		in.Node.Host = r.host.offer(ctx, withoutMemoryDisk(r.c, capacity(has)), has)
		in.Node.CPU, in.Node.CPUModel, in.Node.Units = has.CPU, has.CPUModel, units(has)
		in.Node.MemoryLimited = r.c.Sharing.Memory.IsLimit()
		in.Node.Devices = offeredDevices(r.c)
	}
	if r.zone != nil {
		in.Cluster = &plan.ClusterHello{Regime: plan.Regime(r.c.Regime), PublicRange: r.own, Shares: true}
	}
	return r.up.Call(ctx, "POST", plan.HelloPath, in, nil)
}

// fetch copies the content of an image from the head or the front end.
func (r *remote) fetch(ctx context.Context, hash string, w io.Writer) error {
	req, err := http.NewRequestWithContext(ctx, "GET", plan.ImagePath+hash, nil)
	if err != nil {
		return err
	}
	resp, err := r.up.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(w, resp.Body)
	return err
}

// inUse reports whether a guest needs an image, be it one that the plan does not know.
func (r *remote) inUse(hash string) bool {
	return r.host.agent != nil && (r.host.agent.Needs(hash) || disk.IsBase(r.host.dir, hash))
}
