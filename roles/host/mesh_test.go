package host

import (
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"eucad/net/mesh"
	"eucad/roles/plan"
)

// That the head is found elsewhere while the front end says who is in the cloud
// does not bring back who was.
func TestHeadMovesMeanwhile(t *testing.T) {
	tunnels := &tunnels{me: "n1"}
	var moves atomic.Uint32
	told := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() {
		for n := byte(0); ; n++ {
			select {
			case <-told:
				return
			default:
				tunnels.moveHead("h1", netip.AddrFrom4([4]byte{10, 0, 0, n}))
				moves.Add(1)
			}
		}
	})
	known := func() uint64 {
		tunnels.mu.Lock()
		defer tunnels.mu.Unlock()
		return tunnels.hosts.Rev
	}
	for rev := range uint64(200) {
		tunnels.follow(plan.Hosts{Rev: rev})
		for was := moves.Load(); moves.Load() == was; { // one that was under way is over
			runtime.Gosched()
		}
		if got := known(); got != rev {
			t.Errorf("after those of revision %d the hosts are those of %d", rev, got)
			break
		}
	}
	close(told)
	wg.Wait()
}

// A host that says what cannot be, or what another one is, is left out of the
// mesh, and all others are in it.
func TestMeshPeers(t *testing.T) {
	t.Parallel()
	key := func(n byte) string { return mesh.Key{n}.String() }
	host := func(n byte, addr string) plan.Host {
		return plan.Host{Key: key(n), Tunnel: netip.MustParseAddr(addr), Endpoint: "10.0.0.9:8777"}
	}
	own := mesh.Peer{PublicKey: mesh.Key{1}, Addrs: []netip.Prefix{netip.MustParsePrefix("100.126.0.1/32")}}
	hosts := map[string]plan.Host{"b": host(2, "100.126.0.2"), "c": host(3, "100.126.0.3")}
	before, bad := meshPeers(hosts, nil, own)
	if len(before) != 2 || len(bad) != 0 {
		t.Fatalf("peers %v, bad %v", before, bad)
	}
	for name, liar := range map[string]plan.Host{
		"another's address": host(4, "100.126.0.2"),
		"another's key":     host(3, "100.126.0.4"),
		"our address":       host(4, "100.126.0.1"),
		"our key":           host(1, "100.126.0.4"),
		"a strange address": host(4, "192.0.2.1"),
		"no key":            host(0, "100.126.0.4"),
		"no endpoint":       {Key: key(4), Tunnel: netip.MustParseAddr("100.126.0.4"), Endpoint: "here"},
	} {
		hosts["a"] = liar // which comes before those whom it copies
		peers, bad := meshPeers(hosts, before, own)
		if len(peers) != 2 || bad["a"] == nil || len(bad) != 1 {
			t.Errorf("%s: peers %v, bad %v; want all but a", name, peers, bad)
		}
	}
}
