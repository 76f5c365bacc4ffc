package plan

import (
	"fmt"
	"net/netip"
	"slices"

	"eucad/net/fabric"
	"eucad/store/base/cpumodel"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// Hosts is who is in the cloud, as far as their networks must know each other:
// a document, as a Vpc is one.
type Hosts struct {
	Rev   uint64
	Hosts Parts[Host] // by name
	Zones Parts[Zone] // by name

	Sites Parts[cloud.SiteNetwork] `json:",omitempty"` // by ID

	Baselines Parts[cpumodel.CPU] `json:",omitempty"` // of migration groups, by ID
}

// A Host is a machine of the cloud.
type Host struct {
	Zone     string
	Addr     string     `json:",omitempty"` // of its peer API
	Tunnel   netip.Addr `json:",omitzero"`  // where it takes other hosts' guests' packets; the zero Addr: nowhere
	Key      string     `json:",omitempty"` // public key in the mesh, base64
	Endpoint string     `json:",omitempty"` // where its mesh is reached: address:port

	// MachineType is what its guests start with: see place.MachineTypes.
	MachineType string `json:",omitempty"`

	// Baseline is the ID of the CPU that its guests start with, if it has --cpu-model common.
	Baseline string `json:",omitempty"`

	// SharesVolumes says that it runs a server of its zone's shared pool.
	SharesVolumes bool `json:",omitempty"`

	Head     bool `json:",omitempty"` // it is one of its zone's heads; older front ends omit it, see IsHead
	FrontEnd bool `json:",omitempty"` // that head runs inside the front end, and has that one's identity
}

// A Regime says which hosts of a zone have the public network.
type Regime string

const (
	Edge Regime = "edge" // every host
	Head Regime = "head" // only the heads
)

// A Zone is how its hosts reach the others and the world.
type Zone struct {
	Head   string // the gateway: the head that passes packets on to other zones; "" for none
	Regime Regime
	// of public addresses; the zero Prefix: what the host was told when it joined
	PublicRange netip.Prefix `json:"Public,omitzero"`
	// of IPv6 addresses of all VPCs, whatever their zone
	IPv6Range netip.Prefix `json:",omitzero"`
	// where guests reach the EC2 API, though it may be at a host of the cloud
	API netip.AddrPort `json:",omitzero"`
	// more such addresses, one for each front end, separated by spaces so that a Zone stays comparable
	OtherAPIs string `json:",omitempty"`

	// See cloud.Cluster. Older front ends omit them.
	Term    uint64 `json:",omitempty"`
	Leaving bool   `json:",omitempty"`
	Growth  uint64 `json:",omitempty"`
	// the server of a directory pool, or the first one of a shared pool
	VolumeServer string `json:",omitempty"`
}

// NewHosts returns who is in the cloud by its rows. A zone whose head was removed
// has none until another one joins; one without public addresses has the site's.
func NewHosts(s cloud.Site, nodes []cloud.Node, clusters []cloud.Cluster) (Parts[Host], Parts[Zone]) {
	hosts, zones := Parts[Host]{}, Parts[Zone]{}
	types, baselines := place.MachineTypes(nodes), map[string]string{}
	add := func(name, zone string, n cloud.Net) {
		hosts[name] = Host{Zone: zone, Addr: n.Addr, Tunnel: n.Tunnel, Key: n.Key, Endpoint: n.Endpoint,
			MachineType: types[name], Baseline: baselines[name]}
	}
	for _, n := range nodes {
		baselines[n.Name] = n.CPU.Baseline
		add(n.Name, n.Zone, n.Net)
	}
	for _, k := range clusters {
		z := Zone{Head: k.Head, Regime: Regime(k.Regime), PublicRange: k.PublicRange, IPv6Range: s.IPv6Range,
			API: s.API, Term: k.Term, Leaving: k.Leaving, Growth: k.Growth}
		if !z.PublicRange.IsValid() {
			z.PublicRange = s.PublicRange
		}
		zones[k.Zone] = z
		for _, head := range k.Heads {
			add(head.Name, k.Zone, head.Net)
			h := hosts[head.Name]
			h.Head, h.FrontEnd = true, head.FrontEnd
			hosts[head.Name] = h
		}
	}
	addVolumeServers(hosts, zones, clusters)
	return hosts, zones
}

// A HostsUpdate leads Hosts from one revision to the next.
type HostsUpdate struct {
	Update[Hosts]
	Hosts Changes[Host] `json:",omitempty"`
	Zones Changes[Zone] `json:",omitempty"`

	Sites Changes[cloud.SiteNetwork] `json:",omitempty"`

	Baselines Changes[cpumodel.CPU] `json:",omitempty"`
}

func (h *Hosts) name() string                       { return "the list of hosts" }
func (h *Hosts) revision() *uint64                  { return &h.Rev }
func (h *Hosts) head(u *HostsUpdate) *Update[Hosts] { return &u.Update }
func (h *Hosts) wrap(w Update[Hosts]) HostsUpdate   { return HostsUpdate{Update: w} }

func (h *Hosts) own() {
	h.Hosts, h.Zones, h.Sites, h.Baselines = h.Hosts.own(), h.Zones.own(), h.Sites.own(), h.Baselines.own()
}

// change makes the changes of u.
func (h *Hosts) change(u *HostsUpdate) {
	h.Hosts.change(u.Hosts)
	h.Zones.change(u.Zones)
	h.Sites.change(u.Sites)
	h.Baselines.change(u.Baselines)
}

// Update makes the change u in h, or returns ErrBase.
func (h *Hosts) Update(u HostsUpdate) error { return update(h, u) }

// Whole returns an update that is all of h as it is now.
func (h *Hosts) Whole() HostsUpdate { return whole[Hosts, HostsUpdate](h) }

// A HostsMaster is the Hosts at whoever tells them.
type HostsMaster = Master[Hosts, HostsUpdate, *Hosts]

// Addrs returns the IPv4 addresses that the hosts are known by, and the API's, in
// order.
func (h *Hosts) Addrs() []netip.Addr {
	var out []netip.Addr
	add := func(a netip.Addr) {
		if a.Is4() {
			out = append(out, a)
		}
	}
	for _, v := range h.Hosts {
		add(v.Tunnel)
		for _, s := range []string{v.Addr, v.Endpoint} {
			if at, err := netip.ParseAddrPort(s); err == nil {
				add(at.Addr())
			}
		}
	}
	for _, z := range h.Zones {
		for _, api := range z.APIs() {
			add(api.Addr())
		}
	}
	slices.SortFunc(out, netip.Addr.Compare)
	return slices.Compact(out)
}

// IsHead reports whether the host is one of the heads of its zone.
func (h *Hosts) IsHead(name string) bool { return h.Hosts[name].Head || h.IsGateway(name) }

// Heads returns the names of a zone's heads, sorted.
func (h *Hosts) Heads(zone string) (names []string) {
	for name, v := range h.Hosts {
		if v.Zone == zone && (v.Head || h.Zones[zone].Head == name) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// IsGateway reports whether the host is the gateway of its zone.
func (h *Hosts) IsGateway(name string) bool {
	v, ok := h.Hosts[name]
	return ok && h.Zones[v.Zone].Head == name
}

// Outlet returns the host that has the NAT gateways of a zone: its gateway, or while it has
// none the first of its hosts by name.
func (h *Hosts) Outlet(zone string) string {
	if head := h.Zones[zone].Head; head != "" {
		return head
	}
	first := ""
	for name, v := range h.Hosts {
		if v.Zone == zone && (first == "" || name < first) {
			first = name
		}
	}
	return first
}

// Via returns the tunnel address by which the host me reaches what the host
// other has: its own within a zone, else that of the next gateway on the way. It
// is the zero Addr when there is no way.
func (h *Hosts) Via(me, other string) netip.Addr {
	from, to := h.Hosts[me], h.Hosts[other]
	if from.Zone == to.Zone {
		return to.Tunnel
	}
	next := h.Zones[from.Zone].Head
	if next == me {
		next = h.Zones[to.Zone].Head
	}
	return h.Hosts[next].Tunnel
}

// taken are ranges that have a meaning for hosts or guests.
var taken = []struct {
	prefix netip.Prefix
	what   string
}{
	{cloud.DefaultCIDR, "of every default VPC"},
	{MeshPrefix, "of the WireGuard mesh"},
	{fabric.Transit, "of the links between hosts and their routers"},
	{netip.MustParsePrefix("127.0.0.0/8"), "reserved for loopback"},
	{netip.MustParsePrefix("169.254.0.0/16"), "reserved for link-local use and the metadata service"},
	{netip.MustParsePrefix("224.0.0.0/3"), "reserved for multicast and future use"},
}

// CheckPublicRange says why a range can't be one of public addresses.
func CheckPublicRange(p netip.Prefix) error {
	for _, t := range taken {
		if t.prefix.Overlaps(p) {
			return fmt.Errorf("the public range %s overlaps with %s, the addresses %s; choose another --public-range",
				p, t.prefix, t.what)
		}
	}
	return nil
}

// CheckSiteRange says why a range can't be one of a site network. That of the default VPCs can, unless one of them has
// a grant.
func CheckSiteRange(p netip.Prefix) error {
	for _, t := range taken {
		if t.prefix != cloud.DefaultCIDR && t.prefix.Overlaps(p) {
			return cloud.Faultf("InvalidParameterValue", "The range %s overlaps %s, the addresses %s.", p, t.prefix, t.what)
		}
	}
	return nil
}
