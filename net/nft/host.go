package nft

import (
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// A Host is all that the filters between the host and its routers depend on.
type Host struct {
	Devices     string       // the devices towards routers, as a pattern: "euv*"
	Transit     netip.Prefix // addresses of those links
	PublicRange netip.Prefix // of guests; zero for none
	Open        bool         // Public is reached from beyond the host, and leaves it untranslated
	Ports       []uint16     // TCP ports of the host's own that guests may reach

	Hosts    []netip.Addr     // of the cloud, of which guests reach nothing
	API      []netip.AddrPort // but for these (TCP)
	Site     []netip.Prefix   // networks that guests reach nothing in,
	Reach    []netip.Prefix   // but for these
	SiteIPv6 []netip.Prefix   // as Site, whatever guests may reach of that
	Flows    uint32           // most connections of one router that the host tracks; 0 sets no bound

	IPv6 netip.Prefix // of guests; zero for none

	Routing RoutingGuard

	Tunnel bool         // VXLAN comes to the host
	Peers  []netip.Addr // from these only
	Mesh   string       // device that it comes by, and that guests get nothing by; "" for any
}

const (
	setPeers = "peers" // hosts that may send VXLAN
	setHosts = "hosts" // of the cloud
	setAPI   = "api"   // what guests reach of them
)

// vxlan matches what a tunnel carries (RFC 7348, section 5: UDP port 4789).
var vxlan = part{"meta l4proto 17 th dport 4789", slices.Concat(
	protocol(unix.IPPROTO_UDP).exprs, is(dport, expr.CmpOpEq, []byte{4789 >> 8, 4789 & 255}, "").exprs)}

// CompileHost returns the host's table. It judges only what comes from or goes
// to routers and, with a tunnel, VXLAN; all else is up to h.Routing.
func CompileHost(h Host) *Ruleset {
	out := &Ruleset{Family: nftables.TableFamilyINet}
	ports := Set{Name: setServices, Key: nftables.TypeInetService}
	for _, p := range h.Ports {
		ports.Elements = append(ports.Elements, Element{Key: pad(string([]byte{byte(p >> 8), byte(p)}), 2)})
	}
	out.Sets = append([]Set{ports, flows}, cloudSets(h)...)

	outside := []Rule{rule(to(h.Devices), drop)}
	inside := []Rule{rule(v4, from(h.Devices), within(ipSrc, h.Transit), jump("guests"))}
	translate := []Rule{rule(v4, notTo(h.Devices), within(ipSrc, h.Transit), masquerade)}
	if h.PublicRange.IsValid() {
		inside = append(inside, rule(v4, from(h.Devices), within(ipSrc, h.PublicRange), jump("guests")))
		if h.Open {
			outside = append([]Rule{rule(v4, to(h.Devices), within(ipDst, h.PublicRange), accept)}, outside...)
		} else {
			translate = append(translate, rule(v4, notTo(h.Devices), within(ipSrc, h.PublicRange), masquerade))
		}
	}
	if h.IPv6.IsValid() {
		inside = append(inside, rule(from(h.Devices), within6(ip6Src, h.IPv6), jump("guests-ipv6")))
		if h.Open {
			outside = append([]Rule{rule(to(h.Devices), within6(ip6Dst, h.IPv6), accept)}, outside...)
		} else {
			translate = append(translate, rule(notTo(h.Devices), within6(ip6Src, h.IPv6), masquerade))
		}
	}
	forward := slices.Concat(addRoutingGuard(out, h), guestsOut(h), []Rule{rule(established, accept)})
	forward = append(append(forward, inside...), rule(from(h.Devices), drop))

	filter := func(name string, num *nftables.ChainHook, rules []Rule) Chain {
		return Chain{Name: name, Hook: &Hook{nftables.ChainTypeFilter, num, 0, false}, Rules: rules}
	}
	redirect := is(payload("icmp type", expr.PayloadBaseTransportHeader, 0, 1), expr.CmpOpEq, []byte{5}, "redirect")
	out.Chains = append(out.Chains, []Chain{
		filter("input", nftables.ChainHookInput, append(tunnelIn(h),
			rule(from(h.Devices), established, accept),
			rule(v4, from(h.Devices), protocol(unix.IPPROTO_TCP), in(setServices, dport), accept),
			rule(from(h.Devices), drop),
		)),
		filter("forward", nftables.ChainHookForward, append(forward, outside...)),
		// Traffic between routers comes and goes by way of the host on purpose.
		filter("output", nftables.ChainHookOutput,
			[]Rule{rule(v4, to(h.Devices), protocol(unix.IPPROTO_ICMP), redirect, drop)}),
		{Name: "guests", Rules: guests(h)},
		{Name: "srcnat", Hook: &Hook{nftables.ChainTypeNAT, nftables.ChainHookPostrouting, 100, false}, Rules: translate},
	}...)
	if h.IPv6.IsValid() {
		out.Chains = append(out.Chains, Chain{Name: "guests-ipv6", Rules: guestsIPv6(h)})
	}
	if h.Tunnel {
		peers := Set{Name: setPeers, Key: nftables.TypeIPAddr}
		for _, a := range h.Peers {
			peers.Elements = append(peers.Elements, Element{Key: string(a.AsSlice())})
		}
		out.Sets = append(out.Sets, peers)
	}
	out.Chains = append(out.Chains, untracked(h)...)
	out.sort()
	return out
}

// tunnelIn accepts VXLAN from peers alone: whoever can send it is inside a VPC.
func tunnelIn(h Host) []Rule {
	if !h.Tunnel {
		return nil
	}
	allow := rule(v4, vxlan, notFrom(h.Devices), in(setPeers, ipSrc), accept)
	if h.Mesh != "" {
		allow = rule(v4, vxlan, from(h.Mesh), in(setPeers, ipSrc), accept)
	}
	return []Rule{allow, rule(vxlan, drop)}
}

// guestsOut keeps guests from sending in this host's name what is for hosts
// only: what has no public address leaves with the host's own.
func guestsOut(h Host) []Rule {
	if !h.Tunnel {
		return nil
	}
	out := []Rule{rule(v4, from(h.Devices), vxlan, within(ipSrc, h.Transit), drop)}
	if h.PublicRange.IsValid() && !h.Open {
		out = append(out, rule(v4, from(h.Devices), vxlan, within(ipSrc, h.PublicRange), drop))
	}
	if h.Mesh != "" {
		out = append(out, rule(from(h.Devices), to(h.Mesh), drop))
	}
	return out
}

// cloudSets has the cloud's hosts, and where guests find its API.
func cloudSets(h Host) []Set {
	hosts, api := Set{Name: setHosts, Key: nftables.TypeIPAddr}, Set{Name: setAPI, Key: typeService}
	for _, a := range h.Hosts {
		hosts.Elements = append(hosts.Elements, Element{Key: string(a.AsSlice())})
	}
	for _, a := range h.API {
		api.Elements = append(api.Elements,
			Element{Key: serviceKey(a.Addr(), unix.IPPROTO_TCP, a.Port())})
	}
	return []Set{hosts, api}
}

// guests judges new connections from routers, whatever they lead to. What has no
// public address leaves in this host's name, which others may trust.
func guests(h Host) []Rule {
	out := append(share(iifname, h.Flows),
		rule(v4, within(ipDst, h.Transit), drop),
		rule(v4, in(setAPI, ipDst, l4proto, dport), accept),
		rule(v4, in(setHosts, ipDst), drop))
	if site := only(ip4, h.Site); len(site) > 0 {
		out = append(out, rule(to(h.Devices), accept)) // public addresses of instances, here and elsewhere
		if h.PublicRange.IsValid() {
			out = append(out, rule(v4, within(ipDst, h.PublicRange), accept))
		}
		for _, p := range only(ip4, h.Reach) {
			out = append(out, rule(v4, within(ipDst, p), accept))
		}
		for _, p := range site {
			out = append(out, rule(v4, within(ipDst, p), drop))
		}
	}
	return append(out, rule(accept))
}

// guestsIPv6 is guests for IPv6. Which addresses the cloud's hosts have there nobody
// knows: guests reach nothing of the site but what Reach names.
func guestsIPv6(h Host) []Rule {
	out := append(share(iifname, h.Flows), rule(to(h.Devices), accept))
	for _, p := range only(ip6, h.Reach) {
		out = append(out, rule(within(ip6Dst, p), accept))
	}
	for _, p := range only(ip6, h.SiteIPv6) {
		out = append(out, rule(within(ip6Dst, p), drop))
	}
	return append(out, rule(accept))
}

// only returns the prefixes of the version.
func only(v version, all []netip.Prefix) (out []netip.Prefix) {
	for _, p := range all {
		if v.has(p.Addr()) {
			out = append(out, p)
		}
	}
	return out
}

// within6 is within in a table that sees IPv4 too.
func within6(f field, p netip.Prefix) part {
	match := within(f, p)
	return part{match.text, append(slices.Clone(is(nfproto, expr.CmpOpEq, []byte{unix.NFPROTO_IPV6}, "").exprs),
		match.exprs...)}
}

// untracked spares the host's connection tracking what it has no use for.
//
// Each flow inside a tunnel has a port of its own outside, and would be a
// connection more; and a tunnel's packets never need translation. Nor do those of
// guests with a public address of their own, which their router tracks already.
// The host tracks them only where guests may not begin connections and may answer:
// with itself, the cloud's hosts, and the networks of Site.
func untracked(h Host) []Chain {
	var before, after []Rule
	if h.Tunnel {
		before, after = []Rule{rule(notFrom(h.Devices), vxlan, notrack)}, []Rule{rule(vxlan, notrack)}
	}
	if h.PublicRange.IsValid() && h.Open {
		before = append(before, rule(v4, from(h.Devices), within(ipSrc, h.PublicRange), jump("untracked-from")),
			rule(v4, notFrom(h.Devices), within(ipDst, h.PublicRange), jump("untracked-to")))
	}
	chain := func(name string, num *nftables.ChainHook, rules []Rule) Chain {
		return Chain{Name: name, Hook: &Hook{nftables.ChainTypeFilter, num, -300, false}, Rules: rules}
	}
	spare := func(name string, peer field, first ...Rule) Chain {
		rules := append(first, rule(v4, in(setHosts, peer), accept))
		for _, p := range only(ip4, h.Site) {
			rules = append(rules, rule(v4, within(peer, p), accept))
		}
		return Chain{Name: name, Rules: append(rules, rule(notrack))}
	}
	return []Chain{
		chain("untracked-in", nftables.ChainHookPrerouting, before),
		chain("untracked-out", nftables.ChainHookOutput, after),
		spare("untracked-from", ipDst, rule(v4, within(ipDst, h.Transit), accept), rule(toHost, accept)),
		spare("untracked-to", ipSrc),
	}
}
