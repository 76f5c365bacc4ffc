package hosts

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"testing"

	"eucad/roles/config"
	"eucad/roles/peer"
	"eucad/roles/peer/gossip"
)

// A front end that listens at all its addresses is in the cloud's gossip with the
// one at which the first head reaches it.
func TestGossipAddress(t *testing.T) {
	t.Parallel()
	own := netip.MustParseAddrPort(fmt.Sprintf("127.%d.%d.1:8774", 128+os.Getpid()%64, os.Getpid()/64%256))
	pools, err := gossip.OpenPools(gossip.PoolOptions{Identity: peer.Identity{Role: peer.FrontEnd, Name: "f"},
		Addr: netip.AddrPortFrom(netip.IPv4Unspecified(), own.Port()),
		Late: true, Version: config.Version, Welcome: peer.Welcome{WAN: [][]byte{gossip.NewKey()}}})
	if err != nil {
		t.Fatal(err)
	}
	defer pools.Close()
	p := &Peers{pools: pools}
	if got := p.Members(); len(got) != 0 {
		t.Errorf("before it knows its address it says that it is at %v", got)
	}
	for range 2 {
		p.learnAddress(context.WithValue(t.Context(), http.LocalAddrContextKey, net.TCPAddrFromAddrPort(own)))
	}
	if got := p.Members(); len(got) != 1 || got[0].Address != own.String() {
		t.Errorf("it says that it is at %v, want %s", got, own)
	}
}
