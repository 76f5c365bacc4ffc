package plan

import (
	"net/netip"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"eucad/store/cloud"
)

func TestNewHosts(t *testing.T) {
	t.Parallel()
	site, own := netip.MustParsePrefix("198.51.100.0/24"), netip.MustParsePrefix("203.0.113.0/26")
	six := netip.MustParsePrefix("2001:db8::/48")
	net := cloud.Net{Addr: "10.0.0.1:8774", Tunnel: netip.MustParseAddr("10.0.0.1"), Key: "k", Endpoint: "10.0.0.1:8777"}
	of := func(zone string, head bool) Host {
		return Host{Zone: zone, Head: head, Addr: net.Addr, Tunnel: net.Tunnel, Key: net.Key, Endpoint: net.Endpoint}
	}
	api := netip.MustParseAddrPort("10.0.0.9:8773")
	hosts, zones := NewHosts(cloud.Site{PublicRange: site, IPv6Range: six, API: api},
		[]cloud.Node{{Name: "n1", Zone: "a", Net: net}, {Name: "both", Zone: "b"}},
		[]cloud.Cluster{
			{Zone: "a", Head: "h", Regime: "edge", Heads: []cloud.Head{{Name: "h", Net: net}},
				Volumes: &cloud.VolumePool{Servers: []string{"h"}}},
			{Zone: "b", Head: "both", Regime: "head", Heads: []cloud.Head{{Name: "both", Net: net}}, PublicRange: own,
				Volumes: &cloud.VolumePool{Servers: []string{"both"}}},
			{Zone: "c", Regime: "edge"}, // its head was removed
		})
	if d := cmp.Diff(Parts[Host]{"n1": of("a", false), "h": of("a", true), "both": of("b", true)}, hosts,
		cmpopts.EquateComparable(netip.Addr{})); d != "" {
		t.Errorf("hosts (-want +got):\n%s", d)
	}
	if d := cmp.Diff(Parts[Zone]{
		"a": {Head: "h", Regime: Edge, PublicRange: site, IPv6Range: six, API: api, VolumeServer: "h"},
		"b": {Head: "both", Regime: Head, PublicRange: own, IPv6Range: six, API: api, VolumeServer: "both"},
		"c": {Regime: Edge, PublicRange: site, IPv6Range: six, API: api},
	}, zones, cmpopts.EquateComparable(netip.Prefix{}, netip.AddrPort{})); d != "" {
		t.Errorf("zones (-want +got):\n%s", d)
	}
	all := Hosts{Hosts: hosts, Zones: zones}
	if got := all.Addrs(); !slices.Equal(got, []netip.Addr{net.Tunnel, api.Addr()}) {
		t.Errorf("addresses of the hosts = %v", got)
	}
}
