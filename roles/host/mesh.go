package host

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"eucad/net/mesh"
	"eucad/roles/config"
	"eucad/roles/plan"
	"eucad/store/base/file"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
)

// meshPort is where a host's mesh listens (UDP).
const meshPort = 8777

// tunnels are how guests' packets go from host to host: encrypted, by a mesh of
// the hosts, or as they are.
type tunnels struct {
	addr netip.Addr // of this host in it
	mesh *mesh.Mesh // nil: packets go as they are
	mode mesh.Mode
	key  mesh.Key
	me   string

	troubles *trouble.List

	mu    sync.Mutex
	hosts plan.Hosts           // as they were last told
	peers map[string]mesh.Peer // by host, as they were last applied

	// A head of our zone may be known to other heads by an address that we have no route to. We reach it where we
	// joined it, or where we found it since. The zero Addr stands for the address in the plan.
	headAt map[string]netip.Addr
}

// openTunnels brings the mesh up, when there is to be one, without any peer yet:
// simulated guests send no packets.
// at is this host's address in it.
func openTunnels(c config.Config, me string, at netip.Addr, underlay netip.Addr, l *trouble.List) (*tunnels, error) {
	t := &tunnels{addr: underlay, me: me, troubles: l}
	if c.Mesh == "off" || c.Hypervisor == "sim" || !at.IsValid() {
		return t, nil
	}
	var err error
	if t.key, err = meshKey(filepath.Join(c.Dir, "mesh.key")); err != nil {
		return nil, err
	}
	t.addr = at
	if t.mesh, err = mesh.New(slog.Default()); err != nil {
		return nil, err
	}
	return t, t.apply(nil)
}

// meshKey returns the key in the file name, made when there is none.
func meshKey(name string) (mesh.Key, error) {
	b, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		var k mesh.Key
		if k, err = mesh.NewKey(); err == nil {
			b, err = file.Make(name, []byte(k.String()+"\n"))
		}
	}
	if err != nil {
		return mesh.Key{}, err
	}
	k, err := mesh.ParseKey(strings.TrimSpace(string(b)))
	if err != nil {
		err = fmt.Errorf("%s is damaged; remove it and restart eucad, which generates a new one: %w", name, err)
	}
	return k, err
}

// net is what other hosts are told of how to reach this one, whose peer API is
// at addr.
func (t *tunnels) net(addr netip.AddrPort) cloud.Net {
	if !addr.IsValid() {
		return cloud.Net{}
	}
	n := cloud.Net{Addr: addr.String(), Tunnel: t.addr}
	if t.mesh != nil {
		n.Key, n.Endpoint = t.key.Public().String(), netip.AddrPortFrom(addr.Addr(), meshPort).String()
	}
	return n
}

// follow makes the mesh match who is in the cloud.
func (t *tunnels) follow(hosts plan.Hosts) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.hosts = hosts
	t.match()
}

// moveHead says where a head of our zone is reached now.
func (t *tunnels) moveHead(name string, at netip.Addr) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if was, ok := t.headAt[name]; ok && was == at {
		return
	}
	if t.headAt == nil {
		t.headAt = map[string]netip.Addr{}
	}
	if t.headAt[name] = at; t.hosts.Rev > 0 {
		t.match()
	}
}

// heads returns where the zone's heads are reached, by name.
func (t *tunnels) heads() map[string]netip.Addr {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.headAt)
}

// match makes the mesh match the hosts, and where the head is: a node speaks with
// the hosts of its zone, a head with all other heads too, so that any can
// become the gateway. t.mu is held.
func (t *tunnels) match() {
	if t.mesh == nil {
		return
	}
	hosts := t.hosts
	zone, head := hosts.Hosts[t.me].Zone, hosts.IsHead(t.me)
	all := map[string]plan.Host{}
	for name, h := range hosts.Hosts {
		if name != t.me && h.Key != "" && h.Tunnel.IsValid() && (h.Zone == zone || head && hosts.IsHead(name)) {
			all[name] = h
		}
	}
	peers, bad := meshPeers(all, t.peers, mesh.Peer{PublicKey: t.key.Public(), Addrs: []netip.Prefix{prefixOf(t.addr)}})
	t.troubles.Among("the mesh with host ", bad, "check eucad on that host; traffic to other hosts is not affected")
	t.peers = peers
	list := make([]mesh.Peer, 0, len(peers))
	for name, p := range peers {
		if at := t.headAt[name]; at.IsValid() {
			p.Endpoint = netip.AddrPortFrom(at, p.Endpoint.Port())
		}
		list = append(list, p)
	}
	if err := t.apply(list); err != nil {
		slog.Error("cannot configure the WireGuard mesh", "err", err)
	}
}

func prefixOf(a netip.Addr) netip.Prefix { return netip.PrefixFrom(a, a.BitLen()) }

// meshPeers returns the peers that hosts are, by their names, and why others are
// left out: for one that says what cannot be, all others would stay without a way.
// Of two with the same key or address, the one that had it before keeps it.
func meshPeers(hosts map[string]plan.Host, before map[string]mesh.Peer, own mesh.Peer) (map[string]mesh.Peer,
	map[string]error) {
	peers, bad := map[string]mesh.Peer{}, map[string]error{}
	keys, addrs := map[mesh.Key]string{own.PublicKey: "this host"}, map[netip.Prefix]string{own.Addrs[0]: "this host"}
	for _, known := range []bool{true, false} {
		for _, name := range slices.Sorted(maps.Keys(hosts)) {
			p, err := meshPeer(hosts[name])
			if err != nil {
				bad[name] = err
				continue
			}
			old, ok := before[name]
			if is := ok && old.PublicKey == p.PublicKey && old.Addrs[0] == p.Addrs[0]; is != known {
				continue
			}
			switch key, addr := keys[p.PublicKey], addrs[p.Addrs[0]]; {
			case key != "":
				bad[name] = fmt.Errorf("it has the key of %s", key)
			case addr != "":
				bad[name] = fmt.Errorf("it has the address %s of %s", p.Addrs[0].Addr(), addr)
			default:
				peers[name], keys[p.PublicKey], addrs[p.Addrs[0]] = p, name, name
			}
		}
	}
	return peers, bad
}

func meshPeer(h plan.Host) (p mesh.Peer, err error) {
	if p.PublicKey, err = mesh.ParseKey(h.Key); err != nil {
		return p, err
	}
	if p.Endpoint, err = netip.ParseAddrPort(h.Endpoint); err != nil {
		return p, err
	}
	if p.PublicKey == (mesh.Key{}) || !plan.MeshPrefix.Contains(h.Tunnel) {
		return p, fmt.Errorf("its address is %s, or it has no key", h.Tunnel)
	}
	p.Addrs = []netip.Prefix{prefixOf(h.Tunnel)}
	return p, nil
}

func (t *tunnels) apply(peers []mesh.Peer) error {
	err := t.mesh.Apply(context.Background(),
		mesh.Config{PrivateKey: t.key, ListenPort: meshPort, Addr: netip.PrefixFrom(t.addr, plan.MeshPrefix.Bits()),
			Peers: peers})
	if err != nil {
		return err
	}
	if mode := t.mesh.Mode(); mode != t.mode {
		t.mode = mode
		slog.Info("instance traffic between hosts is encrypted", "by", string(mode))
	}
	return nil
}

func (t *tunnels) close() error {
	if t == nil || t.mesh == nil {
		return nil
	}
	return t.mesh.Close()
}
