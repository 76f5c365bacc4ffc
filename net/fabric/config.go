package fabric

import (
	"net/netip"
	"slices"

	"eucad/net/balancer"
)

// Config is all that this host's network must be; what is ours and not in it
// goes.
type Config struct {
	Routers []Router

	// Anew has Apply look at all Routers, and so mend what others took away: see Router.Rev.
	Anew bool `json:",omitempty"`

	// PublicRange holds the public addresses, if it is not the zero Prefix:
	// others than the host was told (linux.Options.PublicRange).
	PublicRange netip.Prefix `json:",omitzero"`

	// Gated has the host answer for public addresses only as long as Network.Renew allows, because another host may
	// take them over. That holds even if this process dies.
	Gated bool `json:",omitempty"`

	// IPv6Range holds the IPv6 addresses of all VPCs; zero: there are none.
	IPv6Range netip.Prefix `json:",omitzero"`

	// Hosts are addresses of the cloud's hosts, IPv4. Guests reach nothing there
	// but the TCP ports of API.
	Hosts []netip.Addr     `json:",omitempty"`
	API   []netip.AddrPort `json:",omitempty"`

	// PublicRanges hold the public addresses of all zones, which guests reach though
	// they be the site's own.
	PublicRanges []netip.Prefix `json:",omitempty"`

	Sites []Site `json:",omitempty"`

	// OtherHostAddrs are the addresses of all devices of the cloud's hosts, which are not reached through Sites.
	OtherHostAddrs []netip.Addr `json:",omitempty"`
}

// A Router is one VPC on this host.
type Router struct {
	ID string // "vpc-…": the namespace's name derives from it

	// Rev, unless it is 0, is another one whenever anything else of the Router is. Apply
	// passes over those that it has applied with the same ID and Rev.
	Rev uint64 `json:",omitempty"`

	VNI     uint32         // 1 … 2^24-1, unique in the cloud
	CIDRs   []netip.Prefix // of the VPC, IPv4 and IPv6
	Subnets []Subnet
	Groups  []Group
	Ports   []Port // on this host
	Names   []Name // what the VPC's DNS answers for, besides recursion
	Domain  string // of the names that the VPC's DNS has: "az1.eucad.internal"
	Account string `json:",omitempty"` // whose hosted zones it resolves

	DHCP  *DHCP `json:",omitempty"` // what guests are told besides their addresses; nil: Domain, and the VPC's DNS
	NoDNS bool  `json:",omitempty"` // the VPC's DNS does not answer

	// Remotes are the addresses of ports on other hosts. Those whose Host is this
	// one are passed over, and an address of one of Ports is here whatever they
	// say: one list may do for all hosts of a zone.
	Remotes []Remote `json:",omitempty"`

	// Exit is the tunnel address of the host by which guests leave, and which
	// answers for their public addresses. Zero: this host does.
	Exit netip.Addr `json:",omitzero"`

	// Transit has the router pass packets on from one of Remotes to another.
	Transit bool `json:",omitempty"`

	// Gateway has the router do for the guests of Remotes what it does for its
	// own: let them out, and translate their public addresses, which are Publics.
	Gateway bool `json:",omitempty"`
	//
	// Publics have the private address by the public one, of ports on other hosts. IPv6
	// addresses are both.
	Publics map[netip.Addr]netip.Addr `json:",omitempty"`

	// PublicPrefixes are the Prefixes of those ports.
	PublicPrefixes []netip.Prefix `json:",omitempty"`

	// Closed has nobody outside reach IPv6 addresses of the VPC: it has no gateway.
	Closed bool `json:",omitempty"`

	// Strict lets only those out who have a public address, or go by a NAT gateway.
	// Without it the others leave in the host's name.
	Strict bool `json:",omitempty"`

	// Peers are routers of this host, of other VPCs, that this one is joined with. Each
	// has the other among its Peers, and passes packets on to ports of its own VPC only.
	Peers []string `json:",omitempty"`

	Sites []SiteLink `json:",omitempty"` // to those whose gateway is this host

	// For Readings: the ranges of VPCs and sites that this one is joined with, and the subnets of all these that
	// have ports in other zones.
	Joined []netip.Prefix `json:",omitempty"`
	Far    []netip.Prefix `json:",omitempty"`

	Tables []Table `json:",omitempty"` // of subnets that name one; see Subnet
	Ways   []Way   `json:",omitempty"`
	ACLs   []ACL   `json:",omitempty"`

	Endpoints []Endpoint `json:",omitempty"`
	AWSNames  *AWSNames  `json:",omitempty"`

	Forwarders []Forwarder `json:",omitempty"`

	// NodeRoutes say by which Ways the nodes of load balancers may reach which addresses, if their Tables lead there.
	// The first match counts. Without a Way, they reach only the CIDRs.
	NodeRoutes []Route `json:",omitempty"`
}

// A Forwarder is a node of a Network Load Balancer, on any host. It sends packets from its clients' addresses, and the
// routers bring the replies back to it.
type Forwarder struct {
	Number uint16 // unique among the Forwarders, and the same on all hosts: packets carry it
	Port   string
	Addr   netip.Addr
	Groups []string   `json:",omitempty"`
	Host   netip.Addr `json:",omitzero"` // as in its Remote; the zero Addr if it is here
}

// An Endpoint is a network interface of a service of the cloud. Every router of the VPC has its
// addresses and answers its own guests there, on EndpointPorts.
type Endpoint struct {
	ID     string // "eni-…"
	Subnet string
	Addrs  []netip.Addr
	Groups []string
}

// EndpointPorts are the TCP ports of an Endpoint: HTTP and HTTPS.
var EndpointPorts = []uint16{80, 443}

// A Table says where packets go that ports of a subnet send. What no route holds is
// dropped.
type Table struct {
	ID     string
	Routes []Route
}

// A Route leads packets to Dest by a Way; 0: as without a Table, to the ports of the
// VPC, and out. Of several routes that hold an address the longest counts.
type Route struct {
	Dest netip.Prefix
	Way  uint16 `json:",omitempty"`
	Drop bool   `json:",omitempty"`
	Once bool   `json:",omitempty"` // one way only: nobody there begins a connection (egress-only gateways)
}

// A Way is where routes lead that go neither to a port of the VPC directly nor simply out.
type Way struct {
	Number uint16     // not 0; the same on all hosts: packets carry it from one to the next
	Host   netip.Addr `json:",omitzero"` // tunnel address of the next host; the zero Addr: it is here

	// What is here is one of these.
	Source netip.Addr `json:",omitzero"`  // a NAT gateway, by which packets leave with this public address
	S3     bool       `json:",omitempty"` // the cloud's S3, which the router has at the address S3
	Port   string     `json:",omitempty"` // a port, whose guest passes packets on
	Peer   string     `json:",omitempty"` // one of the Router's Peers
	Site   string     `json:",omitempty"` // one of the Router's Sites

	NAT64 bool `json:",omitempty"` // the NAT gateway also translates IPv6 packets to IPv4
}

// S3 is where guests reach the cloud's S3, if a Route to it has such a Way. It is an address
// that no packet leaves the router for, as that of metadata, and beside those of EC2.
var S3 = netip.MustParseAddr("169.254.172.1")

// HasS3 reports whether some guests reach the cloud's S3 by the router.
func (r *Router) HasS3() bool { return slices.ContainsFunc(r.Ways, func(w Way) bool { return w.S3 }) }

// An ACL judges each packet that enters or leaves a subnet by the first entry that
// matches it, whatever connection it belongs to. What none matches is dropped.
type ACL struct {
	ID      string
	Ingress []Entry
	Egress  []Entry
}

// An Entry matches packets by their peer, and by their destination port.
type Entry struct {
	Peer     netip.Prefix
	Protocol int // IP protocol number; -1 for all
	From, To int // ports, inclusive; for ICMP and ICMPv6 type and code, -1 for any
	Allow    bool
}

// Wanted reports whether a host has use for the router: it has ports, or does
// something for other hosts.
func (r *Router) Wanted() bool {
	return len(r.Ports) > 0 || r.Transit || r.Gateway || len(r.Peers) > 0 || len(r.Sites) > 0 ||
		slices.ContainsFunc(r.Ways, func(w Way) bool { return w.Source.IsValid() })
}

// DHCP is what guests are told about the world.
type DHCP struct {
	Domain string       `json:",omitempty"`
	DNS    []netip.Addr `json:",omitempty"` // VpcDNS is the VPC's own
	NTP    []netip.Addr `json:",omitempty"`
}

// VpcDNS is where the DNS of every VPC answers, besides the address in its range (EC2
// User Guide: "Amazon DNS server").
var VpcDNS = netip.MustParseAddr("169.254.169.253")

// A Remote is a private or IPv6 address that a port on another host has.
type Remote struct {
	Addr netip.Addr

	// Host is the tunnel address of that host, or of one that knows the way.
	Host netip.Addr

	// Port is the id of the port. As long as it stays the same, connections of
	// the address go on wherever the port is; they are forgotten when another
	// gets the address. When it is not given, another Host means another port.
	Port string `json:",omitempty"`

	// Delegated says that Addr is the first address of one of the port's Prefixes, and stands for all of it.
	Delegated bool `json:",omitempty"`
}

// PrefixBits is the length of the IPv6 prefixes of ports.
const PrefixBits = 80

// Dest returns the addresses that m stands for.
func (m Remote) Dest() netip.Prefix {
	if m.Delegated {
		return netip.PrefixFrom(m.Addr, PrefixBits)
	}
	return netip.PrefixFrom(m.Addr, m.Addr.BitLen())
}

// Compare orders remotes by address.
func (m Remote) Compare(o Remote) int { return m.Addr.Compare(o.Addr) }

// Hop returns the next hop that stands for a host in routes. It is none of the
// host's own address, which may be that of a subnet's gateway too, and thereby
// local to the router, but one of 240.0.0.0/4, which is nobody's (RFC 1112,
// section 4). Nothing is ever sent to it.
func Hop(host netip.Addr) netip.Addr {
	a := host.As4()
	a[0] |= 0xf0
	return netip.AddrFrom4(a)
}

// HopIPv6 is Hop for IPv6 packets: an address of the link that has the host's in it.
func HopIPv6(host netip.Addr) netip.Addr {
	a := host.As4()
	return netip.AddrFrom16([16]byte{0xfe, 0x80, 8: 0x06, 0xec, 12: a[0], a[1], a[2], a[3]})
}

// A Subnet gives its ports a gateway (the prefix's first address + 1).
type Subnet struct {
	ID     string
	Prefix netip.Prefix
	IPv6   netip.Prefix `json:",omitzero"`  // a /64; zero for none
	Table  string       `json:",omitempty"` // id of the Table that its ports go by; "": they reach the VPC, and get out
	ACL    string       `json:",omitempty"` // id of the ACL at its edge; "": it allows all
	DNS64  bool         `json:",omitempty"` // its guests get addresses of NAT64 for names that have no IPv6 address
}

// IPv6Only reports whether the IPv4 addresses of the subnet are link-local: they reach only the
// router's own services. Several subnets may have that same Prefix.
func (s *Subnet) IPv6Only() bool { return s.Prefix.Addr().IsLinkLocalUnicast() }

// A Group is a security group: what its members may receive and send.
type Group struct {
	ID       string
	Members  []netip.Addr   // private and IPv6 addresses of all its members in the VPC, on any host
	Prefixes []netip.Prefix `json:",omitempty"` // those of its members
	Ingress  []Rule
	Egress   []Rule
}

// A Rule allows traffic. Several peers are alternatives.
type Rule struct {
	Protocol int            // IP protocol number; -1 for all
	From, To int            // ports, inclusive; for ICMP and ICMPv6 type and code, -1 for any
	Prefixes []netip.Prefix // peers by address
	Groups   []string       // peers by group id: the members of those groups
}

// A Port is one guest interface on this host.
type Port struct {
	ID        string     // "eni-…"
	Tap       string     // device name; see TapName
	MAC       string     // lower case, colons
	Addr      netip.Addr // primary private IPv4 address
	Secondary []netip.Addr
	IPv6      []netip.Addr              `json:",omitempty"` // public as they are: they are never translated
	Prefixes  []netip.Prefix            `json:",omitempty"` // of IPv6, with PrefixBits; its guest has all their addresses
	Subnet    string                    // subnet id
	Public    netip.Addr                // public IPv4 address translated to Addr; zero for none
	PublicOf  map[netip.Addr]netip.Addr `json:",omitempty"` // public address by secondary private address
	Groups    []string                  // security groups it is in
	AnySource bool                      // true switches the source/destination check off
	Counted   bool                      `json:",omitempty"` // Network.Flows tells what it sends and is sent
	Hostname  string                    // DHCP host name
	MTU       int
	Queues    int    `json:",omitempty"` // of packets, that the tap is made for; 0 is 1
	Rate      uint64 `json:",omitempty"` // bytes a second that it sends at most, and receives; 0 sets no bound

	// Balancer is set if the port is a node of a load balancer. Apply then connects it to a network namespace of its own,
	// without OpenPort and Plug. The connections that it opens or forwards reach only ports of its VPC and of peered ones.
	Balancer balancer.Kind `json:",omitempty"`
	Internal bool          `json:",omitempty"` // only its VPC and peered ones reach the node's IPv6 address
}

// Unfiltered reports whether the port belongs to a Network Load Balancer without security groups, which allows all.
func (p *Port) Unfiltered() bool { return p.Balancer == balancer.Network && len(p.Groups) == 0 }

// Addrs returns the addresses that the port's guest has, the primary private one first.
func (p *Port) Addrs() []netip.Addr { return slices.Concat([]netip.Addr{p.Addr}, p.Secondary, p.IPv6) }

// Keys returns Addrs and the first address of each prefix, which stands for the prefix wherever
// things are kept by address.
func (p *Port) Keys() []netip.Addr {
	out := p.Addrs()
	for _, prefix := range p.Prefixes {
		out = append(out, prefix.Addr())
	}
	return out
}

// Publics returns the private address of each of the port's public addresses.
func (p *Port) Publics() map[netip.Addr]netip.Addr {
	out := map[netip.Addr]netip.Addr{}
	for pub, priv := range p.PublicOf {
		out[pub] = priv
	}
	if p.Public.IsValid() {
		out[p.Public] = p.Addr
	}
	return out
}

// A Name is one address record of a VPC's DNS; the reverse is answered too.
type Name struct {
	Name string // fully qualified, no trailing dot; "*." begins one of all that have a label there
	Addr netip.Addr
}

// TapName returns the name of the tap of the port id "eni-0123456789abcdef0":
// at most 15 bytes, as the kernel demands (IFNAMSIZ). No two ids of interfaces
// have this much in common.
func TapName(id string) string {
	if len(id) > 15 {
		id = id[4:15]
	}
	return "tap" + id
}
