package link

import (
	"maps"
	"net/netip"
	"testing"
)

// A host has one way to its head, wherever that moves, and none once it needs
// none or leaves the cloud.
func TestRouteVia(t *testing.T) {
	t.Parallel()
	_, c := private(t)
	if err := c.Tap(Tap{Name: "eth0", MTU: 1400}); err != nil {
		t.Fatal(err)
	}
	d, _, err := c.Device("eth0")
	if err != nil {
		t.Fatal(err)
	}
	own := netip.MustParsePrefix("192.0.2.9/24")
	if err := c.AddAddress(d.Index, own); err != nil {
		t.Fatal(err)
	}
	if err := c.Up(d.Index, 0); err != nil {
		t.Fatal(err)
	}
	one, two := netip.MustParseAddr("198.51.100.1"), netip.MustParseAddr("198.51.100.2")
	gate, gate2 := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	type vias = map[netip.Addr]netip.Addr
	route := func(v vias) func() error { return func() error { return c.routeVia(v, own.Addr()) } }
	for _, tt := range []struct {
		name string
		do   func() error
		want vias // all our routes afterwards
	}{
		{"joined", route(vias{one: gate}), vias{one: gate}},
		{"again", route(vias{one: gate}), vias{one: gate}},
		{"reached elsewhere", route(vias{one: gate2}), vias{one: gate2}},
		{"another head", route(vias{two: gate}), vias{two: gate}},
		{"several heads", route(vias{one: gate, two: gate2, gate: gate}), vias{one: gate, two: gate2}},
		{"reached directly", route(vias{gate: gate}), nil},
		{"joined again", route(vias{one: gate}), vias{one: gate}},
		{"left", c.removeRoutes, nil},
	} {
		if err := tt.do(); err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		all, err := c.Vias(d.Index)
		if err != nil {
			t.Fatal(err)
		}
		dests, err := c.Routes(d.Index)
		got := vias{}
		for _, dest := range dests {
			got[dest.Addr()] = all[dest]
		}
		if err != nil || !maps.Equal(got, tt.want) {
			t.Errorf("%s: routes = %v, want %v (%v)", tt.name, got, tt.want, err)
		}
	}
}
