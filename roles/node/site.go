package node

import (
	"net/netip"
	"slices"

	"eucad/net/dns/hosted"
)

// learnHostAddrs takes the addresses that the hosts report of all their devices. A host that is missing keeps its last
// ones, because a front end that has just started has no reports yet.
func (n *network) learnHostAddrs(reports map[string]*hosted.Host) {
	n.mu.Lock()
	defer n.mu.Unlock()
	changed := false
	for name, h := range reports {
		if h != nil && len(h.Addrs) > 0 && !slices.Equal(h.Addrs, n.reported[name]) {
			n.reported[name], changed = h.Addrs, true
		}
	}
	if changed && len(n.hosts.SitesOf(n.me)) > 0 {
		n.want++
		n.signal()
	}
}

// otherHostAddrs returns fabric.Config.OtherHostAddrs. n.mu is held.
func (n *network) otherHostAddrs() (all []netip.Addr) {
	for name := range n.hosts.Hosts {
		all = append(all, n.reported[name]...)
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}
