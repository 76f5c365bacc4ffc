package nft

import (
	"net/netip"
	"time"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"
)

// A Site is all that the filter of a site network's gateway depends on.
type Site struct {
	Device  string // towards the site
	Address netip.Addr
	Ranges  []netip.Prefix
	VPCs    map[string][]netip.Prefix // the granted blocks, by the device towards the VPC's router

	// These are neither sources nor destinations, even within Ranges or granted blocks.
	Hosts  []netip.Addr
	Public []netip.Prefix
}

// CompileSite returns the table of a site network's gateway. It passes packets only between the site's ranges and the
// granted blocks; security groups and network ACLs apply at the guests' ports. It tracks no connections, so they
// survive a move of the gateway.
func CompileSite(s Site) *Ruleset {
	const unreachable, echoRequest, timeExceeded = 3, 8, 11 // RFC 792
	icmp := protocol(unix.IPPROTO_ICMP)
	ofType := func(t uint16) part { return between(icmpKind, t<<8, t<<8|255) }
	out := &Ruleset{Family: nftables.TableFamilyIPv4}

	hosts := Set{Name: setHosts, Key: nftables.TypeIPAddr}
	for _, a := range s.Hosts {
		if a.Is4() {
			hosts.Elements = append(hosts.Elements, Element{Key: string(a.AsSlice())})
		}
	}
	vpcs := Set{Name: "vpcs", Key: nftables.TypeIFName, Data: &verdictType}
	for device, cidrs := range s.VPCs {
		c := Chain{Name: "from-" + device}
		for _, p := range cidrs {
			c.Rules = append(c.Rules, rule(within(ipSrc, p), jump("outbound")))
		}
		out.Chains = append(out.Chains, c)
		vpcs.Elements = append(vpcs.Elements, Element{Key: pad(device, unix.IFNAMSIZ), Data: c.Name})
	}

	var inbound, outbound []Rule
	for _, p := range s.Ranges {
		inbound, outbound = append(inbound, rule(within(ipSrc, p), accept)), append(outbound, rule(within(ipDst, p), accept))
	}
	// Path MTU discovery needs the errors of routers outside the ranges. The guest's router drops unrelated ones.
	inbound = append(inbound, rule(icmp, ofType(unreachable), accept), rule(icmp, ofType(timeExceeded), accept))

	arriving := []Rule{
		rule(from(s.Device), within(ipDst, netip.PrefixFrom(s.Address, 32)), icmp, ofType(echoRequest), accept),
		rule(in(setHosts, ipSrc), drop), rule(in(setHosts, ipDst), drop),
	}
	for _, p := range only(ip4, s.Public) {
		arriving = append(arriving, rule(within(ipSrc, p), drop), rule(within(ipDst, p), drop))
	}
	arriving = append(arriving, rule(from(s.Device), jump("inbound")), rule(follow(vpcs.Name, iifname)))

	out.Sets = []Set{hosts, vpcs}
	out.Chains = append(out.Chains, Chain{Name: "inbound", Rules: inbound}, Chain{Name: "outbound", Rules: outbound},
		Chain{Name: "arriving", Hook: &Hook{nftables.ChainTypeFilter, nftables.ChainHookPrerouting, 0, true},
			Rules: arriving},
		Chain{Name: "forward", Hook: &Hook{nftables.ChainTypeFilter, nftables.ChainHookForward, 0, true}, Rules: []Rule{
			rule(notFrom(s.Device), to(s.Device), accept), rule(from(s.Device), notTo(s.Device), accept),
		}})
	out.sort()
	return out
}

// OpenAll is Open for a device whose own address may move to another host. It also holds back ARP requests, from which
// neighbours learn the address too.
func (g Gate) OpenAll(device string, d time.Duration) error {
	g.arp.putGate(nftables.ChainHookRef(arpOut), Gated{Device: device}, d, ip4.all, arpIP)
	return g.arp.flush()
}

// withSites returns the rules if the router is connected to the gateway of a site network.
func (r *Router) withSites(rules ...Rule) []Rule {
	if r.Sites == "" {
		return nil
	}
	return rules
}

// relaySites connects the guests of other hosts to site networks. Their own routers judge that traffic, and after a
// takeover this one has not seen its beginning.
func (r *Router) relaySites() []Rule {
	return r.withSites(r.tunnelled(
		rule(from(r.Sites), to(r.Tunnel), accept), rule(from(r.Tunnel), to(r.Sites), accept))...)
}
