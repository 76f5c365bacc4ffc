package nft

import (
	"encoding/binary"
	"hash/fnv"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/google/nftables"
	"golang.org/x/sys/unix"
)

// A Router is all that a table's filters depend on.
type Router struct {
	Uplink   string       // device towards the host
	Address  netip.Addr   // source of packets that leave without a public address
	Transit  netip.Prefix // the links between host and routers, which are not for guests
	Hidden   bool         // beyond the host, public addresses are seen as the host's own
	Services []Service    // of ours, in the router
	Flows    uint32       // most connections of one port; 0 sets no bound
	Ports    []Port
	Groups   []Group

	// Host lists the host's own addresses. Guests reach only HostServices there. The host's
	// table enforces that too, but "nft flush ruleset" on the host removes that table.
	Host         []netip.Addr
	HostServices []Service

	Tunnel  string                    // device towards other hosts; "" for none
	Relay   bool                      // other hosts reach each other through the router
	Gateway bool                      // other hosts' guests reach the uplink through it, and the uplink them
	Public  map[netip.Addr]netip.Addr // of guests of other hosts: private address by public address
	Behind  netip.Addr                // source that a Gateway gives what could not be answered otherwise

	Peers string // devices towards other VPCs of this host, as a pattern; "" for none
	Sites string // likewise, towards the gateways of site networks

	// Traffic with addresses that are not Private counts as public, and with Far ones as between zones.
	Private, Far []netip.Prefix

	IPv6   bool                  // it has a table for IPv6 as well; see CompileIPv6
	Strict bool                  // nobody leaves without a public IPv4 address
	Tables []RouteTable          // of ports that name one
	Doors  map[uint32]Service    // of ours, that only packets with the mark reach
	Nats   map[uint32]netip.Addr // source of what leaves, by mark; see Way
	ACLs   []ACL                 // of ports that name one

	Endpoints []Endpoint
	APIRelay  netip.Addr // a service that ports reach at full speed, if their groups allow it
	NAT64     []Translator
	LinkLocal bool // some ports have link-local IPv4 addresses, which must reach nothing but Services

	Forwarders []Forwarder

	// Ports that are a Node reach the CIDRs without a mark, and what the first matching one of NodeRoutes allows.
	CIDRs      []netip.Prefix
	NodeRoutes []Route
	NodeFlows  uint32 // in place of Flows
}

// A Service is an address and port that guests may reach in the router.
type Service struct {
	Addr  netip.Addr
	Proto byte // unix.IPPROTO_TCP, unix.IPPROTO_UDP
	Port  uint16
}

// A Port is a device with a guest behind it.
type Port struct {
	Device    string
	MAC       net.HardwareAddr
	Addrs     []netip.Addr              // that it may send from
	Prefixes  []netip.Prefix            // of IPv6, all /80, that it may send from as well
	AnySource bool                      // it may send from others too
	Public    map[netip.Addr]netip.Addr // private address by public address
	Groups    []string
	Rate      uint64         // bytes a second that it sends at most, and receives; 0 sets no bound
	Table     string         // id of the RouteTable that its packets go by; "": they go as the kernel routes them
	ACL       string         // id of the ACL that it is under; "" for none
	Subnets   []netip.Prefix // whose packets no ACL judges: IPv4, and IPv6 if there is one
	Counted   bool           // Filters.Flows tells what it sends and is sent
	Node      bool           // of a load balancer
	Internal  bool           // of IPv6 addresses, only Private ones connect to it
}

// A Group is a security group.
type Group struct {
	ID       string
	Members  []netip.Addr   // of all members, wherever they are
	Prefixes []netip.Prefix // of all members
	Ingress  []Rules
	Egress   []Rules
}

// Rules allow traffic of one kind with some peers.
type Rules struct {
	Protocol int // IP protocol number; -1 for all
	From, To int // ports, inclusive; for ICMP type and code; -1 for any
	Prefixes []netip.Prefix
	Groups   []string // members of these groups are peers too
}

const (
	setOwners   = "owners"   // who may send as whom: device, MAC, address
	setAny      = "anyone"   // who may send as anybody: device, MAC
	setPublic   = "public"   // private address by public address
	setPrivate  = "private"  // public address by private address
	setServices = "services" // what guests may reach in the router
	setDoors    = "doors"    // the same, of those that a route table leads to: by mark
	setPorted   = "ported"   // protocols that have ports where TCP has them
	setOut      = "out"      // chain of the groups of the device that a packet came from
	setIn       = "in"       // chain of the groups of the device that a packet goes to
)

var (
	typeDevice  = nftables.MustConcatSetType(nftables.TypeIFName, nftables.TypeEtherAddr)
	typeService = nftables.MustConcatSetType(nftables.TypeIPAddr, nftables.TypeInetProto, nftables.TypeInetService)
	typeDoor    = nftables.MustConcatSetType(nftables.TypeMark, nftables.TypeIPAddr, nftables.TypeInetProto,
		nftables.TypeInetService)
	typeAll = nftables.MustConcatSetType(nftables.TypeIPAddr, nftables.TypeInetProto)
)

// Compile returns the table of r. It is a pure function.
func Compile(r Router) *Ruleset { return new(compiler).compile(r) }

// A compiler remembers what it made of groups: compiling again costs what changed.
type compiler struct {
	groups map[string]*compiled
}

func (c *compiler) compile(r Router) *Ruleset {
	out := &Ruleset{Family: nftables.TableFamilyINet}
	out.Sets = append(out.Sets, owners(r, ip4), anyone(r), services(setServices, r.Services, ip4), ported, flows, nats(r))
	out.Sets = append(out.Sets, addressMaps(r)...)
	if len(r.Doors) > 0 {
		s := Set{Name: setDoors, Key: typeDoor}
		for mark, o := range r.Doors {
			s.Elements = append(s.Elements, Element{Key: string(binary.NativeEndian.AppendUint32(nil, mark)) +
				serviceKey(o.Addr, o.Proto, o.Port)})
		}
		out.Sets = append(out.Sets, s)
	}
	out.Sets = append(out.Sets, paced)
	out.Chains = append(out.Chains, baseChains(r)...)
	addHostGuard(out, r, ip4)
	combine(out, r)
	addTables(out, r, ip4)
	addACLs(out, r, ip4)
	addCounters(out, r, ip4)
	addEndpoints(out, r, ip4)
	addNAT64(out, r)
	addNodes(out, r, ip4)
	addForwarders(out, r, ip4)
	if r.LinkLocal {
		out.Chains = append(out.Chains, Chain{Name: "link-local",
			Hook:  &Hook{nftables.ChainTypeFilter, nftables.ChainHookForward, -30, false},
			Rules: []Rule{rule(v4, within(ipSrc, linkLocal), drop), rule(v4, within(ipDst, linkLocal), drop)}})
	}
	for i, c := range out.Chains {
		if r.IPv6 && c.Hook != nil && c.Hook.Type == nftables.ChainTypeFilter { // its own table judges it
			out.Chains[i].Rules = append([]Rule{rule(v6, accept)}, c.Rules...)
		}
	}
	addRates(out, r)
	c.addGroups(out, r.Groups)
	admitForwarded(out, r, ip4)
	out.sort()
	return out
}

// linkLocal never leaves a link (RFC 3927, section 7): beyond the host there may
// be a metadata service that tells the host's own secrets.
var linkLocal = netip.MustParsePrefix("169.254.0.0/16")

func baseChains(r Router) []Chain {
	public, nat := snat(setPrivate, ipSrc), snat(setNats, metaMark)
	if r.Hidden {
		public, nat = humble(public), humble(nat)
	}
	return []Chain{
		{Name: "raw", Hook: &Hook{nftables.ChainTypeFilter, nftables.ChainHookPrerouting, -300, true}, Rules: slices.Concat(
			[]Rule{rule(from("lo"), accept), rule(from(r.Uplink), accept)},
			r.tunnelled(rule(from(r.Tunnel), accept)),
			r.joined(rule(from(r.Peers), accept)),
			r.withSites(rule(v4, from(r.Sites), accept)),
			r.translators(from),
			[]Rule{
				rule(v4, in(setOwners, iifname, etherSrc, ipSrc), accept),
				rule(v4, in(setAny, iifname, etherSrc), accept),
			},
		)},
		{Name: "input", Hook: &Hook{nftables.ChainTypeFilter, nftables.ChainHookInput, 0, true}, Rules: slices.Concat(
			[]Rule{
				rule(from("lo"), accept),
				rule(from(r.Uplink), drop),
			},
			r.joined(r.toEndpoint(ip4, from(r.Peers), accept)...),
			[]Rule{rule(v4, notIn(setOwners, iifname, etherSrc, ipSrc), drop)},
			r.toEndpoint(ip4, established, accept),
			r.toAPIRelay(established, accept),
			[]Rule{rule(tooFast, drop)},
			share(iifname, r.Flows),
			[]Rule{rule(v4, in(setServices, ipDst, l4proto, dport), accept)},
			r.doors(),
			r.toAPIRelay(follow(setOut, iifname)),
			r.toEndpoint(ip4, follow(setOut, iifname)),
		)},
		{Name: "egress", Hook: &Hook{nftables.ChainTypeFilter, nftables.ChainHookForward, -10, true}, Rules: slices.Concat(
			relay(r),
			r.relaySites(),
			[]Rule{
				rule(established, accept),
				rule(invalid, drop),
				rule(from(r.Uplink), accept),
			},
			r.tunnelled(rule(from(r.Tunnel), accept)),
			r.joined(rule(from(r.Peers), accept)),
			r.withSites(rule(v4, from(r.Sites), accept)),
			r.translators(from),
			r.shares(iifname),
			[]Rule{rule(follow(setOut, iifname))},
		)},
		{Name: "ingress", Hook: &Hook{nftables.ChainTypeFilter, nftables.ChainHookForward, 0, true}, Rules: slices.Concat(
			relay(r),
			r.relaySites(),
			[]Rule{
				rule(established, accept),
				rule(v4, to(r.Uplink), within(ipDst, r.Transit), drop),
				rule(v4, to(r.Uplink), within(ipDst, linkLocal), drop),
				guardHost(r, ip4),
			},
			r.joined(
				// What comes from another VPC is for guests of this one: it leads no further.
				rule(from(r.Peers), to(r.Uplink), drop),
				rule(from(r.Peers), to(r.Peers), drop),
				rule(to(r.Peers), accept),
			),
			r.withSites(rule(from(r.Sites), to(r.Uplink), drop), rule(to(r.Sites), accept)),
			fromTunnel(r),
			[]Rule{},
			r.out(),
			[]Rule{rule(from(r.Uplink), notTranslated, drop)},
			r.tunnelled(rule(to(r.Tunnel), accept)),
			r.shares(oifname),
			[]Rule{rule(follow(setIn, oifname))},
		)},
		{Name: "dstnat", Hook: &Hook{nftables.ChainTypeNAT, nftables.ChainHookPrerouting, -100, false}, Rules: []Rule{
			rule(v4, from(r.Uplink), dnat(setPublic)),
			rule(hasEntry(setNats, metaMark), accept), // by a NAT gateway it leaves, and comes in again
			// Guests reach each other's public addresses by way of the host, so that
			// they see public sources. Who has none can't: answers to the router's
			// own address would not come back through it.
			rule(v4, hasEntry(setPrivate, ipSrc), accept),
			rule(v4, dnat(setPublic)),
		}},
		{Name: "srcnat", Hook: &Hook{nftables.ChainTypeNAT, nftables.ChainHookPostrouting, 100, false}, Rules: slices.Concat(
			[]Rule{
				rule(v4, to(r.Uplink), nat),
				rule(v4, to(r.Uplink), public),
				rule(v4, to(r.Uplink), humble(snatTo(r.Address))),
			},
			behind(r),
		)},
	}
}

// doors lets guests reach services that their route table leads to, and their groups allow.
func (r *Router) doors() []Rule {
	if len(r.Doors) == 0 {
		return nil
	}
	return []Rule{rule(v4, in(setDoors, metaMark, ipDst, l4proto, dport), follow(setOut, iifname))}
}

// out says who may leave: all that are not answered, or with Strict those that have a
// public address, or go by a NAT gateway.
func (r *Router) out() []Rule {
	if !r.Strict {
		return []Rule{rule(v4, to(r.Uplink), notFrom(r.Uplink), accept)}
	}
	return []Rule{
		rule(v4, to(r.Uplink), notFrom(r.Uplink), hasEntry(setPrivate, ipSrc), accept),
		rule(v4, to(r.Uplink), notFrom(r.Uplink), hasEntry(setNats, metaMark), accept),
		rule(v4, to(r.Uplink), notFrom(r.Uplink), drop),
	}
}

// tunnelled returns the rules when there is a tunnel.
func (r *Router) tunnelled(rules ...Rule) []Rule {
	if r.Tunnel == "" {
		return nil
	}
	return rules
}

// relay lets other hosts reach each other, and those that other VPCs of this host
// lead to. They have judged it, or will; we may see one direction only, while a guest
// moves, and so don't ask for state.
func relay(r Router) (out []Rule) {
	if r.Tunnel != "" && r.Relay {
		out = append(out, rule(from(r.Tunnel), to(r.Tunnel), accept))
	}
	if r.Tunnel != "" && r.Peers != "" {
		out = append(out, rule(from(r.Peers), to(r.Tunnel), accept))
	}
	return out
}

// joined returns the rules when there are other VPCs.
func (r *Router) joined(rules ...Rule) []Rule {
	if r.Peers == "" {
		return nil
	}
	return rules
}

// fromTunnel drops what must not go into the tunnel, or from it to anywhere
// but to guests.
func fromTunnel(r Router) []Rule {
	if r.Tunnel == "" {
		return nil
	}
	out := []Rule{
		rule(v4, to(r.Tunnel), within(ipDst, r.Transit), drop),
		rule(v4, to(r.Tunnel), within(ipDst, linkLocal), drop),
		rule(v4, from(r.Tunnel), to(r.Uplink), hasEntry(setNats, metaMark), accept),
	}
	if r.Gateway {
		out = append(out, rule(from(r.Tunnel), to(r.Tunnel), notTranslated, drop))
	} else {
		out = append(out, rule(from(r.Tunnel), to(r.Tunnel), drop), rule(from(r.Tunnel), to(r.Uplink), drop))
	}
	return out
}

// behind sees that answers come back through a gateway which translated the
// destination: not directly to a guest that sent it to a public address, and
// not to a link of the gateway's host, whose address may be that of a link of
// the answering guest's host too.
func behind(r Router) []Rule {
	if r.Tunnel == "" || !r.Gateway {
		return nil
	}
	return []Rule{
		rule(v4, to(r.Tunnel), from(r.Tunnel), translated, snatTo(r.Behind)),
		rule(v4, to(r.Tunnel), within(ipSrc, r.Transit), translated, snatTo(r.Behind)),
	}
}

// CompileARP returns the table that keeps guests from filling the router's
// neighbour table, which all namespaces of the kernel share.
func CompileARP(r Router) *Ruleset {
	s := owners(r, ip4)
	for _, p := range r.Ports { // a probe (RFC 5227) has no sender yet
		s.Elements = append(s.Elements, Element{Key: ownerKey(p, netip.IPv4Unspecified())})
	}
	out := &Ruleset{Family: nftables.TableFamilyARP, Sets: []Set{s, anyone(r)}, Chains: []Chain{
		{Name: "input", Hook: &Hook{nftables.ChainTypeFilter, nftables.ChainHookPrerouting, 0, true}, Rules: []Rule{
			rule(from(r.Uplink), accept),
			rule(in(setOwners, iifname, arpEther, arpIP), accept),
			rule(in(setAny, iifname, arpEther), atMost(20), accept),
		}},
	}}
	out.sort()
	return out
}

func owners(r Router, v version) Set {
	s := Set{Name: setOwners, Key: v.owner}
	for _, p := range r.Ports {
		for _, a := range p.Addrs {
			if v.has(a) {
				s.Elements = append(s.Elements, Element{Key: ownerKey(p, a)})
			}
		}
	}
	return s
}

func ownerKey(p Port, a netip.Addr) string {
	return pad(p.Device, unix.IFNAMSIZ) + pad(string(p.MAC), 8) + string(a.AsSlice())
}

func anyone(r Router) Set {
	return devices(setAny, r, func(p *Port) bool { return p.AnySource })
}

// devices has those ports, by device and MAC.
func devices(name string, r Router, which func(*Port) bool) Set {
	s := Set{Name: name, Key: typeDevice}
	for i := range r.Ports {
		if p := &r.Ports[i]; which(p) {
			s.Elements = append(s.Elements, Element{Key: pad(p.Device, unix.IFNAMSIZ) + pad(string(p.MAC), 8)})
		}
	}
	return s
}

func services(name string, all []Service, v version) Set {
	s := Set{Name: name, Key: v.service}
	for _, o := range all {
		if v.has(o.Addr) {
			s.Elements = append(s.Elements, Element{Key: serviceKey(o.Addr, o.Proto, o.Port)})
		}
	}
	return s
}

func serviceKey(addr netip.Addr, proto byte, port uint16) string {
	k := append(addr.AsSlice(), proto, 0, 0, 0)
	return string(append(binary.BigEndian.AppendUint16(k, port), 0, 0))
}

var ported = Set{Name: setPorted, Key: nftables.TypeInetProto, Elements: []Element{
	{Key: string([]byte{unix.IPPROTO_TCP})}, {Key: string([]byte{unix.IPPROTO_UDP})},
	{Key: string([]byte{unix.IPPROTO_DCCP})},
	{Key: string([]byte{unix.IPPROTO_SCTP})}, {Key: string([]byte{unix.IPPROTO_UDPLITE})},
}}

func hasPorts(proto int) bool {
	return slices.ContainsFunc(ported.Elements, func(e Element) bool { return int(e.Key[0]) == proto })
}

func addressMaps(r Router) []Set {
	addr := nftables.TypeIPAddr
	public, private := Set{Name: setPublic, Key: addr, Data: &addr}, Set{Name: setPrivate, Key: addr, Data: &addr}
	add := func(all map[netip.Addr]netip.Addr) {
		for pub, priv := range all {
			if !pub.Is4() { // it is not translated
				continue
			}
			a, b := string(pub.AsSlice()), string(priv.AsSlice())
			public.Elements = append(public.Elements, Element{Key: a, Data: b})
			private.Elements = append(private.Elements, Element{Key: b, Data: a})
		}
	}
	for _, p := range r.Ports {
		add(p.Public)
	}
	add(r.Public)
	return []Set{public, private}
}

// combine gives each combination of groups that a port has a pair of chains: a port
// then costs two elements, and needs no rule of its own.
func combine(out *Ruleset, r Router) {
	known := map[string]bool{}
	for _, g := range r.Groups {
		known[g.ID] = true
	}
	byOut := Set{Name: setOut, Key: nftables.TypeIFName, Data: &verdictType}
	byIn := Set{Name: setIn, Key: nftables.TypeIFName, Data: &verdictType}
	numbers := numbersOf(r.Ports)
	done := map[uint32]bool{}
	for _, p := range r.Ports {
		names := combination(p)
		n := numbers[strings.Join(names, " ")]
		eg, ing := Chain{Name: "egress-" + numberText(n)}, Chain{Name: "ingress-" + numberText(n)}
		key := pad(p.Device, unix.IFNAMSIZ)
		byOut.Elements = append(byOut.Elements, Element{Key: key, Data: eg.Name})
		byIn.Elements = append(byIn.Elements, Element{Key: key, Data: ing.Name})
		if done[n] {
			continue
		}
		done[n] = true
		for _, g := range names {
			if !known[g] {
				continue // allows nothing
			}
			eg.Rules = append(eg.Rules, rule(jump(g+".egress")))
			ing.Rules = append(ing.Rules, rule(jump(g+".ingress")))
		}
		out.Chains = append(out.Chains, eg, ing)
	}
	out.Sets = append(out.Sets, byOut, byIn)
}

func combination(p Port) []string {
	return slices.Compact(slices.Sorted(slices.Values(p.Groups)))
}

// numbersOf numbers the combinations of groups: by hash, so that a number stays when
// others come and go.
func numbersOf(ports []Port) map[string]uint32 {
	all := map[string]uint32{}
	for _, p := range ports {
		all[strings.Join(combination(p), " ")] = 0
	}
	names := make([]string, 0, len(all))
	for n := range all {
		names = append(names, n)
	}
	slices.Sort(names)
	taken := map[uint32]bool{}
	for _, n := range names {
		h := fnv.New32a()
		h.Write([]byte(n))
		m := h.Sum32()
		for taken[m] {
			m++
		}
		taken[m] = true
		all[n] = m
	}
	return all
}

func numberText(m uint32) string {
	const digits = "0123456789abcdef"
	b := make([]byte, 8)
	for i := range b {
		b[i] = digits[m>>(28-4*i)&15]
	}
	return string(b)
}

// pad fills s with zeros to n bytes.
func pad(s string, n int) string {
	if len(s) >= n {
		return s[:n]
	}
	return s + strings.Repeat("\x00", n-len(s))
}
