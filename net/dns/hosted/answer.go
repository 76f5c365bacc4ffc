package hosted

import (
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"eucad/net/dns/record"
)

// A View is who asks: a VPC and its account. The zero View is the public.
type View struct {
	Vpc, Account string
	Peers        []string                       // the VPCs that Vpc is peered with
	Addrs        func(name string) []netip.Addr // of the VPC's own names, for aliases of its endpoints; may be nil

	// Steps, unless it is nil, adds up the work of the lookups for one question, which then share one limit.
	Steps *int
}

// An Answer is what one zone has for one name. The caller owns its records, and follows a CNAME among them.
type Answer struct {
	Rcode                    int
	Records, Authority, Glue []dns.RR
	Referral                 bool // the name is delegated to the servers in Authority
}

// Lookup answers for a fully qualified name, whose case the records keep. It returns false for a name that is not
// hosted in this view.
func (c *Catalog) Lookup(v View, asked string, kind uint16) (Answer, bool) {
	c.mu.RLock()
	defer c.mu.RUnlock()
	site := c.data.Site
	if site == nil {
		return Answer{}, false
	}
	q := c.newQuery(asked, kind)
	if q.view = v; v.Steps != nil {
		q.steps = *v.Steps
		defer func() { *v.Steps = q.steps }()
	}
	if db := c.data.Databases[q.name]; db != nil {
		return q.database(db), true
	}
	if a, ok := q.cloudName(); ok {
		return a, true
	}
	if z := c.zoneFor(v, q.name); z != nil {
		if kind == dns.TypeDS && q.name == z.Name { // it belongs to the parent (RFC 4035, section 3.1.4.1)
			if parent := c.zoneFor(v, record.Parent(q.name)); parent != nil && parent.sets[q.name] != nil {
				z = parent
			}
		}
		return q.inZone(z), true
	}
	// A VPC asks the site's resolvers for the rest, because the site may not have delegated the domain.
	if domain, owner := site.domainOf(q.name); v.Vpc == "" && (owner != "" || record.Within(domain, site.Domain)) {
		return q.inBareDomain(domain), true
	}
	return Answer{}, false
}

// LookupIn answers from the zone with this ID, whoever may see it.
func (c *Catalog) LookupIn(zoneID, asked string, kind uint16) Answer {
	c.mu.RLock()
	defer c.mu.RUnlock()
	q, z := c.newQuery(asked, kind), c.zones[zoneID]
	if z == nil || !record.Within(q.name, z.Name) {
		return Answer{Rcode: dns.RcodeRefused}
	}
	return q.inZone(z)
}

// zoneFor returns the zone that answers for name, or nil. As on AWS, a private zone hides all public ones.
func (c *Catalog) zoneFor(v View, name string) *zone {
	site := c.data.Site
	domain, owner := site.domainOf(name)
	if z := c.closest(v.Vpc, v.Account, name); z != nil {
		return z
	}
	if z := c.closest(owner, owner, name); z != nil && (owner == v.Account || site.Publishes(z.Zone)) {
		return z
	}
	if domain == "" {
		return c.closest(v.Account, v.Account, name)
	}
	return nil
}

// closest returns the innermost zone of a scope around name. It does not look above a domain that the account does not
// own, so a zone such as "com" hides nobody else's names.
func (c *Catalog) closest(scope, account, name string) *zone {
	for ; scope != "" && name != ""; name = record.Parent(name) {
		if zones := c.byName[zoneKey{scope, name}]; len(zones) > 0 {
			return zones[0]
		}
		if owner, ok := c.data.Site.owner(name); ok && owner != account {
			break
		}
	}
	return nil
}

// A query is the state of one lookup, which holds the Catalog's read lock.
type query struct {
	*Catalog
	view        View
	asked, name string // the latter in lower case
	kind        uint16
	steps       int // see maxSteps
}

func (c *Catalog) newQuery(asked string, kind uint16) *query {
	return &query{Catalog: c, asked: asked, name: strings.ToLower(asked), kind: kind}
}

// inZone follows RFC 1034, section 4.3.2.
func (q *query) inZone(z *zone) Answer {
	if cut := z.delegation(q.name); cut != "" && (cut != q.name || q.kind != dns.TypeDS) {
		return q.referral(z, cut)
	}
	byType, exists := q.find(z, q.name)
	kind := q.kind
	switch {
	case byType[dns.TypeCNAME] != nil:
		kind = dns.TypeCNAME
	case kind == dns.TypeANY && len(byType) > 0: // one set is enough (RFC 8482, section 4.1)
		kind = slices.Min(slices.Collect(maps.Keys(byType)))
	}
	records, err := q.route(z, byType[kind], kind, 0)
	if err != nil {
		return Answer{Rcode: dns.RcodeServerFailure}
	}
	if len(records) > 0 {
		return Answer{Records: named(q.asked, records)}
	}
	// Resolvers pass through the names above an inner zone, and take NXDOMAIN to deny all below them (RFC 8020).
	exists = exists || q.scopes[q.view.Vpc][q.name] > 0 || !z.Private && q.scopes[z.Account][q.name] > 0
	return negative(exists, q.exactly(z, z.Name, dns.TypeSOA))
}

// find returns the sets of name, or those of the wildcard at its closest existing ancestor (RFC 4592).
func (q *query) find(z *zone, name string) (byType map[uint16][]*set, exists bool) {
	if q.steps++; z.names[name] == 0 {
		for len(name) > len(z.Name) && z.names[name] == 0 {
			name = record.Parent(name)
			q.steps++
		}
		name = "*." + name
	}
	return z.sets[name], z.names[name] > 0
}

// delegation returns the outermost name between the apex and name that has NS records, or "".
func (z *zone) delegation(name string) (cut string) {
	for ; len(name) > len(z.Name); name = record.Parent(name) {
		if z.sets[name][dns.TypeNS] != nil {
			cut = name
		}
	}
	return cut
}

// enoughGlue ends the addresses of a referral, which could otherwise have hundreds for each of hundreds of servers.
const enoughGlue = 64

func (q *query) referral(z *zone, cut string) Answer {
	a := Answer{Referral: true, Authority: q.exactly(z, cut, dns.TypeNS)}
	for _, rr := range a.Authority {
		if len(a.Glue) >= enoughGlue {
			break
		}
		for _, kind := range []uint16{dns.TypeA, dns.TypeAAAA} {
			a.Glue = append(a.Glue, q.exactly(z, rr.(*dns.NS).Ns, kind)...)
		}
	}
	return a
}

// exactly returns records that accompany an answer, which can do without those that fail.
func (q *query) exactly(z *zone, name string, kind uint16) []dns.RR {
	records, _ := q.route(z, z.sets[name][kind], kind, 0)
	return named(name, records)
}

// negative returns NODATA or NXDOMAIN (RFC 2308).
func negative(exists bool, soa []dns.RR) Answer {
	for _, rr := range soa {
		rr.Header().Ttl = min(rr.Header().Ttl, rr.(*dns.SOA).Minttl)
	}
	if exists {
		return Answer{Authority: soa}
	}
	return Answer{Rcode: dns.RcodeNameError, Authority: soa}
}

// named returns copies of the records in random order, with this name and their lowest TTL (RFC 2181, section 5.2).
func named(name string, records []dns.RR) []dns.RR {
	ttl := ^uint32(0)
	for _, rr := range records {
		ttl = min(ttl, rr.Header().Ttl)
	}
	out := shuffled(records)
	for i, rr := range out {
		out[i] = dns.Copy(rr)
		out[i].Header().Name, out[i].Header().Ttl = name, ttl
	}
	return out
}
