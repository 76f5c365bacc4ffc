package frontend

import (
	"encoding/json"
	"errors"
	"net/netip"
	"strings"
	"testing"

	"eucad/roles/peer"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// hello has the host say how it is reached in the mesh, and what it has.
func (h *host) hello(key string, tunnel netip.Addr, cpus int) error {
	in := plan.Hello{Version: testVersion, Net: cloud.Net{Addr: "10.0.0.9:8774", Endpoint: "10.0.0.9:8777", Key: key,
		Tunnel: tunnel}, Node: &plan.NodeHello{Arch: "x86_64", Kind: "sim", Host: cloud.Capacity{CPUs: cpus}}}
	return h.Call(h.s.t.Context(), "POST", plan.HelloPath, in, nil)
}

// meshAddr returns the address in the mesh that the front end gives a host.
func (s *site) meshAddr(h *host) netip.Addr {
	s.t.Helper()
	var more plan.Welcome
	w, err := s.f.Hosts.Peers.Authority.WelcomeOf(s.t.Context(), h.id)
	if err := errors.Join(err, json.Unmarshal(w.More, &more)); err != nil {
		s.t.Fatal(err)
	}
	return more.Mesh
}

// One host that lies of itself, or is the copy of another, is refused and named,
// and what is told of the others stays as it is.
func TestLyingHost(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	key := func(c string) string { return strings.Repeat(c, 42) + "E=" }
	address := s.meshAddr
	honest, liar := s.join(peer.Node, "az1", "honest"), s.join(peer.Node, "az1", "liar")
	if address(honest) == address(liar) {
		t.Fatalf("two hosts have the address %s", address(honest))
	}
	if err := honest.hello(key("A"), address(honest), 8); err != nil {
		t.Fatal(err)
	}
	refused(t, liar.hello(key("B"), address(honest), 8), "restart eucad on that host")
	refused(t, liar.hello(key("A"), address(liar), 8), "remove the file mesh.key")
	refused(t, liar.hello(key("B"), address(liar), -5), "a host must have 0 to 65536 CPUs, not -5")
	all := s.f.db.Troubles().All()
	if len(all) != 1 || all[0].What != "host liar" || !strings.Contains(all[0].Why, "-5") {
		t.Errorf("troubles %+v; want those of the liar", all)
	}
	if err := liar.hello(key("B"), address(liar), 8); err != nil {
		t.Errorf("once it tells the truth: %v", err)
	}
	if all := s.f.db.Troubles().All(); len(all) != 0 {
		t.Errorf("troubles %+v are left", all)
	}
}

// A store that was restored does not know the addresses that it gave since: hosts
// keep them, and no other host gets them.
func TestMeshAddressesOutliveRestore(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	h, late := s.join(peer.Node, "az1", "n1"), s.join(peer.Node, "az1", "n2")
	at := s.meshAddr(h)
	s.write(func(tx store.Tx) error { return tx.PutSetting(t.Context(), "mesh "+h.id.String(), "") })
	s.write(func(tx store.Tx) error { return tx.PutSetting(t.Context(), "mesh "+late.id.String(), "") })
	s.write(func(tx store.Tx) error { return tx.PutSetting(t.Context(), "mesh-last", at.Prev().String()) })
	if err := h.hello(strings.Repeat("A", 42)+"E=", at, 1); err != nil {
		t.Errorf("the host with its address: %v", err)
	}
	if other := s.meshAddr(late); other == at {
		t.Errorf("another host gets %s", other)
	}
}

// Each zone numbers its hosts as it likes: only those that reach each other differ.
func TestZonesWithTheSameAddresses(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	at := func(h *host, addr string) error {
		in := plan.Hello{Version: testVersion, Net: cloud.Net{Addr: addr + ":8774", Tunnel: netip.MustParseAddr(addr)},
			Node: &plan.NodeHello{Arch: "x86_64", Kind: "sim", Host: cloud.Capacity{CPUs: 1}}}
		return h.Call(t.Context(), "POST", plan.HelloPath, in, nil)
	}
	for _, zone := range []string{"az1", "az2"} {
		if err := at(s.join(peer.Node, zone, "n-"+zone), "10.0.0.2"); err != nil {
			t.Errorf("node of %s: %v", zone, err)
		}
	}
	refused(t, at(s.join(peer.Node, "az2", "twin"), "10.0.0.2"), "give it a unique address")
}

func TestRepeatedHelloChangesNoRow(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	h := s.join(peer.Node, "az1", "n1")
	changes := func(cpus int) bool {
		t.Helper()
		before := s.f.db.RevOf(ec2.KindNode)
		if err := h.hello("", netip.MustParseAddr("10.0.0.9"), cpus); err != nil {
			t.Fatal(err)
		}
		return s.f.db.RevOf(ec2.KindNode) != before
	}
	changes(8)
	for tries := 1; changes(8); tries++ { // the Rescuer writes a new node's row once, when it lifts the fence
		if tries == 3 {
			t.Fatal("the same hello rewrites the node's row")
		}
	}
	if !changes(16) {
		t.Error("a hello with more CPUs did not change the node's row")
	}
}
