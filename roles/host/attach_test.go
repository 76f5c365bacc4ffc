package host

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"eucad/hyper"
	"eucad/hyper/attach"
	"eucad/hyper/hypertest"
	"eucad/hyper/sim"
	"eucad/roles/cluster"
	"eucad/roles/config"
	"eucad/roles/node"
	"eucad/roles/peer"
	"eucad/roles/peer/guest"
	"eucad/roles/plan"
	"eucad/store/cloud"
)

// A guestHost is a host with one simulated guest. It does not gossip, which takes seconds to stop.
type guestHost struct {
	*testHost
	driver   *sim.Driver
	instance cloud.Instance
}

// Attach goes through the front end.
func (g guestHost) Attach(ctx context.Context, id, port string) (io.ReadWriteCloser, error) {
	return g.f.Guests.Attach(ctx, cloud.Instance{ID: id, Node: g.instance.Node}, port)
}

// joinWithGuest has a host join at another, and gives it the peer server of RunRemote. hosts has all addresses.
func (f *testFront) joinWithGuest(role peer.Role, name, at string, regime plan.Regime, hosts plan.Hosts) guestHost {
	t := f.t
	t.Helper()
	token, err := f.Hosts.Admin().CreateToken(t.Context(), string(role), "az1", "", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	creds, err := peer.Join(t.Context(),
		peer.JoinOptions{Token: token, Address: at, Name: name, Dir: t.TempDir(), Version: config.Version})
	if err != nil {
		t.Fatal(err)
	}
	server, _ := creds.Server()
	up := peer.NewClient(peer.ClientOptions{Address: at, Peer: server, Credentials: creds, Version: config.Version})
	t.Cleanup(up.Close)
	if server.Role == peer.Cluster {
		up = up.Under("/frontend")
	}
	h := &testHost{f: f, addr: netip.MustParseAddrPort(hosts.Hosts[name].Addr), uplink: &uplink{creds: creds, up: up},
		stop: func() {}}
	self := h.creds.Identity()
	hello := plan.Hello{Version: config.Version, Net: cloud.Net{Addr: h.addr.String()},
		Node: &plan.NodeHello{Arch: "x86_64", Kind: "sim", Host: cloud.Capacity{CPUs: 1, MemoryMiB: 1024, DiskGiB: 1}}}
	r := &remote{uplink: h.uplink}
	if self.Role == peer.Cluster {
		hello.Cluster = &plan.ClusterHello{Regime: regime}
		r.zone = cluster.New(cluster.Options{Self: self, Credentials: h.creds, Version: config.Version, FrontEnd: h.up,
			Hosts: func() plan.Hosts { return hosts }})
	}
	driver, err := sim.New(sim.Options{})
	if err = errors.Join(err, h.up.Call(t.Context(), "POST", plan.HelloPath, hello, nil)); err != nil {
		t.Fatal(err)
	}
	r.host.agent = node.New(node.Options{Name: self.Name, Driver: driver, Dir: t.TempDir(),
		Report: func(context.Context, []plan.Status) error { return nil }})
	f.background(r.host.agent.Run, driver.Close)
	id, uuid := hypertest.NewID()
	m := hyper.Machine{ID: id, UUID: uuid, Power: hyper.On, Boot: 1, CPUs: 1, MemoryMiB: 64}
	if err := r.host.agent.Deliver(plan.Batch{Full: true, Machines: []plan.Machine{{Machine: m}}}); err != nil {
		t.Fatal(err)
	}
	f.eventually(func() bool { return len(r.host.agent.Load().Guests) > 0 }, func() string { return "the guest runs" })
	h.serve(r.server())
	return guestHost{h, driver, cloud.Instance{ID: id, Node: self.Name}}
}

// serve replaces the host's peer server.
func (h *testHost) serve(s *peer.Server) {
	h.stop()
	l, err := net.Listen("tcp", h.addr.String())
	if err != nil {
		h.f.t.Fatal(err)
	}
	h.stop = h.f.background(func(ctx context.Context) error { return s.Serve(ctx, l) }, func() error { return nil })
}

func TestRemoteConsoles(t *testing.T) {
	t.Parallel()
	for _, regime := range []plan.Regime{plan.Edge, plan.Head} {
		t.Run(string(regime), func(t *testing.T) {
			t.Parallel()
			f := newFront(t)
			hosts := plan.Hosts{Hosts: map[string]plan.Host{
				"h1": {Zone: "az1", Addr: freeAddr().String()}, "n1": {Zone: "az1", Addr: freeAddr().String()}}}
			head := f.joinWithGuest(peer.Cluster, "h1", f.addr.String(), regime, hosts)
			n1 := f.joinWithGuest(peer.Node, "n1", head.addr.String(), regime, hosts)
			refusesNodes(t, n1, head)
			freezesRemotely(t, n1)
			if err := f.Guests.PushKey(t.Context(), n1.instance, cloud.ManagedKey{}); err != nil {
				t.Errorf("PushKey = %v", err)
			}
			absent := cloud.Instance{ID: "i-0", Node: "n1"}
			if err := f.Guests.PushKey(t.Context(), absent, cloud.ManagedKey{}); !errors.Is(err, attach.ErrNotRunning) {
				t.Errorf("PushKey for an absent guest = %v", err)
			}
			useConsoles(t, head)
			useConsoles(t, n1)

			n1.serve(peer.NewServer(peer.ServerOptions{Credentials: n1.creds, Version: config.Version,
				Handler: http.NewServeMux()}))
			f.eventually(func() bool { // the head may try a connection to the old server first
				_, attachErr := f.Guests.Attach(t.Context(), n1.instance, attach.Serial)
				return attach.Permanent(attachErr) && strings.Contains(attachErr.Error(), "upgrade")
			}, func() string { return "a node without these routes causes a refusal" })

			n1.stop()
			if _, err := f.Guests.Attach(t.Context(), n1.instance, attach.Serial); err == nil || attach.Permanent(err) {
				t.Errorf("Attach on a node that is down = %v, want an error that is worth a retry", err)
			}
		})
	}
}

// refusesNodes checks that a node's identity reaches no guest, neither directly nor through the head.
func refusesNodes(t *testing.T, n, head guestHost) {
	t.Helper()
	client := func(to guestHost) *peer.Client {
		c := peer.NewClient(peer.ClientOptions{Address: to.addr.String(), Peer: to.creds.Identity(), Credentials: n.creds,
			Version: config.Version})
		t.Cleanup(c.Close)
		return c
	}
	for _, c := range []*peer.Client{client(n), client(head), client(head).Under("/node/n1")} {
		_, attachErr := guest.Attach(t.Context(), c, n.instance.ID, attach.Serial)
		_, loadErr := guest.Load(t.Context(), c)
		if peer.ErrorCode(attachErr) != peer.WrongRole || peer.ErrorCode(loadErr) != peer.WrongRole {
			t.Errorf("a node asks %s: Attach = %v, Load = %v", c.Peer(), attachErr, loadErr)
		}
	}
}

// useConsoles uses both ports of a guest through the front end, and then shuts the guest down.
func useConsoles(t *testing.T, g guestHost) {
	t.Helper()
	id := g.instance.ID
	if r, err := g.f.Guests.Minute(t.Context(), g.instance.Node, time.Now()); err != nil || r.Guests[id] == nil {
		t.Errorf("Minute = %+v, %v", r, err)
	}
	client, err := g.f.Hosts.Node(t.Context(), g.instance.Node)
	if err != nil {
		t.Fatal(err)
	}
	if load, err := guest.Load(t.Context(), client); err != nil || load.Guests[id].Memory != 32<<20 {
		t.Errorf("Load = %+v, %v", load, err)
	}
	hypertest.ReadScreen(t, hypertest.Attach(t, g, id, attach.Screen))

	first := hypertest.Attach(t, g, id, attach.Serial)
	hypertest.Type(t, first, "hostname\r", "\r\n"+id+"\r\n")
	second := hypertest.Attach(t, g, id, attach.Serial)
	io.WriteString(first, "typed too late\r")
	if _, err := io.ReadAll(first); !errors.Is(err, attach.ErrReplaced) {
		t.Errorf("the older stream ended with %v, want ErrReplaced", err)
	}
	hypertest.Type(t, second, "echo a   b\r", "a b\r\n")
	if out, _, err := g.f.Guests.Console(t.Context(), g.instance); !strings.Contains(string(out), "a b\r\n") ||
		strings.Contains(string(out), "too late") {
		t.Errorf("Console = %q, %v", out, err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	screen, err := g.Attach(ctx, id, attach.Screen)
	if cancel(); err != nil {
		t.Fatal(err)
	}
	io.Copy(io.Discard, screen) // ends with ctx

	g.driver.ShutDown(id)
	if _, err := io.ReadAll(second); err != nil {
		t.Errorf("the stream of a guest that stopped ended with %v, want EOF", err)
	}
	if _, err := g.Attach(t.Context(), id, attach.Serial); !errors.Is(err, attach.ErrNotRunning) {
		t.Errorf("Attach to a stopped guest = %v", err)
	}
}
