package linux_test

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"

	"eucad/net/fabric"
	"eucad/net/link"
	"eucad/net/linux"
)

// lan makes a network that the host is in as 203.0.113.1, by eth9, and returns a
// machine in it that has the other addresses.
func lan(t *testing.T, addrs ...string) *guest {
	t.Helper()
	run(t, `ip netns add pc && ip link add eth9 type veth peer name eth0 netns pc
		ip addr add 203.0.113.1/24 dev eth9 && ip link set eth9 up
		ip -n pc link set lo up && ip -n pc link set eth0 up`)
	t.Cleanup(func() { run(t, "ip netns del pc; ip link del eth9 2>/dev/null || true") })
	pc := &guest{t: t, ns: mustNS(t, "pc"), port: fabric.Port{Addr: ip(addrs[0])}}
	for _, a := range addrs {
		pc.sh("ip addr add %s/24 dev eth0", a)
	}
	return pc.serve(80)
}

// TestAddressesOfOthers gives guests public addresses that the site uses itself.
// Nobody there loses what is theirs, and a guest gets its address once it is free.
func TestAddressesOfOthers(t *testing.T) {
	needHost(t)
	pc := lan(t, "203.0.113.9", "203.0.113.77")
	run(t, "ip route add default via 203.0.113.9")
	var told atomic.Value
	f := newFabric(t, linux.Options{PublicInterface: "eth9", PublicRange: netip.MustParsePrefix("203.0.113.0/24"),
		Taken: func(all map[netip.Addr]string) { told.Store(all) }})
	r := vpc("vpc-1", port(1, 10), port(1, 11), port(1, 12), port(1, 13))
	for i, a := range []string{"203.0.113.9", "203.0.113.1", "203.0.113.77", "203.0.113.80"} {
		r.Ports[i].Public = ip(a)
	}
	apply(t, f, r)
	proxies := func() string { return run(t, "ip neigh show proxy dev eth9 | cut -d' ' -f1 | sort | xargs") }
	if got := proxies(); got != "203.0.113.80" {
		t.Errorf("answers for %s, want 203.0.113.80 alone", got)
	}
	if got, err := askFrom("203.0.113.77:80"); err != nil || got != "203.0.113.1" {
		t.Errorf("the host does not reach the machine any more: %q, %v", got, err)
	}
	taken := func() map[netip.Addr]string { all, _ := told.Load().(map[netip.Addr]string); return all }
	if taken := taken(); len(taken) != 3 || !strings.Contains(taken[ip("203.0.113.9")], "gateway") ||
		!strings.Contains(taken[ip("203.0.113.1")], "host") || !strings.Contains(taken[ip("203.0.113.77")], ":") {
		t.Errorf("taken: %v", taken)
	}
	pc.sh("ip addr del 203.0.113.77/24 dev eth0")
	f.AskAgain()
	if err := f.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := proxies(); got != "203.0.113.77 203.0.113.80" {
		t.Errorf("answers for %s, want the free one too", got)
	}
	// One that was switched off comes back, and says so.
	pc.sh("ip addr add 203.0.113.80/24 dev eth0")
	for tries := 0; taken()[ip("203.0.113.80")] == "" && tries < 100; tries++ {
		pc.sh("busybox arping -U -c 1 -I eth0 203.0.113.80 || true")
	}
	if err := f.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := proxies(); got != "203.0.113.77" {
		t.Errorf("answers for %s, though another has it again", got)
	}
}

// TestPublicInterfaceIsDown has the public network come later than guests, as after
// a start of the host. Their addresses wait for it, and are nobody else's meanwhile:
// whoever is told so takes them from the guests.
func TestPublicInterfaceIsDown(t *testing.T) {
	needHost(t)
	lan(t, "203.0.113.9")
	run(t, "ip link set eth9 down")
	var told atomic.Value
	f := newFabric(t, linux.Options{PublicInterface: "eth9", PublicRange: netip.MustParsePrefix("203.0.113.0/24"),
		Taken: func(all map[netip.Addr]string) { told.CompareAndSwap(nil, fmt.Sprint(all)) }})
	r := vpc("vpc-1", port(1, 10))
	r.Ports[0].Public = ip("203.0.113.80")
	if err := f.Apply(t.Context(), copyOf(t, fabric.Config{Routers: []fabric.Router{r}})); err != nil {
		t.Fatal(err)
	}
	run(t, "ip link set eth9 up")
	f.AskAgain()
	if err := f.Settle(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := run(t, "ip neigh show proxy dev eth9"); !strings.Contains(got, "203.0.113.80") {
		t.Errorf("answers for %q, want the guest's address", got)
	}
	if got := told.Load(); got != nil {
		t.Errorf("taken: %v", got)
	}
}

// TestGuestsAreNotTheirHost has guests without and with a public address try what
// a host of the cloud may do at the site.
func TestGuestsAreNotTheirHost(t *testing.T) {
	needHost(t)
	pc := lan(t, "203.0.113.9", "203.0.113.2") // the latter is another host of the cloud
	pc.serve(8773)
	ports := portsSeen(t, pc)
	pcs := []netip.Prefix{netip.MustParsePrefix("203.0.113.8/29")}
	t.Run("host-only", func(t *testing.T) {
		f := newFabric(t, linux.Options{PublicRange: publicNet})
		r := vpc("vpc-1", port(1, 10))
		r.Ports[0].Public = ip("198.51.100.10")
		apply(t, f, r)
		if port := ports(boot(t, f, r.Ports[0]).static(subnetA), 700); port < 1024 {
			t.Errorf("a guest came as its host, from port %d", port)
		}
	})
	for _, tt := range []struct {
		name string
		opt  linux.Options
		zone []netip.Prefix // public addresses of another one
		pc   bool           // reached by guests
	}{
		{"all", linux.Options{}, nil, true},
		{"none", linux.Options{Narrow: true}, nil, false},
		{"one", linux.Options{Narrow: true, Reach: pcs}, nil, true},
		{"zone", linux.Options{Narrow: true}, pcs, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.opt.PublicInterface, tt.opt.PublicRange = "eth9", netip.MustParsePrefix("203.0.113.128/25")
			f := newFabric(t, tt.opt)
			r := vpc("vpc-1", port(1, 10), port(1, 11))
			r.Ports[1].Public = ip("203.0.113.130")
			c := fabric.Config{Routers: []fabric.Router{r}, PublicRanges: tt.zone,
				Hosts: []netip.Addr{ip("203.0.113.1"), ip("203.0.113.2")},
				API:   []netip.AddrPort{netip.MustParseAddrPort("203.0.113.2:8773")}}
			if err := f.Apply(t.Context(), copyOf(t, c)); err != nil {
				t.Fatal(err)
			}
			if err := f.Settle(t.Context()); err != nil {
				t.Fatal(err)
			}
			plain := boot(t, f, r.Ports[0]).static(subnetA)
			public := boot(t, f, r.Ports[1]).static(subnetA).serve(80)
			for _, g := range []*guest{plain, public} {
				g.blocked("203.0.113.2:80")
				if _, err := g.ask("203.0.113.2:8773"); err != nil {
					t.Errorf("%s does not reach the API: %v", g.port.Addr, err)
				}
				if _, err := g.ask("203.0.113.9:80"); (err == nil) != tt.pc {
					t.Errorf("%s → a machine of the site: %v, want it reached: %v", g.port.Addr, err, tt.pc)
				}
			}
			// Hosts and the site reach guests, whose answers come back.
			pc.reaches("203.0.113.130:80", "203.0.113.9")
			if got, err := pc.askAs("203.0.113.2", "203.0.113.130:80"); err != nil || got != "203.0.113.2" {
				t.Errorf("host → guest: %q, %v", got, err)
			}
			plain.reaches("203.0.113.130:80", "10.0.0.10")
			if !tt.pc {
				return
			}
			if port := ports(plain, 700); port < 1024 {
				t.Errorf("a guest came as its host, from port %d", port)
			}
			if port := ports(public, 700); port != 700 {
				t.Errorf("a guest came in its own name from port %d, want 700", port)
			}
		})
	}
}

// portsSeen returns a function that has a guest send from a port of its own, and
// tells from which one that came to the machine.
func portsSeen(t *testing.T, pc *guest) func(g *guest, from int) int {
	t.Helper()
	var l *net.UDPConn
	err := pc.ns.Do(func() (err error) { l, err = net.ListenUDP("udp4", &net.UDPAddr{Port: 9}); return err })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return func(g *guest, from int) int {
		err := g.ns.Do(func() error {
			c, err := net.DialUDP("udp4", &net.UDPAddr{Port: from}, &net.UDPAddr{IP: net.IPv4(203, 0, 113, 9), Port: 9})
			if err != nil {
				return err
			}
			defer c.Close()
			_, err = c.Write([]byte("x"))
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		_, at, err := l.ReadFromUDPAddrPort(make([]byte, 1))
		if err != nil {
			t.Fatal(err)
		}
		return int(at.Port())
	}
}

// askAs is ask from one of several addresses.
func (g *guest) askAs(from, to string) (string, error) {
	var b []byte
	err := g.ns.Do(func() error {
		d := net.Dialer{Timeout: patience, LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
		c, err := d.Dial("tcp4", to)
		if err != nil {
			return err
		}
		defer c.Close()
		b, err = io.ReadAll(c)
		return err
	})
	return string(b), err
}

// TestCrowd has one guest open as many connections as it can. The others of its
// VPC, and the host, have room left.
func TestCrowd(t *testing.T) {
	needHost(t)
	lan(t, "203.0.113.9")
	f := newFabric(t, linux.Options{PublicRange: publicNet})
	f.SetFlows(128 * 1024)
	r := vpc("vpc-1", port(1, 10), port(1, 11))
	apply(t, f, r)
	a, b := boot(t, f, r.Ports[0]).static(subnetA), boot(t, f, r.Ports[1]).static(subnetA)
	const most, tries = 8192, 20000 // of one guest
	err := a.ns.Do(func() error {
		for i := range tries {
			c, err := net.DialUDP("udp4", nil, &net.UDPAddr{IP: net.IPv4(203, 0, 113, 9), Port: 1000 + i})
			if err != nil {
				return err
			}
			c.Write([]byte("x"))
			c.Close()
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, where := range []*link.NS{mustNS(t, "eucad-vpc-1"), nil} {
		count := flowsIn(t, where)
		if count < most/2 || count > most*5/4 {
			t.Errorf("%d connections are tracked in %v, want about %d", count, where, most)
		}
	}
	if _, err := b.ask("203.0.113.9:80"); err != nil {
		t.Errorf("another guest has no room left: %v", err)
	}
}

func TestSmallHostDropsNothingBelowTheConnectionLimit(t *testing.T) {
	needHost(t)
	pc := lan(t, "203.0.113.9")
	f := newFabric(t, linux.Options{PublicRange: publicNet})
	const tableSize = 7680 // of a host with 1 GiB of memory
	f.SetFlows(tableSize)
	r := vpc("vpc-1", port(1, 10))
	apply(t, f, r)
	g := boot(t, f, r.Ports[0]).static(subnetA)
	const limit = tableSize / 16
	for range limit / 2 {
		g.connect("tcp", pc.port.Addr, 80) // stays open
	}
}

// flowsIn returns how many connections a namespace tracks; nil is the host's.
func flowsIn(t *testing.T, ns *link.NS) int {
	t.Helper()
	var out string
	read := func() error { out = run(t, "cat /proc/sys/net/netfilter/nf_conntrack_count"); return nil }
	if ns == nil {
		read()
	} else if err := ns.Do(read); err != nil {
		t.Fatal(err)
	}
	var n int
	if _, err := fmt.Sscan(out, &n); err != nil {
		t.Fatal(err)
	}
	return n
}
