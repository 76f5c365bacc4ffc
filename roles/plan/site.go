package plan

import (
	"maps"
	"slices"

	"eucad/net/fabric"
)

// SiteGateway returns the host that connects a site network, or "".
func (h *Hosts) SiteGateway(id string) string {
	if n, ok := h.Sites[id]; ok {
		return h.Outlet(n.Zone)
	}
	return ""
}

// SitesOf returns the site networks that a host connects, or would after a takeover.
func (h *Hosts) SitesOf(host string) (all []fabric.Site) {
	for _, id := range slices.Sorted(maps.Keys(h.Sites)) {
		n, standby := h.Sites[id], h.SiteGateway(id) != host
		if !standby || h.IsHead(host) && h.Hosts[host].Zone == n.Zone {
			all = append(all, fabric.Site{ID: id, Name: n.Name, Interface: n.Interface, Address: n.Address, Router: n.Router,
				Ranges: n.Ranges, Standby: standby})
		}
	}
	return all
}

// siteWay is way for a local gateway. It also connects r to the gateway if that is on this host.
func (v *Vpc) siteWay(id string, r *fabric.Router, hosts *Hosts, me string) (w fabric.Way, ok bool) {
	gateway := hosts.SiteGateway(id)
	for _, l := range v.Sites {
		if l.Site != id || gateway == "" {
			continue
		}
		r.Joined = append(r.Joined, hosts.Sites[id].Ranges...) // this traffic is not metered as public
		if gateway == me {
			r.Sites = append(r.Sites, l)
			return fabric.Way{Site: id}, true
		}
		w.Host = hosts.Via(me, gateway)
	}
	return w, w.Host.IsValid()
}
