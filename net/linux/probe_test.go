package linux_test

import (
	"net/netip"
	"testing"
	"time"

	"eucad/net/fabric"
	"eucad/net/fabric/fabrictest"
	"eucad/net/link"
	"eucad/net/linux"
	"eucad/scripts/tier"
)

func portStats(t testing.TB, f *linux.Fabric, id string) fabric.Stats {
	t.Helper()
	s, err := f.Stats(t.Context(), id)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func probe(t testing.TB, f *linux.Fabric, id string, n int) {
	t.Helper()
	if err := f.Probe(id, n); err != nil {
		t.Fatal(err)
	}
}

func TestProbes(t *testing.T) {
	needHost(t)
	four, six, deaf, dead := port(1, 10), port(2, 11), port(3, 12), port(4, 13)
	six.IPv6 = []netip.Addr{ip("2001:2::a")}
	r := vpc("vpc-1", four, six, deaf, dead)
	r.CIDRs = append(r.CIDRs, netip.MustParsePrefix("2001:2::/56"))
	r.Subnets[0].IPv6 = netip.MustParsePrefix("2001:2::/64")
	r.Groups[0].Ingress, r.Groups[0].Egress = nil, nil
	f := newFabric(t, linux.Options{})
	apply(t, f, r)
	boot(t, f, four).static(subnetA)
	boot(t, f, six).ownIPv6("2001:2::a")
	boot(t, f, deaf).static(subnetA).sh("sysctl -qw net.ipv4.conf.eth0.arp_ignore=8")
	if err := f.OpenPort(t.Context(), dead); err != nil {
		t.Fatal(err)
	}
	here, err := link.Here()
	if err != nil {
		t.Fatal(err)
	}
	defer here.Close()
	defer openTap(t, here, dead.Tap).Close() // and never read
	if err := f.Plug(t.Context(), dead.ID); err != nil {
		t.Fatal(err)
	}

	const n = 100  // more than a guest sends by itself
	for range 20 { // which overflows its queue, and must not affect the others
		probe(t, f, dead.ID, n)
	}
	for _, p := range []fabric.Port{four, six, deaf} {
		before := portStats(t, f, p.ID)
		probe(t, f, p.ID, n)
		tier.WaitUntil(t, p.ID+" has taken the probes, and answered if it can", func() bool {
			s := portStats(t, f, p.ID)
			return s.RxPackets >= before.RxPackets+n && (p.ID == deaf.ID || s.TxPackets >= before.TxPackets+n)
		})
	}
	if s := portStats(t, f, dead.ID); s != (fabric.Stats{}) {
		t.Errorf("a guest that takes no frames has the counters %+v", s)
	}
}

// BenchmarkProbes measures a round of status checks of 100 idle guests, as a share of the 10 s between two rounds. It
// includes the reading of their counters, and the work of the guests' own network stacks.
func BenchmarkProbes(b *testing.B) {
	needHost(b)
	f := newFabric(b, linux.Options{})
	r := fabrictest.Router("vpc-1", 100)
	apply(b, f, r)
	for _, p := range r.Ports {
		boot(b, f, p).static(r.Subnets[0].Prefix)
	}
	start := cpuTime(b)
	for b.Loop() {
		for _, p := range r.Ports {
			before := portStats(b, f, p.ID)
			probe(b, f, p.ID, 1)
			for portStats(b, f, p.ID).TxPackets == before.TxPackets {
				time.Sleep(time.Millisecond)
			}
		}
	}
	b.ReportMetric(100*(cpuTime(b)-start).Seconds()/float64(b.N)/10, "%core")
}
