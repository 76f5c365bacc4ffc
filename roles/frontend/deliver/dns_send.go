package deliver

import (
	"log/slog"
	"maps"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/miekg/dns"

	"eucad/net/dns/hosted"
	"eucad/net/outbound"
	"eucad/roles/plan"
	"eucad/store/base/clock"
)

// dnsPartSize keeps each message far below the limit of a plan's stream, even if JSON escapes every byte.
const dnsPartSize = 1 << 20

// dnsState is what a Sender knows of DNS.
type dnsState struct {
	master   *dnsMaster
	review   bool   // that of some node is set
	hostsRev uint64 // from which the hosted.Site was made

	// Under Sender.mu:
	hosts    plan.Parts[plan.Host]
	reports  map[string]plan.DNSReport // the latest addresses of each host
	newAddrs bool
	reach    *outbound.Reach
	pending  map[string]pendingChange // by ID
	recheck  clock.Timer              // of pending

	savedAddrs map[string][]netip.Addr // see addrsSetting; nil until it is read
}

// nodeDNS is what one node has of DNS.
type nodeDNS struct {
	zones  map[string]bool // nil: it needs everything
	review bool            // it may need other zones than before

	// Under Sender.mu:
	first           time.Time // when it got its first update
	sent, confirmed uint64    // revisions
}

// noteForDNS notes whether a batch can change the zones that its node needs.
func (s *Sender) noteForDNS(n *node, b *plan.Batch) {
	if b.Full {
		n.dns.zones = nil
	}
	if b.Full || len(b.Gone) > 0 || slices.ContainsFunc(b.Vpcs, func(u plan.VpcUpdate) bool { return u.Whole != nil }) {
		n.dns.review, s.dns.review = true, true
	}
}

// sendDNS sends each node what has changed of the DNS data that it needs.
func (s *Sender) sendDNS() {
	m := s.dns.master
	if !m.current() || !s.docs.hasHosts {
		return
	}
	s.setDNSSite()
	if !s.dns.review && m.unsent.Empty() && len(m.changes) == 0 {
		return
	}
	for name, n := range s.begun() {
		if !n.net {
			continue
		}
		if err := s.sendDNSTo(n); err != nil {
			slog.Warn("resending the full plan to a node", "node", name, "err", err)
			s.resend(n)
		}
	}
	s.awaitChanges(m.rev, m.changes)
	m.unsent, m.changes, s.dns.review = newDNSData(), nil, false
}

func (s *Sender) sendDNSTo(n *node) error {
	m := s.dns.master
	whole, d := n.dns.zones == nil, m.unsent
	if whole {
		n.dns.zones, d = map[string]bool{}, m.all
	}
	if d.Zones, d.Sets = s.zonesFor(n, n.dns.review || d.Site != nil); d.Empty() {
		return nil
	}
	s.mu.Lock()
	if n.dns.sent = m.rev; whole {
		n.dns.first = s.db.Clock().Now()
	}
	s.mu.Unlock()
	parts := d.Split(dnsPartSize)
	for i, part := range parts {
		u := plan.DNS{Rev: m.rev, Whole: whole && i == 0, More: i < len(parts)-1, Data: part}
		if err := n.Deliver(plan.Batch{Rev: s.rev, DNS: &u}); err != nil {
			return err
		}
	}
	return nil
}

// zonesFor returns the changes of a node's zones, and records that it has them. Without review, it considers only zones
// that have changed.
func (s *Sender) zonesFor(n *node, review bool) (map[string]*hosted.Zone, map[string]hosted.Sets) {
	m := s.dns.master
	zones, sets := map[string]*hosted.Zone{}, map[string]hosted.Sets{}
	for id, changed := range m.unsent.Sets {
		if n.dns.zones[id] {
			sets[id] = changed
		}
	}
	consider := func(candidates map[string]*hosted.Zone) {
		for id, z := range candidates {
			switch has, needs := n.dns.zones[id], z != nil && s.needsZone(n, z); {
			case needs && !has:
				zones[id], sets[id], n.dns.zones[id] = z, m.all.Sets[id], true
			case needs && m.unsent.Zones[id] != nil:
				zones[id] = z
			case has && !needs:
				zones[id] = nil
				delete(sets, id)
				delete(n.dns.zones, id)
			}
		}
	}
	if consider(m.unsent.Zones); review {
		consider(m.all.Zones)
	}
	n.dns.review = false
	return zones, sets
}

// needsZone reports whether anybody can ask the node about z.
func (s *Sender) needsZone(n *node, z *hosted.Zone) bool {
	if z.Private {
		return slices.ContainsFunc(z.Vpcs, func(id string) bool { return n.vpcs[id] != 0 })
	}
	if s.dns.master.all.Site.Publishes(z) {
		return true
	}
	for id := range n.vpcs {
		if doc := s.docs.vpcs[id]; doc != nil && doc.Doc.Account == z.Account {
			return true
		}
	}
	return false
}

// setDNSSite makes the hosted.Site again after a change of the domains, the hosts or their addresses.
func (s *Sender) setDNSSite() {
	m, hosts := s.dns.master, &s.docs.hosts.Doc
	s.mu.Lock()
	defer s.mu.Unlock()
	if m.all.Site != nil && s.dns.hostsRev == hosts.Rev && !s.dns.newAddrs {
		return
	}
	s.dns.hosts, s.dns.hostsRev, s.dns.newAddrs = maps.Clone(hosts.Hosts), hosts.Rev, false
	site := &hosted.Site{Domain: dns.CanonicalName(m.site.Domain), Region: strings.ToLower(m.site.Region),
		Assigned: m.assigned}
	for name, r := range s.dns.reports {
		if _, member := hosts.Hosts[name]; member && r.NameServer.IsValid() {
			site.NameServers = append(site.NameServers, r.NameServer)
		}
		replace(m.all.Hosts, m.unsent.Hosts, name, &hosted.Host{Addrs: r.Addrs})
	}
	slices.SortFunc(site.NameServers, netip.Addr.Compare)
	site.NameServers = slices.Compact(site.NameServers)
	ranges := map[netip.Prefix]bool{m.site.PublicRange: true, m.site.IPv6Range: true}
	for _, z := range hosts.Zones {
		ranges[z.PublicRange] = true
	}
	delete(ranges, netip.Prefix{})
	site.PublicRanges = slices.SortedFunc(maps.Keys(ranges), netip.Prefix.Compare)
	s.setReach(hosts, site.PublicRanges)
	if !reflect.DeepEqual(site, m.all.Site) {
		m.all.Site, m.unsent.Site = site, site
	}
}
