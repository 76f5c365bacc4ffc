package linux_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"eucad/net/fabric"
	"eucad/net/linux"
)

// A sharedHead is a host between two networks, whose machines have routes through it.
type sharedHead struct {
	*host
	campus, cluster *neighbour
}

// A neighbour has the addresses 192.168.N.2 and fd00:N::2.
type neighbour struct {
	*guest
	n int
}

// newSharedHead returns a head whose Fabric has not started.
func newSharedHead(t *testing.T, mode linux.Routing) *sharedHead {
	site(t, 0, 0)
	h := &sharedHead{host: newHost(t, 1)}
	h.sh("sysctl -qw net.ipv4.ip_forward=0 net.ipv6.conf.default.accept_dad=0") // the first is inherited
	h.campus, h.cluster = h.attach("campus", 1, false), h.attach("cluster", 2, false)
	h.opt = linux.Options{PublicRange: publicNet, PublicInterface: "campus", Routing: mode,
		SysctlFile: filepath.Join(t.TempDir(), "sysctls.json")}
	return h
}

// attach gives the head another network.
func (h *sharedHead) attach(device string, n int, bridge bool) *neighbour {
	run(h.t, "ip netns add "+device)
	h.t.Cleanup(func() { run(h.t, "ip netns del "+device) })
	g := &guest{t: h.t, ns: mustNS(h.t, device)}
	g.sh("sysctl -qw net.ipv6.conf.default.accept_dad=0")
	create := "ip link add $d up type veth peer name eth0 netns $d"
	if bridge {
		create = "ip link add $d up type bridge; ip link add veth$n master $d up type veth peer name eth0 netns $d"
	}
	h.sh(fmt.Sprintf("set -e; d=%s n=%d; %s; ip addr add 192.168.$n.1/24 dev $d; ip addr add fd00:$n::1/64 dev $d",
		device, n, create))
	g.sh(`set -e; n=%d; ip link set eth0 up; ip addr add 192.168.$n.2/24 dev eth0; ip addr add fd00:$n::2/64 dev eth0
		ip route add default via 192.168.$n.1; ip route add default via fd00:$n::1`, n)
	eventually(h.t, device+" reaches the head", func() bool { return g.ping(fmt.Sprintf("fd00:%d::1", n)) })
	return &neighbour{g, n}
}

// start starts the Fabric with a dual-stack VPC.
func (h *sharedHead) start() {
	h.open()
	h.configure(fabric.Config{IPv6Range: rangeIPv6, Routers: []fabric.Router{dual(vpc("vpc-1", port(1, 10)))}})
}

func (h *sharedHead) stop() {
	if err := h.Close(); err != nil {
		h.t.Fatal(err)
	}
}

func (h *sharedHead) purge() {
	h.apply() // Remove does not know the prefix of this test's namespaces
	h.stop()
	err := h.ns.Do(func() error { return linux.Remove(h.t.Context(), linux.Options{SysctlFile: h.opt.SysctlFile}) })
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *sharedHead) sysctls() []string {
	return strings.Split(h.sh(`sysctl -a -r '^net.ipv[46].(conf|neigh|ip_forward)' 2>/dev/null`), "\n")
}

// sends returns the IP versions in which a datagram arrives: "4", "6", "46" or "". It needs no way back.
func (from *neighbour) sends(to *neighbour) (versions string) {
	for i, format := range []string{"192.168.%d.2:9", "[fd00:%d::2]:9"} {
		var in net.PacketConn
		var out net.Conn
		address := fmt.Sprintf(format, to.n)
		err := to.ns.Do(func() (err error) { in, err = net.ListenPacket("udp", address); return err })
		if err == nil {
			defer in.Close()
			err = from.ns.Do(func() (err error) { out, err = net.Dial("udp", address); return err })
		}
		if err != nil {
			from.t.Fatal(err)
		}
		defer out.Close()
		out.Write([]byte("hello"))
		in.SetDeadline(time.Now().Add(200 * time.Millisecond))
		if _, _, err := in.ReadFrom(make([]byte, 8)); err == nil {
			versions += "46"[i : i+1]
		}
	}
	return versions
}

func (from *neighbour) awaitRouted(to *neighbour, versions, when string) {
	from.t.Helper()
	eventually(from.t, fmt.Sprintf("the head routes %q %s", versions, when),
		func() bool { return from.sends(to) == versions })
}

func (from *neighbour) separated(to *neighbour, when string) {
	from.t.Helper()
	if got := from.sends(to) + to.sends(from); got != "" {
		from.t.Errorf("%s, the head routes the IP versions %s", when, got)
	}
}

const (
	routeIPv4 = "sysctl -qw net.ipv4.ip_forward=1"
	routeBoth = "sysctl -qw net.ipv6.conf.all.forwarding=1 net.ipv4.ip_forward=1"
)

func TestHostRoutingModes(t *testing.T) {
	for _, tt := range []struct {
		name, setup   string
		mode          linux.Routing
		during, after string
	}{
		{"no router", "sysctl -qw net.ipv6.conf.cluster.accept_ra=2 net.ipv6.conf.eth0.forwarding=1", "", "", ""},
		{"IPv4 router", routeIPv4, "", "4", "4"},
		{"router", routeBoth, "", "46", "46"},
		{"router on one interface", "sysctl -qw net.ipv4.conf.cluster.forwarding=1", "", "4", "4"},
		{"on", "", linux.RoutingOn, "46", ""},
		{"off", routeBoth, linux.RoutingOff, "", "46"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newSharedHead(t, tt.mode)
			h.sh(tt.setup)
			before := h.sysctls()
			h.start()
			h.cluster.awaitRouted(h.campus, tt.during, "after the start")
			h.stop()
			h.cluster.awaitRouted(h.campus, tt.during, "while eucad is stopped")
			h.start()
			h.cluster.awaitRouted(h.campus, tt.during, "after a restart")
			h.purge()
			h.cluster.awaitRouted(h.campus, tt.after, "after the purge")
			if diff := cmp.Diff(before, h.sysctls()); diff != "" {
				t.Errorf("sysctls (-before +after the purge):\n%s", diff)
			}
		})
	}
}

// An earlier release has turned the global sysctls on, and a container runtime has started since.
func TestInheritedForwarding(t *testing.T) {
	for _, tt := range []struct {
		name, recorded string
		unrecorded     linux.Families
		routed         string
	}{
		{"unrecorded", "", linux.Families{IPv4: true, IPv6: true}, ""},
		{"recorded", `"ipv4/ip_forward": {"from": "0", "to": "1"}, "ipv6/conf/all/forwarding": {"from": "0", "to": "1"}`,
			linux.Families{}, ""},
		{"the site's own IPv4", "", linux.Families{IPv6: true}, "4"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newSharedHead(t, linux.RoutingAuto)
			h.sh(routeBoth)
			container := h.attach("br0", 3, true)
			saved := fmt.Sprintf(`{"boot": "%s\n", "changes": {%s}}`, h.sh("cat /proc/sys/kernel/random/boot_id"), tt.recorded)
			if err := os.WriteFile(h.opt.SysctlFile, []byte(saved), 0o600); err != nil {
				t.Fatal(err)
			}
			h.opt.Unrecorded = tt.unrecorded
			h.start()
			g := h.boot(port(1, 10))
			h.cluster.serve(80)
			for _, when := range []string{"after the first start", "after a restart"} {
				h.cluster.awaitRouted(h.campus, tt.routed, when)
				container.awaitRouted(h.campus, "46", "for the container "+when)
				eventually(t, "the guest has its network "+when, func() bool { return g.connects("192.168.2.2:80") })
				h.stop()
				h.opt.Unrecorded = linux.Families{}
				h.start()
			}
			h.sh("sysctl -qw net.ipv4.ip_forward=0")
			eventually(t, "the Fabric notices", func() bool { return h.sh("sysctl -n net.ipv4.conf.campus.forwarding") != "0" })
			h.sh(routeIPv4)
			h.cluster.awaitRouted(h.campus, "4", "once the operator has turned forwarding on")
		})
	}
}

func TestHostRoutingFollowsTheHost(t *testing.T) {
	h := newSharedHead(t, linux.RoutingAuto)
	h.start()
	g := h.boot(port(1, 10))
	late := h.attach("bond0.7", 3, false)
	late.serve(80)
	guestWorks := func(when string) {
		t.Helper()
		eventually(t, "the guest has its network "+when, func() bool { return g.connects("192.168.3.2:80") })
	}
	guestWorks("through a later interface")
	late.separated(h.cluster, "with a later interface")

	h.sh("nft flush ruleset")
	guestWorks("after a firewall's reload")
	h.campus.separated(h.cluster, "after a firewall's reload")

	h.sh(routeBoth)
	h.cluster.awaitRouted(h.campus, "46", "for its nodes")
	h.sh("sysctl -qw net.ipv6.conf.all.forwarding=0 net.ipv4.ip_forward=0")
	guestWorks("after the operator has turned forwarding off")
	eventually(t, "IPv6 is forwarded again", func() bool { return h.sh("sysctl -n net.ipv6.conf.all.forwarding") != "0" })
	h.campus.separated(h.cluster, "after the operator has turned forwarding off")

	h.stop()
	h.attach("bond0.8", 4, false).separated(h.cluster, "with an interface that is added while eucad is stopped")
	h.start()
	h.apply()
	h.stop()
	h.sh("nft flush ruleset")
	h.campus.separated(h.cluster, "without eucad, guests and rules")
	if got := h.sh("cat /proc/sys/net/ipv6/conf/bond0.7/accept_ra"); got != "1" {
		t.Errorf("a later interface keeps accept_ra %s", got)
	}
}

func TestHostRoutingWithContainers(t *testing.T) {
	const docker = `if grep -qv ^1 /proc/sys/net/ipv4/ip_forward; then ` + routeIPv4 + `; iptables-nft -P FORWARD DROP; fi
		iptables-nft -A FORWARD -i br0 -j ACCEPT`
	for _, tt := range []struct {
		name, start   string
		mode          linux.Routing
		stopped       bool
		during, after string // between the head's own networks
	}{
		{"Docker", docker, linux.RoutingAuto, false, "", ""},
		{"Docker while eucad is stopped", docker, linux.RoutingAuto, true, "", ""},
		{"libvirt", routeIPv4, linux.RoutingAuto, false, "4", "4"}, // as without eucad
		{"libvirt with routing off", routeIPv4, linux.RoutingOff, false, "", "4"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := newSharedHead(t, tt.mode)
			if h.start(); tt.stopped {
				h.stop()
			}
			container := h.attach("br0", 3, true)
			h.sh(tt.start)
			check := func(want, when string) {
				t.Helper()
				eventually(t, "the container has its network "+when,
					func() bool { return strings.Contains(container.sends(h.campus), "4") })
				h.cluster.awaitRouted(h.campus, want, when)
			}
			check(tt.during, "at first")
			h.stop()
			h.start()
			check(tt.during, "after a restart")
			h.purge()
			check(tt.after, "after the purge")
		})
	}
}

// libvirt turns forwarding on right after it has created a bridge, which is when the Fabric marks that bridge.
func TestHostRoutingKeepsConcurrentChange(t *testing.T) {
	h := newSharedHead(t, linux.RoutingAuto)
	for delay := range 10 {
		h.start()
		h.sh(fmt.Sprintf(`sleep 0.05; ip link add br0 type bridge; sleep 0.00%d
			echo 1 >/proc/sys/net/ipv4/ip_forward`, delay))
		h.stop()
		if got := h.sh("cat /proc/sys/net/ipv4/conf/br0/forwarding"); got != "1" {
			t.Errorf("after %d ms, the bridge has forwarding %s, want 1", delay, got)
		}
		h.sh("ip link del br0; echo 0 >/proc/sys/net/ipv4/ip_forward")
	}
}

// With br_netfilter, a bridge's own frames pass the forward hook.
func TestHostRoutingSparesSwitchedFrames(t *testing.T) {
	h := newSharedHead(t, linux.RoutingAuto)
	vm := h.attach("br0", 3, true)
	h.sh("sysctl -qew net.bridge.bridge-nf-call-iptables=1; ip link set cluster master br0")
	h.cluster.sh("ip addr add 192.168.3.3/24 dev eth0")
	h.start()
	eventually(t, "the bridge switches", func() bool { return vm.ping("192.168.3.3") })
	vm.separated(h.campus, "with a bridge")
}

func TestSysctlsOfAnotherBoot(t *testing.T) {
	const stale = `{"boot": "other", "changes": {"ipv4/ip_forward": {"from": "0", "to": "1"}}}`
	for name, saved := range map[string]string{"copied": stale, "damaged": stale[:30]} {
		t.Run(name, func(t *testing.T) {
			h := newSharedHead(t, linux.RoutingAuto)
			h.sh(routeBoth)
			if err := os.WriteFile(h.opt.SysctlFile, []byte(saved), 0o600); err != nil {
				t.Fatal(err)
			}
			h.start()
			h.purge()
			h.cluster.awaitRouted(h.campus, "46", "after the purge")
		})
	}
}
