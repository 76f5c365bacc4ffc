package plan

import (
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"eucad/net/balancer"
	"eucad/net/fabric"
	"eucad/store/cloud"
)

// A Vpc is what all hosts of a VPC must know of it: a document of its own,
// shared by the plans of the hosts that need it.
type Vpc struct {
	ID      string
	Rev     uint64 // of the last change in it
	Account string `json:",omitempty"` // older front ends omit it
	VNI     uint32
	CIDRs   []netip.Prefix
	Domain  string       // of DNS names
	Closed  bool         `json:",omitempty"` // has no internet gateway
	Egress  string       `json:",omitempty"` // id of its egress-only internet gateway
	DHCP    *fabric.DHCP `json:",omitempty"` // see fabric.Router
	NoDNS   bool         `json:",omitempty"`
	Subnets []fabric.Subnet
	Nats    []Nat     `json:",omitempty"`
	Logs    []FlowLog `json:",omitempty"`
	Peers   []Peering `json:",omitempty"`
	Groups  Parts[Group]
	Ifaces  Parts[Iface]
	Tables  Parts[Table] `json:",omitempty"`
	ACLs    Parts[ACL]   `json:",omitempty"`

	AWSNames *AWSNames `json:",omitempty"`

	// Sites are its associations with local gateways, by their IDs. Older hosts treat routes to those as black holes.
	Sites map[string]fabric.SiteLink `json:",omitempty"`

	// Also are hosts that have use for the VPC though none of its interfaces is there.
	Also Parts[bool] `json:",omitempty"`
}

// A Nat is a NAT gateway of a Vpc, which its zone's Outlet has.
type Nat struct {
	ID     string
	Zone   string
	Source netip.Addr // that packets leave with
}

// A FlowLog has what a Vpc, or a subnet or interface of it, sends and is sent counted.
type FlowLog struct{ ID, Resource string }

// A Peering joins a Vpc with another one.
type Peering struct {
	ID  string
	Vpc string
	DNS bool `json:",omitempty"` // public names of the other VPC lead to private addresses in this one too
}

// A Table is a route table: where its subnets' packets go.
type Table []Route

// A Route leads to cloud.RouteLocal, or to the id of a gateway, an interface or a peering.
type Route struct {
	Dest   netip.Prefix
	Target string
}

// An ACL is a network ACL; see fabric.ACL.
type ACL struct{ Ingress, Egress []fabric.Entry }

// A Group is a security group; its members are told by the interfaces.
type Group struct {
	Ingress, Egress []fabric.Rule
}

// An Iface is a network interface: a port wherever its instance is.
type Iface struct {
	Port  fabric.Port
	Host  string        `json:",omitempty"` // that has the instance on its hands; "" for none
	Names []fabric.Name `json:",omitempty"`

	Endpoint *Endpoint `json:",omitempty"` // set if it belongs to an interface endpoint; it has no Host then
}

// A VpcUpdate leads a Vpc from one revision to the next.
type VpcUpdate struct {
	ID string
	Update[Vpc]
	Groups Changes[Group] `json:",omitempty"`
	Ifaces Changes[Iface] `json:",omitempty"`
	Tables Changes[Table] `json:",omitempty"`
	ACLs   Changes[ACL]   `json:",omitempty"`
	Also   Changes[bool]  `json:",omitempty"`
}

func (v *Vpc) name() string      { return v.ID }
func (v *Vpc) revision() *uint64 { return &v.Rev }

func (v *Vpc) own() {
	v.Groups, v.Ifaces, v.Also = v.Groups.own(), v.Ifaces.own(), v.Also.own()
	v.Tables, v.ACLs = v.Tables.own(), v.ACLs.own()
}

func (v *Vpc) head(u *VpcUpdate) *Update[Vpc] { return &u.Update }
func (v *Vpc) wrap(h Update[Vpc]) VpcUpdate   { return VpcUpdate{ID: v.ID, Update: h} }

// change makes the changes of u.
func (v *Vpc) change(u *VpcUpdate) {
	v.Groups.change(u.Groups)
	v.Ifaces.change(u.Ifaces)
	v.Tables.change(u.Tables)
	v.ACLs.change(u.ACLs)
	v.Also.change(u.Also)
}

// Update makes the change u in v, or returns ErrBase.
func (v *Vpc) Update(u VpcUpdate) error { return update(v, u) }

// Whole returns an update that is all of v as it is now.
func (v *Vpc) Whole() VpcUpdate { return whole[Vpc, VpcUpdate](v) }

// A VpcMaster is a Vpc at whoever tells it.
type VpcMaster = Master[Vpc, VpcUpdate, *Vpc]

// NewVpc returns the document of a VPC without groups and interfaces.
func NewVpc(s cloud.Site, p cloud.VpcParts) *Vpc {
	out := &Vpc{ID: p.Vpc.ID, Account: p.Vpc.AccountID, VNI: p.Vpc.VNI, Domain: cloud.PrivateDomain(s.Region),
		Closed: p.Gateway.ID == "", Egress: p.EgressOnly.ID, DHCP: newDHCP(p.Options), NoDNS: !p.Vpc.DNSSupport}
	out.own()
	for _, r := range p.Vpc.Ranges() {
		out.CIDRs = append(out.CIDRs, r.CIDR)
	}
	main := ""
	for _, t := range p.Tables {
		if out.Tables[t.ID] = NewTable(t); t.Main {
			main = t.ID
		}
	}
	for _, a := range p.Acls {
		out.ACLs[a.ID] = NewACL(a)
	}
	for _, sub := range p.Subnets {
		out.Subnets = append(out.Subnets, fabric.Subnet{ID: sub.ID, Prefix: cmp.Or(sub.CIDR, cloud.LinkLocalRange),
			IPv6: sub.IPv6, Table: cmp.Or(sub.RouteTableID, main), ACL: sub.AclID, DNS64: sub.DNS64})
	}
	for _, g := range p.NatGateways {
		if a := p.NatSources[g.ID]; a.IsValid() {
			out.Nats = append(out.Nats, Nat{ID: g.ID, Zone: p.Aliases.Cluster(g.Zone), Source: a})
		}
	}
	for _, l := range p.FlowLogs {
		out.Logs = append(out.Logs, FlowLog{l.ID, l.Resource})
	}
	for id, g := range p.Sites {
		if out.Sites == nil {
			out.Sites = map[string]fabric.SiteLink{}
		}
		out.Sites[id] = fabric.SiteLink{Site: g.SiteID, CIDRs: g.CIDRs}
	}
	for _, o := range p.Peerings {
		other := o.Other(p.Vpc.ID)
		out.Peers = append(out.Peers, Peering{ID: o.ID, Vpc: other.VpcID, DNS: other.DNS})
	}
	return out
}

// newDHCP translates DHCP options; nil are the region's own.
func newDHCP(d cloud.DhcpOptions) *fabric.DHCP {
	if d.Default {
		return nil
	}
	out := &fabric.DHCP{}
	for _, o := range d.Options {
		var addrs []netip.Addr
		for _, v := range o.Values {
			if a, err := netip.ParseAddr(v); err == nil {
				addrs = append(addrs, a)
			} else if v == cloud.AmazonDNS {
				addrs = append(addrs, fabric.VpcDNS)
			}
		}
		switch o.Key {
		case cloud.DhcpDomain:
			out.Domain = strings.Join(o.Values, " ")
		case cloud.DhcpDNS:
			out.DNS = addrs
		case cloud.DhcpNTP:
			out.NTP = addrs
		}
	}
	return out
}

// NewTable translates a route table.
func NewTable(r cloud.RouteTable) Table {
	out := make(Table, 0, len(r.Routes))
	taken := map[netip.Prefix]bool{}
	add := func(dest netip.Prefix, target string) {
		if !taken[dest] {
			taken[dest] = true
			out = append(out, Route{dest, target})
		}
	}
	for _, o := range r.Routes {
		if o.List == nil {
			add(o.Dest, o.Target)
		}
	}
	for _, o := range r.Routes { // of equals a route of its own counts (VPC guide: "Route priority")
		if o.List != nil {
			for _, dest := range o.List.Prefixes {
				add(dest, o.Target)
			}
		}
	}
	return out
}

// NewACL translates a network ACL.
func NewACL(a cloud.Acl) ACL {
	var out ACL
	for _, e := range a.Entries {
		entry := fabric.Entry{Peer: e.CIDR, Protocol: e.Protocol, From: e.From, To: e.To, Allow: e.Allow}
		if e.Egress {
			out.Egress = append(out.Egress, entry)
		} else {
			out.Ingress = append(out.Ingress, entry)
		}
	}
	return out
}

// NewGroup translates a security group.
func NewGroup(g cloud.Group) Group {
	return Group{Ingress: rules(g.Rules, false), Egress: rules(g.Rules, true)}
}

// NewIface translates an interface, whose public addresses are in as; host
// has its instance, of which each interface has so many bytes a second.
//
// The addresses of IPv4 prefixes become secondary ones, and a link-local address takes the place of
// the private one. Hosts of the previous version thus handle both without knowing of them.
func NewIface(s cloud.Site, n cloud.Interface, as []cloud.Address, host string, rate uint64) Iface {
	ipv4Prefixes, ipv6Prefixes := cloud.SplitPrefixes(n.Prefixes)
	out := Iface{Host: host, Names: names(s, n, as), Endpoint: newEndpoint(&n), Port: fabric.Port{
		ID: n.ID, Tap: fabric.TapName(n.ID), MAC: n.MAC, Addr: cmp.Or(n.PrivateIP, n.LinkLocal),
		Secondary: append(slices.Clip(n.Secondary), cloud.PrefixAddrs(ipv4Prefixes...)...),
		IPv6:      n.IPv6, Prefixes: ipv6Prefixes, Subnet: n.SubnetID,
		Public: publicOf(as, n, n.PrivateIP), Groups: n.Groups, AnySource: n.NoSourceDestCheck,
		Hostname: n.Hostname(), Rate: rate, Balancer: balancer.Kind(n.Balancer.Kind), Internal: n.Balancer.Internal,
	}}
	for _, ip := range n.Secondary {
		if pub := publicOf(as, n, ip); pub.IsValid() {
			if out.Port.PublicOf == nil {
				out.Port.PublicOf = map[netip.Addr]netip.Addr{}
			}
			out.Port.PublicOf[pub] = ip
		}
	}
	return out
}

// names returns what the VPC's DNS says of an interface. Its public name
// leads to the private address inside the VPC (EC2 docs: "DNS attributes for your VPC").
func names(s cloud.Site, n cloud.Interface, as []cloud.Address) []fabric.Name {
	var out []fabric.Name
	if !n.IPv6Only() {
		out = append(out, fabric.Name{Name: cloud.PrivateName(n.PrivateIP, s.Region), Addr: n.PrivateIP})
	}
	if o := n.PrivateDNS; n.IsPrimary() && (o.A || o.AAAA) {
		out = append(out, records(&n, o.A, o.AAAA, n.InstanceID+"."+cloud.PrivateDomain(s.Region))...)
	}
	for i := range as {
		if a := &as[i]; leadsTo(a, &n, n.PrivateIP) && !a.Unnamed {
			out = append(out, fabric.Name{Name: a.DNSName(s.Region, s.Domain), Addr: n.PrivateIP})
		}
	}
	return out
}

// records returns the A and AAAA records of names, as far as they are wanted and n has such an address.
func records(n *cloud.Interface, a, aaaa bool, names ...string) (out []fabric.Name) {
	for _, name := range names {
		if a && !n.IPv6Only() {
			out = append(out, fabric.Name{Name: name, Addr: n.PrivateIP})
		}
		if aaaa && len(n.IPv6) > 0 {
			out = append(out, fabric.Name{Name: name, Addr: n.IPv6[0]})
		}
	}
	return out
}
