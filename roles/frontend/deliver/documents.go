package deliver

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"eucad/api/catalog"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/base/cpumodel"
	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

// documents are what hosts are told of VPCs and of each other. Those of VPCs
// with an instance on some host are kept, so that a change costs what it
// changes and not what the VPC holds.
type documents struct {
	site     cloud.Site
	troubles *trouble.List
	rows     *rowCache
	vpcs     map[string]*document
	of       map[string]string // VPC, by id of what is in one of vpcs
	hosts    plan.HostsMaster
	nodes    nodeRows
	hasHosts bool // they have been read, though there may be none
	begun    bool // those of all VPCs with an instance somewhere were made
}

// A document is a Vpc and who has a part of it.
type document struct {
	plan.VpcMaster
	on      map[string]int // interfaces, by host
	gateway string         // id of the internet gateway; "" for none
}

func newDocuments(site cloud.Site, t *trouble.List, rows *rowCache) documents {
	return documents{site: site, troubles: t, rows: rows, vpcs: map[string]*document{}, of: map[string]string{}}
}

// read brings the documents up to date with what d says has changed.
//
// In a document that is kept only what changed is put anew, for one row must not
// cost what a whole VPC does. It is built whole when it comes to be needed (an
// interface has a host now) or when what changed is no part of it (the VPC itself,
// a subnet). A row that is gone can't tell its VPC any more: ds.of remembers it.
func (ds *documents) read(ctx context.Context, rx store.Rx, d dirty) error {
	rev, err := rx.Rev(ctx)
	if err != nil {
		return err
	}
	for _, doc := range ds.vpcs {
		doc.Begin()
	}
	build := map[string]bool{}
	if !ds.begun {
		// A head must know of them before any node that has a part of them is
		// here: else it would stop passing on what it passed on so far.
		all, err := ec2.VpcsWithInstances(ctx, rx)
		if err != nil {
			return err
		}
		for _, id := range all {
			build[id] = true
		}
	}
	for id := range d.vpcs {
		if ds.vpcs[id] != nil {
			build[id] = true
		}
	}
	for _, id := range d.left {
		if v := ds.of[id]; v != "" {
			build[v] = true
		}
	}
	for id := range d.groups {
		if err := ds.readGroup(ctx, rx, id); ds.stops(id, err) {
			return err
		}
	}
	for id := range d.tables {
		if err := ds.readTable(ctx, rx, id); ds.stops(id, err) {
			return err
		}
	}
	for id := range d.acls {
		if err := ds.readACL(ctx, rx, id); ds.stops(id, err) {
			return err
		}
	}
	for id := range d.ifaces {
		vpc, err := ds.readIface(ctx, rx, id)
		if ds.stops(id, err) {
			return err
		}
		if vpc != "" {
			build[vpc] = true
		}
	}
	for id := range build {
		if err := ds.build(ctx, rx, id); ds.stops(id, err) {
			return err
		}
	}
	ds.begun = true
	for _, doc := range ds.vpcs {
		ds.putAlso(doc)
	}
	for _, doc := range ds.vpcs {
		// A pass may read more than one stretch of the change feed at one
		// revision of the store: each makes another document.
		doc.Seal(rev)
	}
	return nil
}

// stops reports whether err ends the pass. What has to do with one thing alone
// is noted: its document stays as it was, and the others go on.
func (ds *documents) stops(id string, err error) bool {
	if store.Unusable(err) {
		return true
	}
	ds.troubles.Note("the network plan of "+id, err, planFix)
	return false
}

// documentOf returns the document that a part is in, or else that of the VPC where
// its row says it is; nil when neither is kept.
func (ds *documents) documentOf(part, vpc string) *document {
	if doc := ds.vpcs[ds.of[part]]; doc != nil {
		return doc
	}
	return ds.vpcs[vpc]
}

// readGroup puts a group that has changed into its document, if that is kept.
func (ds *documents) readGroup(ctx context.Context, rx store.Rx, id string) error {
	g, ok, err := ec2.Groups.Find(ctx, rx, id)
	if err != nil {
		return err
	}
	if doc := ds.documentOf(id, g.VpcID); doc != nil {
		ds.putGroup(doc, id, g, ok)
	}
	return nil
}

// readTable puts a route table that has changed into its document, if that is kept.
func (ds *documents) readTable(ctx context.Context, rx store.Rx, id string) error {
	t, ok, err := ec2.RouteTables.Find(ctx, rx, id)
	if err != nil {
		return err
	}
	doc := ds.documentOf(id, t.VpcID)
	switch {
	case doc == nil:
	case ok:
		plan.Put(doc.Doc.Tables, &doc.Change().Tables, id, new(plan.NewTable(t)))
		ds.of[id] = doc.Doc.ID
	default:
		plan.Put(doc.Doc.Tables, &doc.Change().Tables, id, nil)
		delete(ds.of, id)
	}
	return nil
}

// readACL puts a network ACL that has changed into its document, if that is kept.
func (ds *documents) readACL(ctx context.Context, rx store.Rx, id string) error {
	a, ok, err := ec2.Acls.Find(ctx, rx, id)
	if err != nil {
		return err
	}
	doc := ds.documentOf(id, a.VpcID)
	switch {
	case doc == nil:
	case ok:
		plan.Put(doc.Doc.ACLs, &doc.Change().ACLs, id, new(plan.NewACL(a)))
		ds.of[id] = doc.Doc.ID
	default:
		plan.Put(doc.Doc.ACLs, &doc.Change().ACLs, id, nil)
		delete(ds.of, id)
	}
	return nil
}

// putAlso notes in a document which hosts have use for its VPC beside those with its
// interfaces: those with its NAT and local gateways, and those with interfaces of its peers,
// which reach it from there.
func (ds *documents) putAlso(doc *document) {
	want := plan.Parts[bool]{}
	if len(doc.on) > 0 {
		for _, n := range doc.Doc.Nats {
			want[ds.hosts.Doc.Outlet(n.Zone)] = true
		}
		for _, l := range doc.Doc.Sites {
			want[ds.hosts.Doc.SiteGateway(l.Site)] = true
		}
		for _, p := range doc.Doc.Peers {
			if other := ds.vpcs[p.Vpc]; other != nil {
				for host := range other.on {
					want[host] = true
				}
			}
		}
	}
	for id, v := range plan.Differences(doc.Doc.Also, want) {
		plan.Put(doc.Doc.Also, &doc.Change().Also, id, v)
	}
}

// readIface puts an interface that has changed into its document. It returns the
// VPC of one that has a host and no document yet.
func (ds *documents) readIface(ctx context.Context, rx store.Rx, id string) (vpc string, err error) {
	n, ok, err := ds.rows.interfaces.find(ctx, rx, id)
	if store.Damaged(err) {
		if recovered, failed := elb.RecoverInterface(ctx, rx, id); failed == nil {
			n, ok, err = recovered, true, nil
		}
	}
	if err != nil {
		return "", err
	}
	doc := ds.documentOf(id, n.VpcID)
	if !ok {
		if doc != nil {
			ds.putIface(doc, id, plan.Iface{}, false)
		}
		return "", nil
	}
	iface, err := ds.iface(ctx, rx, n)
	switch {
	case err != nil:
		return "", err
	case doc != nil:
		ds.putIface(doc, id, iface, true)
	case iface.Host != "":
		return n.VpcID, nil
	}
	return "", nil
}

// iface reads what belongs to an interface.
func (ds *documents) iface(ctx context.Context, rx store.Rx, n cloud.Interface) (plan.Iface, error) {
	as, err := ds.rows.addressesOf(ctx, rx, n.ID)
	if err != nil {
		return plan.Iface{}, err
	}
	host, rate := n.Balancer.Host, uint64(0)
	if n.InstanceID != "" {
		i, ok, err := ds.rows.instances.find(ctx, rx, n.InstanceID)
		if err != nil {
			return plan.Iface{}, err
		}
		if ok && i.Holds() {
			host, rate = i.Node, cloud.ShareOf(i.Type, i.CPUs, i.Devices.Model).Network
		}
	}
	return plan.NewIface(ds.site, n, as, host, rate), nil
}

func (ds *documents) putGroup(doc *document, id string, g cloud.Group, ok bool) {
	u := doc.Change()
	if !ok {
		plan.Put(doc.Doc.Groups, &u.Groups, id, nil)
		delete(ds.of, id)
		return
	}
	plan.Put(doc.Doc.Groups, &u.Groups, id, new(plan.NewGroup(g)))
	ds.of[id] = doc.Doc.ID
}

func (ds *documents) putIface(doc *document, id string, n plan.Iface, ok bool) {
	if was := doc.Doc.Ifaces[id].Host; was != "" {
		if doc.on[was]--; doc.on[was] == 0 {
			delete(doc.on, was)
		}
	}
	u := doc.Change()
	if !ok {
		plan.Put(doc.Doc.Ifaces, &u.Ifaces, id, nil)
		delete(ds.of, id)
		return
	}
	if n.Host != "" {
		doc.on[n.Host]++
	}
	plan.Put(doc.Doc.Ifaces, &u.Ifaces, id, &n)
	ds.of[id] = doc.Doc.ID
}

// build reads a VPC whole.
func (ds *documents) build(ctx context.Context, rx store.Rx, id string) error {
	v, ok, err := ec2.Vpcs.Find(ctx, rx, id)
	if err != nil {
		return err
	}
	if !ok {
		ds.forget(id)
		return nil
	}
	parts, err := ec2.VpcParts(ctx, rx, v)
	if err != nil {
		return err
	}
	groups, err := ec2.GroupsOfVpc(ctx, rx, id)
	if err != nil {
		return err
	}
	ifaces, err := ec2.InterfacesOfVpc(ctx, rx, id)
	if err != nil {
		return err
	}
	addresses, err := ec2.AddressesOfVpc(ctx, rx, id)
	if err != nil {
		return err
	}
	places, err := ec2.InstancesOfVpc(ctx, rx, id)
	if err != nil {
		return err
	}
	of := map[string][]cloud.Address{}
	for _, a := range addresses {
		of[a.InterfaceID] = append(of[a.InterfaceID], a)
	}
	at := make(map[string]ec2.Place, len(places))
	for _, p := range places {
		at[p.ID] = p
	}
	base := uint64(0)
	if old := ds.vpcs[id]; old != nil {
		base = old.Rev()
		ds.forget(id)
	}
	doc := &document{on: map[string]int{}, gateway: parts.Gateway.ID}
	doc.Doc = *plan.NewVpc(ds.site, parts)
	doc.Doc.AWSNames = plan.NewAWSNames(v.AWSNames, catalog.Names(), ds.site.Region)
	doc.Anew(base)
	ds.vpcs[id] = doc
	for _, part := range doc.parts() {
		ds.of[part] = id
	}
	for _, g := range groups {
		ds.putGroup(doc, g.ID, g, true)
	}
	for _, n := range ifaces {
		host, rate := n.Balancer.Host, uint64(0)
		if p, ok := at[n.InstanceID]; ok {
			host, rate = p.Node, cloud.ShareOf(p.Type, p.CPUs, p.DeviceModel).Network
		}
		ds.putIface(doc, n.ID, plan.NewIface(ds.site, n, of[n.ID], host, rate), true)
	}
	return ds.recoverBalancers(ctx, rx, doc)
}

// recoverBalancers adds the ports of load balancer nodes whose interfaces were left out because they cannot be read.
func (ds *documents) recoverBalancers(ctx context.Context, rx store.Rx, doc *document) error {
	ids, err := elb.NodeIDsIn(ctx, rx, doc.Doc.ID)
	for _, id := range ids {
		if _, ok := doc.Doc.Ifaces[id]; !ok {
			if _, err := ds.readIface(ctx, rx, id); ds.stops(id, err) {
				return err
			}
		}
	}
	return err
}

// parts returns the ids of what is in the VPC, but for groups and interfaces.
func (doc *document) parts() []string {
	out := slices.AppendSeq([]string{doc.gateway, doc.Doc.Egress}, maps.Keys(doc.Doc.Tables))
	out = slices.AppendSeq(out, maps.Keys(doc.Doc.ACLs))
	out = slices.AppendSeq(out, maps.Keys(doc.Doc.Sites))
	for _, sub := range doc.Doc.Subnets {
		out = append(out, sub.ID)
	}
	for _, n := range doc.Doc.Nats {
		out = append(out, n.ID)
	}
	for _, l := range doc.Doc.Logs {
		out = append(out, l.ID)
	}
	return slices.DeleteFunc(out, func(id string) bool { return id == "" })
}

// forget drops the document of a VPC.
func (ds *documents) forget(id string) {
	doc := ds.vpcs[id]
	if doc == nil {
		return
	}
	for g := range doc.Doc.Groups {
		delete(ds.of, g)
	}
	for n := range doc.Doc.Ifaces {
		delete(ds.of, n)
	}
	for _, part := range doc.parts() {
		delete(ds.of, part)
	}
	delete(ds.vpcs, id)
}

// concerns reports whether a host must know of the VPC: it has a part of it, or
// is the gateway of a zone that has and passes its packets on.
func (doc *document) concerns(hosts *plan.Hosts, host string) bool {
	if doc.on[host] > 0 || doc.Doc.Also[host] {
		return true
	}
	if !hosts.IsGateway(host) {
		return false
	}
	zone := hosts.Hosts[host].Zone
	near, far := false, false
	see := func(other string) {
		same := hosts.Hosts[other].Zone == zone
		near, far = near || same, far || !same
	}
	for other := range doc.on {
		see(other)
	}
	for other := range doc.Doc.Also {
		see(other)
	}
	return near && (far || hosts.Zones[zone].Regime == plan.Head)
}

// setHosts takes who is in the cloud now, at this revision of the store.
func (ds *documents) setHosts(
	hosts plan.Parts[plan.Host], zones plan.Parts[plan.Zone], sites plan.Parts[cloud.SiteNetwork],
	baselines plan.Parts[cpumodel.CPU], rev uint64,
) {
	ds.hasHosts = true
	doc := &ds.hosts.Doc
	h, z := plan.Differences(doc.Hosts, hosts), plan.Differences(doc.Zones, zones)
	s := plan.DifferencesFunc(doc.Sites, sites, func(a, b cloud.SiteNetwork) bool { return reflect.DeepEqual(a, b) })
	if len(h)+len(z)+len(s) == 0 {
		return
	}
	u := ds.hosts.Change()
	u.Hosts, u.Zones, u.Sites = h, z, s
	u.Baselines, doc.Baselines = plan.Differences(doc.Baselines, baselines), baselines // they change only with hosts
	doc.Hosts, doc.Zones, doc.Sites = hosts, zones, sites
	ds.hosts.Seal(rev)
}
