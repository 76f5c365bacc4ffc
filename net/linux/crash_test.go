package linux_test

import (
	"bufio"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"eucad/net/balancer"
	"eucad/net/fabric"
	"eucad/net/link"
	"eucad/net/linux"
	"eucad/scripts/tier"
	"eucad/store/base/crash"
)

const (
	stepEnv  = "EUCAD_TEST_STEP"
	partTime = 20 * time.Second // for the part of the sweep that is not slow
)

// lives are what a host's network is to be, one after the other: a gateway with
// tunnels and IPv6, with one tunnel less, a router with an exit, one with a NAT gateway, an
// appliance, a load balancer and a network ACL that is joined with another, and nothing.
func lives() [][]fabric.Router {
	a, b, c, x := full(10), full(11), full(12), port(2, 10)
	a.Public, c.Public = ip("203.0.113.130"), ip("203.0.113.131")
	near, far := ip("10.250.0.2"), ip("10.250.0.3")
	one := vpc("vpc-1", a, b)
	one.Gateway, one.Transit, one.Publics = true, true, map[netip.Addr]netip.Addr{ip("203.0.113.140"): ip("10.0.0.40")}
	one.Remotes = []fabric.Remote{{Addr: ip("10.0.0.40"), Host: near, Port: "eni-40"},
		{Addr: ip("10.0.0.41"), Host: far, Port: "eni-41"}}
	less := one
	less.Remotes = one.Remotes[:1]
	one.Publics = maps.Clone(one.Publics)
	one, less = dual(one), dual(less)
	two := vpc("vpc-1", b, c) // a's tap goes, c's comes
	two.Ports[0].Secondary = []netip.Addr{ip("10.0.0.50")}
	two.Remotes, two.Exit = []fabric.Remote{{Addr: ip("10.0.0.40"), Host: far, Port: "eni-40"}}, near
	three := vpc("vpc-1", c)
	three.Ports[0].AnySource = true
	other := vpc("vpc-2", x)
	other.VNI, other.CIDRs = 2, []netip.Prefix{netip.MustParsePrefix("10.2.0.0/16")}
	for _, side := range []struct{ r, to *fabric.Router }{{&three, &other}, {&other, &three}} {
		r, to := side.r, side.to
		r.Peers, r.Ways = []string{to.ID}, []fabric.Way{{Number: 5, Peer: to.ID}}
		r.Tables = []fabric.Table{{ID: "rtb-1", Routes: []fabric.Route{{Dest: r.CIDRs[0]}, {Dest: to.CIDRs[0], Way: 5}}}}
		r.ACLs = []fabric.ACL{{ID: "acl-1", Ingress: []fabric.Entry{{Peer: everybody()[0], Protocol: -1, Allow: true}}}}
		r.Subnets = slices.Clone(r.Subnets)
		r.Subnets[0].Table, r.Subnets[0].ACL = "rtb-1", "acl-1"
	}
	three.Ways = append(three.Ways, fabric.Way{Number: 7, Source: ip("203.0.113.141")}, fabric.Way{Number: 8, Port: c.ID})
	three.Tables[0].Routes = append(three.Tables[0].Routes, fabric.Route{Dest: everybody()[0], Way: 7},
		fabric.Route{Dest: netip.MustParsePrefix("192.0.2.0/24"), Way: 8})
	node := port(1, 20)
	node.Balancer = balancer.Network
	three.Ports = append(three.Ports, node)
	three.Forwarders = []fabric.Forwarder{{Number: 20, Port: node.ID, Addr: node.Addr}}
	return [][]fabric.Router{nil, {one}, {less}, {two}, {three, other}, nil}
}

// TestCrashStep is not a test by itself but the process that TestCrashPoints has
// ended: it makes the host's network what it is to be, for machines that the
// other one plays.
func TestCrashStep(t *testing.T) {
	n, err := strconv.Atoi(os.Getenv(stepEnv))
	if err != nil {
		t.Skip("it is run by TestCrashPoints")
	}
	crash.Enable()
	f, err := linux.New(linux.Options{PublicRange: netip.MustParsePrefix("203.0.113.128/25"), PublicInterface: "eth1",
		Tunnel: linux.Tunnel{Addr: ip("10.250.0.1")}})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	routers := lives()[n]
	apply(t, f, routers...)
	in := bufio.NewReader(os.Stdin)
	for _, r := range routers {
		for _, p := range r.Ports {
			if p.Balancer != "" {
				n := &balancerNode{guest: &guest{t: t}, host: &host{Fabric: f},
					Node: balancer.Node{ID: p.ID, Addrs: p.Addrs(), Config: balancer.Config{Kind: p.Balancer}}}
				n.listen(true, r.Ports[0].Addr)
				continue
			}
			if err := f.OpenPort(t.Context(), p); err != nil {
				t.Fatal(err)
			}
			fmt.Println("open", p.Tap)
			if _, err := in.ReadString('\n'); err != nil {
				t.Fatal(err)
			}
			if err := f.Plug(t.Context(), p.ID); err != nil {
				t.Fatal(err)
			}
		}
	}
	apply(t, f, routers...)
}

// A stepper is a host whose network is made by one process after the other.
type stepper struct {
	*testing.T
	at       string              // see package crash
	machines map[string]*os.File // that play, by their taps
}

// step has a process make the network what it is in the n-th life, and end
// itself at a mark; 0 is never. It returns how many marks it passed.
func (s *stepper) step(n, mark int) (passed int, crashed bool) {
	s.Helper()
	if err := os.WriteFile(s.at, []byte(strconv.Itoa(mark)), 0o600); err != nil {
		s.Fatal(err)
	}
	cmd := exec.Command("/proc/self/exe", "-test.run", "^TestCrashStep$")
	cmd.Env = append(os.Environ(), insideEnv+"=there", stepEnv+"="+strconv.Itoa(n), "EUCAD_CRASH="+s.at)
	var said strings.Builder
	in, err := cmd.StdinPipe()
	if err != nil {
		s.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		s.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		s.Fatal(err)
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if tap, ok := strings.CutPrefix(lines.Text(), "open "); ok {
			s.run(tap)
			fmt.Fprintln(in)
		} else {
			said.WriteString(lines.Text() + "\n")
		}
	}
	err = cmd.Wait()
	b, _ := os.ReadFile(s.at + ".log")
	marks := strings.Split(strings.TrimSpace(string(b)), "\n")
	if len(marks) == mark && err != nil {
		return mark, true
	}
	if err != nil {
		s.Fatalf("life %d, after mark %d: %v\n%s", n, mark, err, said.String())
	}
	return len(marks), false
}

// run starts a machine on its tap, unless it runs.
func (s *stepper) run(tap string) {
	s.Helper()
	if s.machines[tap] != nil {
		return
	}
	here, err := link.Here()
	if err != nil {
		s.Fatal(err)
	}
	defer here.Close()
	s.machines[tap] = openTap(s, here, tap)
}

// off ends the machines that have no port in the n-th life.
func (s *stepper) off(n int) {
	for tap, f := range s.machines {
		has := slices.ContainsFunc(lives()[n], func(r fabric.Router) bool {
			return slices.ContainsFunc(r.Ports, func(p fabric.Port) bool { return p.Tap == tap })
		})
		if !has {
			f.Close()
			delete(s.machines, tap)
		}
	}
}

// changes are what differs from time to time. The kernel tells late whether a link has a carrier.
var changes = regexp.MustCompile(
	`(?m)^(\S+ )\d+: |@if\d+|link-net(nsid|ns) \S+|state \S+ |NO-CARRIER,|[0-9a-f]{2}(:[0-9a-f]{2}){5}|used \S+`,
)

// sees returns what the host looks like, a thing a line.
func (s *stepper) sees() string {
	s.Helper()
	text := run(s, `for ns in - $(ls /run/netns); do
		in=; [ "$ns" = - ] || in="nsenter --net=/run/netns/$ns"
		{
			printf '%s\n' link addr rule 'route show table all' 'neigh show nud permanent' 'neigh show proxy' | $in ip -4 -o -batch -
			printf '%s\n' 'addr show scope global' 'route show table all' 'neigh show nud permanent' 'neigh show proxy' rule |
				$in ip -6 -o -batch - | grep -v 'anycast\|multicast\|local fe80\|::1'
			$in bridge fdb | grep -v '^33:33'; $in nft list ruleset # what is left out are groups of IPv6
			$in sh -c 'cd /proc/sys/net/ipv4 && grep . ip_forward neigh/*/proxy_delay \
				conf/*/rp_filter conf/*/proxy_arp conf/*/accept_local conf/*/send_redirects'
			$in sh -c 'cd /proc/sys/net/ipv6 && grep . conf/*/disable_ipv6 conf/*/forwarding conf/*/proxy_ndp'
		} | sed "s/^/$ns /"
	done`)
	lines := strings.Split(changes.ReplaceAllString(text, "$1"), "\n")
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

// TestCrashPoints has the process that makes the host's network killed right
// before, or right after, each thing that it tells the kernel. The next one makes
// it as if nothing had happened, with nothing left of the first.
//
// With EUCAD_SLOW it goes through all marks, else through some.
func TestCrashPoints(t *testing.T) {
	tier.Require(t, tier.Guests)
	needHost(t)
	seed := uint64(time.Now().UnixNano())
	if n, err := strconv.ParseUint(os.Getenv("EUCAD_SEED"), 10, 64); err == nil {
		seed = n
	}
	t.Logf("EUCAD_SEED=%d", seed)
	random := rand.New(rand.NewPCG(seed, 0))
	run(t, `ip link add eth1 type veth peer name eth9 && ip addr add 203.0.113.1/24 dev eth1
		ip link set eth1 up && ip link set eth9 up
		ip link add under0 type veth peer name under9 && ip addr add 10.250.0.1/24 dev under0
		ip link set under0 up && ip link set under9 up`)
	t.Cleanup(func() { run(t, "ip link del eth1 && ip link del under0") })
	s := &stepper{T: t, at: filepath.Join(t.TempDir(), "crash"), machines: map[string]*os.File{}}
	all := lives()
	t.Cleanup(func() {
		s.off(0)
		s.step(0, 0)
	})

	s.step(0, 0)
	counts, want := make([]int, len(all)), make([]string, len(all))
	for n := 1; n < len(all); n++ {
		s.off(n)
		counts[n], _ = s.step(n, 0)
		want[n] = s.sees()
		t.Logf("life %d passes %d marks", n, counts[n])
	}
	if d := difference(want[len(all)-1], s.sees()); d != "" {
		t.Fatal("it is not at rest: ", d)
	}
	one := func(n, mark int) {
		t.Helper()
		s.off(n)
		if _, crashed := s.step(n, mark); crashed {
			s.step(n, 0)
		}
		if d := difference(want[n], s.sees()); d != "" {
			b, _ := os.ReadFile(s.at + ".log")
			t.Errorf("life %d, killed at mark %d: the host looks otherwise than undisturbed:\n%s\n%s", n, mark, d, b)
		}
	}
	most := slices.Max(counts)
	if tier.Exhaustive() {
		for mark := 1; mark <= most; mark++ {
			for n := 1; n < len(all); n++ {
				one(n, mark)
			}
		}
		return
	}
	for begun := time.Now(); time.Since(begun) < tier.Sampling(partTime); {
		for n := 1; n < len(all); n++ {
			one(n, 1+random.IntN(counts[n]))
		}
	}
}

// difference shows the lines that only one of two texts, in order, has.
func difference(want, now string) string {
	var out []string
	a, b := strings.Split(want, "\n"), strings.Split(now, "\n")
	for len(a) > 0 || len(b) > 0 {
		switch {
		case len(b) == 0 || len(a) > 0 && a[0] < b[0]:
			out, a = append(out, "- "+a[0]), a[1:]
		case len(a) == 0 || b[0] < a[0]:
			out, b = append(out, "+ "+b[0]), b[1:]
		default:
			a, b = a[1:], b[1:]
		}
	}
	return strings.Join(out, "\n")
}
