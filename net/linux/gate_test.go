package linux_test

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"eucad/net/fabric"
)

// TestGate has the second of two heads take over the public addresses of a node's guest, after the first one's eucad
// has died and left its proxy entries in the kernel.
func TestGate(t *testing.T) {
	hosts := site(t, 3, 0)
	run(t, `ip netns add world && ip -n world link add name eth0 type bridge && ip -n world link set eth0 up
		ip -n world addr add 203.0.113.9/24 dev eth0 && ip -n world addr add 2001:db8::9/64 dev eth0 nodad
		ip -n world route add 2001:2::/48 dev eth0`)
	t.Cleanup(func() { run(t, "ip netns del world") })
	first, second, node := hosts[0], hosts[1], hosts[2]
	for _, h := range hosts[:2] {
		run(t, fmt.Sprintf(`ip -n world link add name port%d type veth peer name eth1 netns %s
			ip -n world link set port%[1]d master eth0 up`, h.number, h.name()))
		h.sh(fmt.Sprintf(`sysctl -qw net.ipv6.conf.eth1.accept_dad=0 && ip link set eth1 up
			ip addr add 203.0.113.25%d/24 dev eth1 && ip addr add 2001:db8::%[1]d/64 dev eth1`, h.number))
		h.Close()
		h.opt.PublicRange, h.opt.PublicInterface = netip.MustParsePrefix("203.0.113.128/25"), "eth1"
		h.open()
	}
	p := full(10)
	p.Public = ip("203.0.113.130")
	follow := func(gateway *host, gated bool) {
		t.Helper()
		both := []*host{gateway, node}
		for i, r := range behind(gateway, spread(both, nil, []fabric.Port{p})) {
			c := fabric.Config{Routers: []fabric.Router{dual(r)}, IPv6Range: rangeIPv6, Gated: gated}
			if err := both[i].Apply(t.Context(), copyOf(t, c)); err != nil {
				t.Fatal(err)
			}
			if err := both[i].Settle(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	renew := func(h *host, d time.Duration) {
		t.Helper()
		if err := h.Renew(t.Context(), d); err != nil {
			t.Fatal(err)
		}
	}
	world := &guest{t: t, ns: mustNS(t, "world"), port: fabric.Port{Addr: ip("203.0.113.9")}}
	known := func(addr string) string { return world.sh("ip neigh show %s", addr) }
	mac := func(h *host) string { return strings.Fields(h.sh("ip -br link show eth1"))[2] }
	// answers checks who answers ARP and NDP for the guest; nil: nobody.
	answers := func(when string, want *host) {
		t.Helper()
		addrs := []string{p.Public.String(), beside(p.Addr).String()}
		for deadline := time.Now().Add(patience); ; {
			world.try("ip neigh flush all; ping -c 1 -W 0.05 %s & ping -c 1 -W 0.05 %s; wait", addrs[0], addrs[1])
			got := known(addrs[0]) + known(addrs[1])
			if want == nil && !strings.Contains(got, "lladdr") || want != nil && strings.Count(got, mac(want)) == 2 {
				return
			}
			if want == nil || time.Now().After(deadline) {
				t.Fatalf("%s: the neighbours are %q", when, got)
			}
		}
	}

	follow(first, true)
	node.boot(p).serve(80)
	answers("without a lease", nil)
	renew(first, time.Hour)
	answers("with a lease", first)
	world.reaches("203.0.113.130:80", "203.0.113.9")

	first.Close()
	first.open()
	follow(first, true)
	answers("after a quick restart", first)

	renew(first, 100*time.Millisecond)
	first.Close()
	first.sh("while nft list set arp eucad open | grep -q eth1 || nft list set ip6 eucad open | grep -q eth1; do :; done")
	if got := first.sh("ip neigh show proxy | wc -l"); got != "2" {
		t.Fatalf("the dead gateway has %s proxy entries, want 2", got)
	}
	answers("after the lease has run out", nil)
	if !world.ping("203.0.113.251") {
		t.Error("the host does not answer for its own address in the range")
	}

	// A router that knows the old gateway, or misses the first announcement, learns of the new one without asking.
	renew(second, time.Hour)
	follow(second, true)
	world.sh("ip neigh replace 203.0.113.130 lladdr %s nud stale dev eth0", mac(first))
	renew(second, time.Hour)
	world.sh("timeout 10 sh -c 'until ip neigh show 203.0.113.130 | grep -q %s; do :; done'", mac(second))
	world.reaches("203.0.113.130:80", "203.0.113.9")
	answers("after the takeover", second)

	// A former gateway keeps a lease as a node, so it must withdraw even if the rest of its new plan fails.
	fail := func(r fabric.Router) {
		t.Helper()
		r = dual(r)
		r.CIDRs = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/30")}
		c := fabric.Config{Routers: []fabric.Router{r}, IPv6Range: rangeIPv6, Gated: true}
		if err := second.Apply(t.Context(), c); err == nil {
			t.Fatal("an invalid router was applied")
		}
	}
	fail(behind(second, spread(hosts[1:], nil, []fabric.Port{p}))[0])
	answers("after a failed plan that keeps the addresses", second)
	fail(behind(first, spread(hosts, nil, nil, []fabric.Port{p}))[1])
	answers("after a failed plan with another gateway", nil)
	follow(second, true)
	fail(spread(hosts[1:], nil, []fabric.Port{p})[0])
	answers("after a failed plan in which the node answers", nil)
	follow(second, true)
	answers("as the gateway again", second)

	// The address moves to another VPC, while the config of its old one fails.
	old := dual(spread(hosts[1:], nil, []fabric.Port{p})[0])
	next := behind(second, spread(hosts[1:], nil, []fabric.Port{p}))[0]
	old.CIDRs = []netip.Prefix{netip.MustParsePrefix("10.0.0.0/30")}
	next.ID, next.VNI = "vpc-2", 2
	for range 30 { // routers are visited in random order
		c := fabric.Config{Routers: []fabric.Router{old, next}, IPv6Range: rangeIPv6, Gated: true}
		if err := second.Apply(t.Context(), c); err == nil {
			t.Fatal("an invalid router was applied")
		}
		if got := second.sh("ip neigh show proxy"); !strings.Contains(got, p.Public.String()) {
			t.Fatalf("after the address has moved to a healthy VPC, the proxy entries are %q", got)
		}
	}
	follow(second, true)
	answers("with the address back in its VPC", second)

	renew(second, 0)
	answers("after a withdrawal", nil)
	follow(second, false)
	answers("as the only head", second)
	if got := second.sh("nft list tables"); got != "table inet eucad" {
		t.Errorf("the only head has the tables %q", got)
	}
	first.open() // to clean up
}
