package linux_test

import (
	"fmt"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"eucad/net/balancer"
	"eucad/roles/plan"
	"eucad/scripts/tier"
)

// BenchmarkNetworkBalancer measures one TCP stream between guests of two hosts that have a CPU each. It passes a node
// with nftables or with HAProxy in TCP mode. Both baselines are in a VPC without load balancers: "routed" takes the
// same path through a namespace that only forwards, and "direct" has two forwarding steps fewer. No hypervisor or
// physical link limits any of them.
//
// With the node on the client's host, the sender's CPU is the limit, because it also translates each packet.
func BenchmarkNetworkBalancer(b *testing.B) {
	if _, err := exec.LookPath("haproxy"); err != nil || runtime.NumCPU() < 2 {
		b.Skip("needs haproxy, and a CPU for each of two hosts")
	}
	for cpu, name := range []string{"node=client-host", "node=target-host"} {
		b.Run(name, func(b *testing.B) {
			hosts := cable(b, 1)
			s := planSite(b, hosts, plan.Edge)
			var g, plain, routed [2]*guest
			for i, h := range hosts {
				h.ownCPU(i)
				p := s.add(i+1, fmt.Sprint("10.1.0.", 10+i), false, "", "sg-open")
				g[i] = fastGuest(b, h, p).static(netip.PrefixFrom(p.Addr, 24))
				p = s.add(i+1, fmt.Sprint("10.2.0.", 10+i), false, "", "sg-open")
				plain[i] = fastGuest(b, h, p).static(netip.PrefixFrom(p.Addr, 24))
				p = s.add(i+1, fmt.Sprintf("10.2.%d.10", i+1), false, "", "sg-open")
				routed[i] = fastGuest(b, h, p).static(netip.PrefixFrom(p.Addr, 24))
				if i == cpu {
					s.addForwarder(i + 1)
				}
				h.open()
			}
			target := netip.AddrPortFrom(g[1].port.Addr, targetPort)
			nlb := s.node(cpu+1, "10.1.0.20", false, balancer.Network, "sg-balancer")
			nlb.listen(true, target.Addr())
			s.node(cpu+1, "10.1.0.21", false, balancer.Classic, "sg-balancer").haproxy(target, cpu)
			via := func(name, addr string, ends [2]*guest) lane {
				ends[0].useCubic()
				return lane{name: name, pinned: true,
					streams: []*stream{newStreamVia(b, ends[0].ns, ends[1].ns, addr, fmt.Sprint(":", targetPort), 1)}}
			}
			lanes := []lane{via("nlb", "10.1.0.20:80", g), via("haproxy", "10.1.0.21:80", g)}
			for _, baseline := range []lane{via("routed", fmt.Sprint("10.2.2.10:", targetPort), routed),
				via("direct", fmt.Sprint("10.2.0.11:", targetPort), plain)} {
				b.Run(baseline.name, func(b *testing.B) { race(b, baseline, lanes[0], lanes[1]) })
			}
		})
	}
}

// addForwarder routes all packets between the private subnets of VPC 2 through a namespace on a host.
func (s *balancedSite) addForwarder(host int) {
	p, v := s.add(host, "10.2.0.20", false, "", "sg-open"), s.vpcs["vpc-2"]
	n := v.Ifaces[p.ID]
	n.Port.AnySource = true
	v.Ifaces[p.ID] = n
	for _, subnet := range v.Subnets[1:] {
		v.Tables["rtb-private"] = append(v.Tables["rtb-private"], plan.Route{Dest: subnet.Prefix, Target: p.ID})
	}
	g := fastGuest(s.t, s.hosts[host-1], p).static(netip.PrefixFrom(p.Addr, 24))
	g.sh("sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.eth0.send_redirects=0")
	s.t.Cleanup(func() {
		if strings.Fields(g.sh("nstat -asz IpForwDatagrams"))[2] == "0" {
			s.t.Error("the routed stream did not pass the forwarder")
		}
	})
}

// haproxy proxies port 80 of the node to the target on one CPU, with splicing.
func (n *balancerNode) haproxy(target netip.AddrPort, cpu int) {
	n.t.Helper()
	n.useCubic()
	path := filepath.Join(n.t.TempDir(), "haproxy.cfg")
	config := fmt.Sprintf(`global
	nbthread 1
	maxconn 100
listen tcp
	mode tcp
	bind :80
	option splice-auto
	timeout connect 5s
	timeout client 1m
	timeout server 1m
	server target %s
`, target)
	if err := os.WriteFile(path, []byte(config), 0o600); err != nil {
		n.t.Fatal(err)
	}
	cmd := exec.CommandContext(n.t.Context(), "taskset", "-c", fmt.Sprint(cpu), "haproxy", "-db", "-f", path)
	cmd.Stderr = os.Stderr
	if err := n.ns.Do(cmd.Start); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() { cmd.Wait() })
	tier.WaitUntil(n.t, "HAProxy listens", func() bool { return strings.Contains(n.sh("ss -Hltn"), ":80") })
}

// useCubic selects Linux's default congestion control. BBR paces each stream by its own estimate, which hides the cost
// of the path.
func (g *guest) useCubic() {
	g.sh("ip -4 route show type unicast | while read -r route; do ip route change $route congctl cubic; done")
}
