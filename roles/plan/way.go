package plan

import (
	"hash/fnv"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"eucad/net/fabric"
	"eucad/store/cloud"
)

// linkLocal has what answers guests: metadata and DNS. No route table leads it elsewhere.
var linkLocal = netip.MustParsePrefix("169.254.0.0/16")

// lead adds to the router where the route tables and network ACLs of the VPC lead its
// ports on this host, and what it does for those on others.
func lead(r *fabric.Router, v *Vpc, others map[string]*Vpc, hosts *Hosts, me string) {
	for _, p := range v.Peers {
		o := others[p.Vpc]
		if o == nil || len(r.Ports) == 0 && !o.isOn(me) {
			continue
		}
		r.Peers = append(r.Peers, p.Vpc)
		for _, n := range o.Ifaces {
			if p.DNS {
				r.Names = append(r.Names, n.Names[min(1, len(n.Names)):]...) // the first is its private one
			}
			if n.Endpoint != nil {
				r.Names = append(r.Names, n.Endpoint.Names...)
			}
		}
	}
	numbers := v.numbers()
	alive := map[string]bool{}
	for _, id := range slices.Sorted(maps.Keys(numbers)) {
		if w, ok := v.way(id, r, hosts, me); ok {
			w.Number, alive[id] = numbers[id], true
			r.Ways = append(r.Ways, w)
		}
	}
	if slices.ContainsFunc(r.Ports, func(p fabric.Port) bool { return p.Balancer != "" }) {
		r.NodeRoutes = v.nodeRoutes(others, numbers)
	}
	if r.HasS3() { // by these names, and by those of buckets
		name := cloud.S3Host(v.Domain)
		r.Names = append(r.Names, fabric.Name{Name: "*." + name, Addr: fabric.S3}, fabric.Name{Name: name, Addr: fabric.S3})
	}
	here := map[string]bool{} // subnets with a port on this host
	for _, p := range r.Ports {
		here[p.Subnet] = true
	}
	if len(r.Ports)+len(r.Peers) == 0 { // no guest can reach them on this host
		r.Endpoints = nil
	}
	for _, e := range r.Endpoints {
		here[e.Subnet] = true
	}
	r.Subnets = slices.Clone(r.Subnets)
	tables, acls := map[string]bool{}, map[string]bool{}
	for i := range r.Subnets {
		s := &r.Subnets[i]
		if !here[s.ID] || v.plain(v.Tables[s.Table]) {
			s.Table = ""
		}
		if !here[s.ID] || v.ACLs[s.ACL].open(v.hasIPv6()) {
			s.ACL = ""
		}
		tables[s.Table], acls[s.ACL] = true, true
	}
	for _, id := range slices.Sorted(maps.Keys(tables)) {
		if id == "" {
			continue
		}
		t := fabric.Table{ID: id, Routes: []fabric.Route{{Dest: linkLocal}}}
		for _, o := range v.Tables[id] {
			way := fabric.Route{Dest: o.Dest}
			switch {
			case o.Target == cloud.RouteLocal || strings.HasPrefix(o.Target, "igw-") && !v.Closed:
			case o.Target == v.Egress:
				way.Once = true
			case alive[o.Target]:
				way.Way = numbers[o.Target]
			default:
				way.Drop, way.Once = true, o.Dest.Addr().Is6()
			}
			t.Routes = append(t.Routes, way)
		}
		// Private addresses are reached from outside by public ones alone; of IPv6 it has to be
		// said that nobody comes in where nothing goes out.
		if v.hasIPv6() && !slices.ContainsFunc(t.Routes, func(o fabric.Route) bool { return o.Dest == cloud.AnyIPv6 }) {
			t.Routes = append(t.Routes, fabric.Route{Dest: cloud.AnyIPv6, Drop: true, Once: true})
		}
		r.Tables = append(r.Tables, t)
	}
	for _, id := range slices.Sorted(maps.Keys(acls)) {
		if id != "" {
			r.ACLs = append(r.ACLs, fabric.ACL{ID: id, Ingress: v.ACLs[id].Ingress, Egress: v.ACLs[id].Egress})
		}
	}
}

// isOn reports whether a host has an interface of the VPC.
func (v *Vpc) isOn(host string) bool {
	for _, n := range v.Ifaces {
		if n.Host == host {
			return true
		}
	}
	return false
}

// plain reports whether a table leads as a router without one does: to all of the VPC,
// and out by the internet gateway. Most do, and cost nothing.
func (v *Vpc) plain(t Table) bool {
	out := map[netip.Prefix]bool{}
	for _, o := range t {
		switch {
		case o.Target == cloud.RouteLocal:
		case o.Dest.Bits() == 0 && strings.HasPrefix(o.Target, "igw-") && !v.Closed:
			out[o.Dest] = true
		default:
			return false
		}
	}
	return out[cloud.AnyIPv4] && (out[cloud.AnyIPv6] || !v.hasIPv6())
}

func (v *Vpc) hasIPv6() bool {
	return slices.ContainsFunc(v.CIDRs, func(p netip.Prefix) bool { return p.Addr().Is6() })
}

// open reports whether an ACL allows all IPv4, and all IPv6 if there is any, as default
// ones do. So does one that is not there.
func (a ACL) open(ipv6 bool) bool {
	all := func(entries []fabric.Entry, peer netip.Prefix) bool {
		i := slices.IndexFunc(entries, func(e fabric.Entry) bool { return e.Peer.Addr().Is4() == peer.Addr().Is4() })
		return len(entries) == 0 || i >= 0 && entries[i].Allow && entries[i].Protocol < 0 && entries[i].Peer == peer
	}
	return all(a.Ingress, cloud.AnyIPv4) && all(a.Egress, cloud.AnyIPv4) &&
		(!ipv6 || all(a.Ingress, cloud.AnyIPv6) && all(a.Egress, cloud.AnyIPv6))
}

// numbers returns the numbers of all ways that the route tables of the VPC name: by
// hash, so that all hosts have the same, and they stay when others come and go.
func (v *Vpc) numbers() map[string]uint16 {
	targets := map[string]bool{}
	for _, t := range v.Tables {
		for _, o := range t {
			if kind, _, _ := strings.Cut(o.Target, "-"); kind != cloud.RouteLocal && kind != "igw" && kind != "eigw" {
				targets[o.Target] = true
			}
		}
	}
	out := map[string]uint16{}
	taken := map[uint16]bool{0: true}
	for _, id := range slices.Sorted(maps.Keys(targets)) {
		h := fnv.New32a()
		h.Write([]byte(id))
		n := uint16(h.Sum32() ^ h.Sum32()>>16)
		for taken[n] {
			n++
		}
		taken[n], out[id] = true, n
	}
	return out
}

// routesIPv6To reports whether some route table sends IPv6 packets to the target.
func (v *Vpc) routesIPv6To(target string) bool {
	for _, t := range v.Tables {
		if slices.ContainsFunc(t, func(o Route) bool { return o.Target == target && o.Dest.Addr().Is6() }) {
			return true
		}
	}
	return false
}

// way returns how the host me leads to a target, and false when nothing does.
func (v *Vpc) way(id string, r *fabric.Router, hosts *Hosts, me string) (w fabric.Way, ok bool) {
	at := func(host string) bool {
		if host != me {
			w.Host = hosts.Via(me, host)
			return w.Host.IsValid()
		}
		return true
	}
	switch kind, _, _ := strings.Cut(id, "-"); kind {
	case "nat":
		i := slices.IndexFunc(v.Nats, func(n Nat) bool { return n.ID == id })
		if i < 0 || v.Closed {
			return w, false
		}
		host := hosts.Outlet(v.Nats[i].Zone)
		if host == me {
			w.Source, w.NAT64 = v.Nats[i].Source, v.routesIPv6To(id)
		}
		return w, at(host)
	case "lgw":
		return v.siteWay(id, r, hosts, me)
	case "vpce":
		w.S3 = true
		return w, true
	case "pcx":
		i := slices.IndexFunc(v.Peers, func(p Peering) bool { return p.ID == id })
		if i < 0 || !slices.Contains(r.Peers, v.Peers[i].Vpc) {
			return w, false
		}
		w.Peer = v.Peers[i].Vpc
		return w, true
	}
	n, found := v.Ifaces[id]
	if !found || n.Host == "" {
		return w, false
	}
	if n.Host == me {
		w.Port = id
	}
	return w, at(n.Host)
}
