package deliver

import (
	"cmp"
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"eucad/net/dns/hosted"
	"eucad/net/dns/record"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
	"eucad/store/module/rds"
	"eucad/store/module/route53"
)

// A dnsMaster is the DNS data of the whole cloud. Only the Sender's pass uses it.
type dnsMaster struct {
	site   cloud.Site
	loaded bool
	rev    uint64
	all    hosted.Data

	assigned   map[string]string   // see hosted.Site
	balancers  map[string][]string // names by ARN
	databases  map[string][]string // names by ID
	databaseOf map[string]string   // IDs by name

	unread  map[store.Kind][]string
	unsent  hosted.Data
	changes []string // the IDs of the Route 53 changes in unsent
}

func newDNSMaster(site cloud.Site) *dnsMaster {
	return &dnsMaster{site: site, all: newDNSData(), unsent: newDNSData(), balancers: map[string][]string{},
		databases: map[string][]string{}, databaseOf: map[string]string{}, unread: map[store.Kind][]string{}}
}

func newDNSData() (d hosted.Data) {
	d.Merge(hosted.Data{}) // makes the maps
	return d
}

// follow reads the rows that a stretch of the change feed names. It waits for the last stretch, because an earlier one
// can end in the middle of a change batch.
func (m *dnsMaster) follow(ctx context.Context, rx store.Rx, changes []store.Change) (err error) {
	for _, c := range changes {
		switch c.Kind {
		case route53.KindZone, route53.KindRecord, route53.KindChange, route53.KindDomain, route53.KindHealthCheck,
			elb.KindLoadBalancer, rds.KindDatabase:
			m.unread[c.Kind] = append(m.unread[c.Kind], c.ID)
		case route53.KindStatus:
			m.unread[route53.KindHealthCheck] = append(m.unread[route53.KindHealthCheck], c.ID)
		}
	}
	if len(changes) == changesMax || m.current() {
		return nil
	}
	if !m.loaded {
		if err := m.listAll(ctx, rx); err != nil {
			return err
		}
	}
	for _, r := range []struct {
		kind store.Kind
		read func(context.Context, store.Rx, []string) error
	}{
		{route53.KindDomain, m.readDomains}, {route53.KindZone, m.readZones}, {route53.KindRecord, m.readRecords},
		{route53.KindHealthCheck, m.readChecks}, {elb.KindLoadBalancer, m.readBalancers},
		{rds.KindDatabase, m.readDatabases}, {route53.KindChange, m.readChanges},
	} {
		if ids, ok := m.unread[r.kind]; ok {
			if err := r.read(ctx, rx, slices.Compact(slices.Sorted(slices.Values(ids)))); err != nil {
				return err
			}
		}
	}
	if m.rev, err = rx.Rev(ctx); err == nil {
		m.loaded = true
		clear(m.unread)
	}
	return err
}

// current reports whether m holds the data of one revision.
func (m *dnsMaster) current() bool { return m.loaded && len(m.unread) == 0 }

// listAll marks everything as unread.
func (m *dnsMaster) listAll(ctx context.Context, rx store.Rx) error {
	zones, err1 := route53.Zones.All(ctx, rx)
	checks, err2 := route53.HealthChecks.All(ctx, rx)
	balancers, err3 := elb.LoadBalancers.All(ctx, rx)
	changes, err4 := route53.PendingChanges(ctx, rx)
	databases, err5 := rds.ListDatabases(ctx, rx, false)
	add := func(kind store.Kind, id string) { m.unread[kind] = append(m.unread[kind], id) }
	add(route53.KindDomain, "")
	for _, z := range zones {
		add(route53.KindZone, z.ID)
	}
	for _, c := range checks {
		add(route53.KindHealthCheck, c.ID)
	}
	for _, b := range balancers {
		add(elb.KindLoadBalancer, b.ARN)
	}
	for _, c := range changes {
		add(route53.KindChange, c.ID)
	}
	for _, d := range databases {
		add(rds.KindDatabase, d.ID)
	}
	return cmp.Or(err1, err2, err3, err4, err5)
}

// replace sets or removes an entry, and notes that in unsent if hosts would see a difference.
func replace[T any](all, unsent map[string]*T, id string, v *T) {
	if reflect.DeepEqual(all[id], v) {
		return
	}
	if all[id], unsent[id] = v, v; v == nil {
		delete(all, id)
	}
}

func (m *dnsMaster) readDomains(ctx context.Context, rx store.Rx, _ []string) error {
	domains, err := route53.Domains.All(ctx, rx)
	m.assigned = map[string]string{}
	for _, d := range domains {
		m.assigned[d.Name] = d.AccountID
	}
	for _, name := range route53.CloudDomains(m.site) {
		m.assigned[name] = ""
	}
	m.all.Site = nil // see setDNSSite
	return err
}

// readZones also reads the records of a zone that is new to m.
func (m *dnsMaster) readZones(ctx context.Context, rx store.Rx, ids []string) error {
	rows, err := route53.Zones.Among(ctx, rx, ids)
	if err != nil {
		return err
	}
	for _, id := range ids {
		z := rows[id]
		if z == nil {
			replace(m.all.Zones, m.unsent.Zones, id, nil)
			delete(m.all.Sets, id)
			continue
		}
		if m.all.Zones[id] == nil {
			records, err := route53.RecordsOf(ctx, rx, id)
			if err != nil {
				return err
			}
			m.all.Sets[id] = make(hosted.Sets, len(records))
			for _, r := range records {
				m.all.Sets[id][r.ID()] = &r.Set
			}
		}
		replace(m.all.Zones, m.unsent.Zones, id,
			&hosted.Zone{Name: z.Name, Account: z.AccountID, Created: z.Created, Private: z.Private, Vpcs: z.Vpcs})
	}
	return nil
}

func (m *dnsMaster) readRecords(ctx context.Context, rx store.Rx, ids []string) error {
	rows, err := route53.Records.Among(ctx, rx, ids)
	if err != nil {
		return err
	}
	for _, id := range ids {
		zone, _ := route53.ParseRecordID(id)
		if m.all.Zones[zone] == nil {
			continue
		}
		var set *record.Set
		if r := rows[id]; r != nil {
			set = &r.Set
		}
		if m.unsent.Sets[zone] == nil {
			m.unsent.Sets[zone] = hosted.Sets{}
		}
		replace(m.all.Sets[zone], m.unsent.Sets[zone], id, set)
	}
	return nil
}

func (m *dnsMaster) readChecks(ctx context.Context, rx store.Rx, ids []string) error {
	rows, err1 := route53.HealthChecks.Among(ctx, rx, ids)
	statuses, err2 := route53.Statuses.Among(ctx, rx, ids)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	for _, id := range ids {
		var check *hosted.Check
		if r := rows[id]; r != nil {
			check = &hosted.Check{HealthCheck: r.Config, Failing: statuses[id] != nil && !statuses[id].Healthy()}
		}
		replace(m.all.Checks, m.unsent.Checks, id, check)
	}
	return nil
}

func (m *dnsMaster) readBalancers(ctx context.Context, rx store.Rx, arns []string) error {
	for _, arn := range arns {
		n, ok, err := elb.NamesOf(ctx, rx, arn)
		if store.Unusable(err) {
			return err
		} else if err != nil { // the store has noted it
			continue
		}
		var names []string
		if ok {
			names = append(n.Former, n.DNSName)
		}
		for _, name := range m.balancers[arn] {
			if !slices.Contains(names, name) { // a new Classic Load Balancer can have a deleted one's ARN
				replace(m.all.Balancers, m.unsent.Balancers, dns.CanonicalName(name), nil)
			}
		}
		for _, name := range names {
			replace(m.all.Balancers, m.unsent.Balancers, dns.CanonicalName(name),
				&hosted.Balancer{Addrs: n.Addrs, Zonal: n.Zones, Healthy: n.Healthy})
		}
		if m.balancers[arn] = names; !ok {
			delete(m.balancers, arn)
		}
	}
	return nil
}

func (m *dnsMaster) readChanges(ctx context.Context, rx store.Rx, ids []string) error {
	rows, err := route53.Changes.Among(ctx, rx, ids)
	for id, c := range rows {
		if c.Pending {
			m.changes = append(m.changes, id)
		}
	}
	return err
}

// AnswerDNS returns what a name server answers from a zone as rx sees it, for Route 53's TestDNSAnswer.
func AnswerDNS(
	ctx context.Context, rx store.Rx, region, zoneID, name, kind string,
) (rcode string, values []string, _ error) {
	m := newDNSMaster(cloud.Site{})
	if err := m.readZones(ctx, rx, []string{zoneID}); err != nil {
		return "", nil, err
	}
	if err := m.readReferences(ctx, rx, zoneID); err != nil {
		return "", nil, err
	}
	var c hosted.Catalog
	c.Apply(m.all, hosted.Data{Site: &hosted.Site{Region: region}})
	a := c.LookupIn(zoneID, name, dns.StringToType[kind])
	for _, rr := range a.Records {
		values = append(values, strings.TrimPrefix(rr.String(), rr.Header().String()))
	}
	return dns.RcodeToString[a.Rcode], values, nil
}

// readReferences reads the health checks and load balancers that a zone's records depend on.
func (m *dnsMaster) readReferences(ctx context.Context, rx store.Rx, zoneID string) error {
	checks, targets := map[string]bool{}, map[string]bool{}
	for _, s := range m.all.Sets[zoneID] {
		if checks[s.HealthCheck] = true; s.Alias != nil && s.Alias.ZoneID != zoneID {
			targets[s.Alias.Name], targets[record.Parent(s.Alias.Name)] = true, true
		}
	}
	if err := m.readChecks(ctx, rx, slices.Collect(maps.Keys(checks))); err != nil {
		return err
	}
	var children, arns []string
	for _, c := range m.all.Checks {
		children = append(children, c.Children...)
	}
	if err := m.readChecks(ctx, rx, children); err != nil || len(targets) == 0 {
		return err
	}
	balancers, err := elb.LoadBalancers.All(ctx, rx)
	isTarget := func(name string) bool { return targets[dns.CanonicalName(name)] }
	for _, b := range balancers {
		if isTarget(b.DNSName) || slices.ContainsFunc(b.FormerNames, isTarget) {
			arns = append(arns, b.ARN)
		}
	}
	return cmp.Or(err, m.readBalancers(ctx, rx, arns))
}
