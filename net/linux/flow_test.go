package linux_test

import (
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"testing"
	"time"

	"eucad/net/fabric"
	"eucad/net/linux"
)

// TestFlows has guests talk, and be refused, and reads what was counted: at each port what its
// own groups let through and what they dropped, and nothing of ports that nobody asked for.
func TestFlows(t *testing.T) {
	needHost(t)
	f := newFabric(t, linux.Options{})
	r := vpc("vpc-1", port(1, 10), port(1, 11), port(1, 12))
	r.Ports[0].Counted, r.Ports[1].Counted = true, true
	apply(t, f, r)
	a, b, c := boot(t, f, r.Ports[0]).static(subnetA), boot(t, f, r.Ports[1]).static(subnetA),
		boot(t, f, r.Ports[2]).static(subnetA)
	b.serve(80)
	flows := func() map[string]fabric.Flow { // all until there are no more: connections end when they have been answered
		t.Helper()
		by := map[string]fabric.Flow{}
		for range 100 {
			all, _, err := f.Flows(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if len(all) == 0 {
				return by
			}
			for _, w := range all {
				way := "in"
				if w.Out {
					way = "out"
				}
				i := slices.IndexFunc(r.Ports, func(p fabric.Port) bool { return p.ID == w.Port })
				key := fmt.Sprintf("%s %s %d %s:%d", r.Ports[i].Addr, way, w.Protocol, w.Dst.Addr(), min(w.Dst.Port(), 1024))
				was := by[key]
				w.TCPFlags |= was.TCPFlags
				w.Passed.Packets += was.Passed.Packets
				w.Dropped.Packets += was.Dropped.Packets
				by[key] = w
			}
			time.Sleep(50 * time.Millisecond)
		}
		t.Fatal("packets go on and on")
		return nil
	}
	a.reaches("10.0.0.11:80", "10.0.0.10")
	if _, whole, err := f.Flows(t.Context()); whole || err != nil {
		t.Errorf("the first look knows what was before it: %v", err)
	}
	flows()
	a.reaches("10.0.0.11:80", "10.0.0.10")
	a.blocked("10.0.0.11:81")
	c.reaches("10.0.0.11:80", "10.0.0.12")
	a.try("busybox ping -c 1 -W 1 10.0.0.11")
	got := flows()
	const fin, syn, ack = 1, 2, 16
	for _, want := range []struct {
		flow            string
		passed, dropped bool
		flags           byte
	}{
		{"10.0.0.10 out 6 10.0.0.11:80", true, false, fin | syn},
		{"10.0.0.10 in 6 10.0.0.10:1024", true, false, fin | syn | ack},
		{"10.0.0.11 in 6 10.0.0.11:80", true, false, fin | syn},
		{"10.0.0.11 out 6 10.0.0.10:1024", true, false, fin | syn | ack},
		{"10.0.0.10 out 6 10.0.0.11:81", true, false, syn},
		{"10.0.0.11 in 6 10.0.0.11:81", false, true, syn},
		{"10.0.0.11 out 6 10.0.0.12:1024", true, false, fin | syn | ack},
		{"10.0.0.10 out 1 10.0.0.11:0", true, false, 0},
		{"10.0.0.11 in 1 10.0.0.11:0", false, true, 0},
	} {
		w, ok := got[want.flow]
		passed, dropped := w.Passed.Packets > 0, w.Dropped.Packets > 0
		if !ok || passed != want.passed || dropped != want.dropped || w.TCPFlags != want.flags {
			t.Errorf("%s: %+v; want passed %v, dropped %v, flags %d", want.flow, w, want.passed, want.dropped, want.flags)
		}
		delete(got, want.flow)
	}
	if len(got) > 0 {
		t.Errorf("and there are %v", got)
	}
}

// Traffic is counted by where its other end is, over a restart of eucad, and until its router goes.
func TestReadings(t *testing.T) {
	needHost(t)
	f := newFabric(t, linux.Options{})
	r := vpc("vpc-1", port(1, 10), port(1, 11), port(1, 12))
	r.Groups[0].Ingress, r.Far = r.Groups[0].Egress, []netip.Prefix{netip.MustParsePrefix("10.0.0.12/32")}
	r.Ports[0].Public, r.Ports[1].Public = publicNet.Addr().Next().Next(), publicNet.Addr().Next().Next().Next()
	apply(t, f, r)
	var a *guest
	for _, p := range slices.Backward(r.Ports) {
		a = boot(t, f, p).static(subnetA)
	}
	ping := func(bytes int, to any) { a.sh("busybox ping -c 1 -W 30 -s %d %s", bytes-28, to) }
	ping(999, "10.0.0.11")
	ping(100, "10.0.0.12")
	ping(500, r.Ports[1].Public)
	f.Close()
	f = newFabric(t, linux.Options{})
	apply(t, f, r)
	ping(100, "10.0.0.12")
	apply(t, f)
	all, err := f.Readings(t.Context())
	got := map[string]uint64{}
	for _, x := range all {
		if x.Tap == r.Ports[0].Tap && x.Last && slices.Contains(fabric.TrafficKinds, x.Kind) {
			got[x.Kind] += x.Bytes
		}
	}
	want := map[string]uint64{"public-in": 500, "public-out": 500, "zones-in": 200, "zones-out": 200}
	if again, _ := f.Readings(t.Context()); err != nil || !maps.Equal(got, want) || len(again) > 0 {
		t.Errorf("Readings = %v, %v, and then %v; want %v", got, err, again, want)
	}
}
