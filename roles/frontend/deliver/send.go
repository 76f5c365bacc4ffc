package deliver

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"strings"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// dirty is what a stretch of the change feed concerns.
type dirty struct {
	instances, vpcs, groups, ifaces map[string]bool
	tables, acls                    map[string]bool
	strays                          map[string]bool     // keys
	hosts                           bool                // who is in the cloud, or how they reach each other
	left                            []string            // what may have left its VPC
	volumes                         []string            // that are deleted
	ended                           map[string][]string // volumes that are to be deleted, by node
	next                            uint64              // revision that was read up to
	more                            bool
}

func newDirty() dirty {
	return dirty{instances: map[string]bool{}, vpcs: map[string]bool{}, groups: map[string]bool{},
		ifaces: map[string]bool{}, tables: map[string]bool{}, acls: map[string]bool{}, strays: map[string]bool{},
		ended: map[string][]string{}}
}

// concerned finds the instances and the parts of VPCs whose plan changes may
// differ. A row that cannot be read concerns nobody.
func (s *Sender) concerned(ctx context.Context, rx store.Rx, changes []store.Change) (dirty, error) {
	d := newDirty()
	if err := preload(ctx, rx, changes); err != nil {
		return d, err
	}
	seen := map[store.Change]bool{}
	for _, c := range changes {
		switch c.Kind {
		case ec2.KindInstance: // each of its changes counts, because only the first can be its start
			if !s.onlyStarted(ctx, rx, c) {
				d.instances[c.ID] = true
			}
		}
		c.Rev = 0 // a row that changed many times is read once
		if seen[c] {
			continue
		}
		seen[c] = true
		if err := s.balancers.Note(ctx, rx, c); store.Unusable(err) {
			return d, err
		}
		switch c.Kind {
		case store.KindTag:
			if cloud.ResourceType(c.ID) == "instance" {
				d.instances[c.ID] = true
			}
		case ec2.KindInterface:
			d.ifaces[c.ID] = true
			n, ok, err := s.rows.interfaces.find(ctx, rx, c.ID)
			if store.Unusable(err) {
				return d, err
			}
			if ok && n.InstanceID != "" { // else its instance changed too
				d.instances[n.InstanceID] = true
			}
		case ec2.KindStray:
			d.strays[c.ID] = true
		case ec2.KindGroup:
			d.groups[c.ID] = true
		case ec2.KindVolume:
			v, ok, err := s.rows.volumes.find(ctx, rx, c.ID)
			if store.Unusable(err) {
				return d, err
			}
			switch {
			case err != nil: // the store has noted it
			case !ok:
				d.volumes = append(d.volumes, c.ID)
			case v.State == cloud.VolumeDeleting:
				d.ended[v.Node] = append(d.ended[v.Node], v.ID)
			default:
				for _, a := range v.Attachments() {
					d.instances[a.InstanceID] = true
				}
			}
		case ec2.KindSubnet:
			sub, ok, err := ec2.Subnets.Find(ctx, rx, c.ID)
			switch {
			case store.Unusable(err):
				return d, err
			case err != nil: // the store has noted it
			case ok:
				d.vpcs[sub.VpcID] = true
			default:
				d.left = append(d.left, c.ID)
			}
		case ec2.KindRouteTable:
			d.tables[c.ID] = true
		case ec2.KindAcl:
			d.acls[c.ID] = true
		case ec2.KindGateway:
			g, _, err := ec2.Gateways.Find(ctx, rx, c.ID)
			if store.Unusable(err) {
				return d, err
			}
			d.vpcs[g.VpcID], d.left = true, append(d.left, c.ID)
		case ec2.KindEgressGateway:
			g, _, err := ec2.EgressGateways.Find(ctx, rx, c.ID)
			if store.Unusable(err) {
				return d, err
			}
			d.vpcs[g.VpcID], d.left = true, append(d.left, c.ID)
		case ec2.KindNatGateway:
			g, _, err := ec2.NatGateways.Find(ctx, rx, c.ID)
			if store.Unusable(err) {
				return d, err
			}
			d.vpcs[g.VpcID], d.left = true, append(d.left, c.ID)
		case ec2.KindSiteAssociation:
			a, _, err := ec2.SiteAssociations.Find(ctx, rx, c.ID)
			if store.Unusable(err) {
				return d, err
			}
			d.vpcs[a.VpcID], d.left = true, append(d.left, c.ID)
		case ec2.KindSiteGrant: // a deleted one takes its association along
			g, _, err := ec2.SiteGrants.Find(ctx, rx, c.ID)
			if store.Unusable(err) {
				return d, err
			}
			d.vpcs[g.VpcID] = true
		case ec2.KindFlowLog:
			l, _, err := ec2.FlowLogs.Find(ctx, rx, c.ID)
			if store.Unusable(err) {
				return d, err
			}
			d.vpcs[l.VpcID], d.left = true, append(d.left, c.ID)
		case ec2.KindPeering:
			p, _, err := ec2.Peerings.Find(ctx, rx, c.ID)
			if store.Unusable(err) {
				return d, err
			}
			d.vpcs[p.Requester.VpcID], d.vpcs[p.Accepter.VpcID] = true, true
		case ec2.KindVpc:
			d.vpcs[c.ID] = true
			in, err := ec2.InstancesOfVpc(ctx, rx, c.ID) // their metadata lists its address ranges
			if store.Unusable(err) {
				return d, err
			}
			for _, i := range in {
				d.instances[i.ID] = true
			}
		case ec2.KindNode, ec2.KindCluster, ec2.KindSiteNetwork:
			d.hosts = true
		}
	}
	return d, nil
}

// preload announces the instances that changed. Most volumes and interfaces that changed are theirs.
func preload(ctx context.Context, rx store.Rx, changes []store.Change) error {
	var ids []string
	for _, c := range changes {
		if c.Kind == ec2.KindInstance {
			ids = append(ids, c.ID)
		}
	}
	return ec2.Preload(ctx, rx, ids)
}

// planFix is what can be done for a thing that its host cannot be told of. The
// host goes on with what it was told before.
const planFix = "run eucad check to find the damage in the database; eucad restore restores a backup"

// send delivers to each node (or those named in only, which get their whole plan)
// what concerns it of the changes that find returns; nil means that there are none.
// find runs at the start of the first transaction, and must bring s.rows up to date.
//
// Instances come first: with them their interfaces come to a host or leave it,
// which the documents of their VPCs must tell in the same batch. What a node does
// not take is not kept for it: it is told its whole plan again.
func (s *Sender) send(ctx context.Context, only []string, find func(store.Rx) (*dirty, error)) error {
	var nodes map[string]*node
	batches := map[string]*plan.Batch{}
	starts := map[string]uint64{} // instance → boot
	to := func(name string) *plan.Batch {
		if batches[name] == nil {
			batches[name] = &plan.Batch{}
		}
		return batches[name]
	}
	// Most passes take one transaction: after any commit, the next one starts with an empty page cache.
	var d *dirty
	var unread []string // instances
	for d == nil || len(unread) > 0 {
		err := s.db.Read(ctx, func(rx store.Rx) (err error) {
			if d != nil {
				s.rows.reset()
			} else if d, err = find(rx); err != nil || d == nil {
				return err
			} else {
				nodes, unread = s.joined(only), slices.Sorted(maps.Keys(d.instances))
			}
			part := unread[:min(len(unread), batchMax)]
			if err := ec2.Preload(ctx, rx, part); err != nil {
				return err
			}
			for _, id := range part {
				err := s.addInstance(ctx, rx, id, *d, nodes, starts, to)
				if store.Unusable(err) {
					return err
				}
				s.db.Troubles().Note("the plan of "+id, err, planFix)
			}
			if unread = unread[len(part):]; len(unread) > 0 {
				return nil
			}
			if err := s.addStrays(ctx, rx, *d, nodes, to); err != nil {
				return err
			}
			return s.readNetwork(ctx, rx, *d)
		})
		if err != nil {
			clear(s.starts) // some were not sent
		}
		if err != nil || d == nil {
			return err
		}
	}
	s.addNetwork(nodes, only != nil, to)
	s.balancers.Add(only, to)
	for name := range nodes {
		if len(d.volumes) > 0 {
			to(name).Drop = d.volumes
		}
		if len(d.ended[name]) > 0 {
			to(name).Ended = d.ended[name]
		}
	}
	if s.opt.Started != nil {
		s.opt.Started(starts, s.db.Now()) // a report may come before Deliver returns
	}
	for name := range nodes {
		if only != nil && nodes[name] != nil {
			to(name).Full = true
		}
	}
	for name, n := range s.begun() {
		b := batches[name]
		if b == nil {
			continue
		}
		b.Rev = d.next
		s.withhold(b)
		s.noteForDNS(n, b)
		if err := n.Deliver(*b); err != nil {
			slog.Warn("resending the full plan to a node", "node", name, "err", err)
			s.resend(n)
		}
	}
	return nil
}

// addInstance adds to its node's batch what has become of an instance. It notes
// which interfaces that concerns, and which start the node is told of.
func (s *Sender) addInstance(ctx context.Context, rx store.Rx, id string, d dirty, nodes map[string]*node,
	starts map[string]uint64, to func(string) *plan.Batch) error {
	delete(s.starts, id)
	i, ok, err := s.rows.instances.find(ctx, rx, id)
	if err != nil {
		return err
	}
	for _, n := range i.Interfaces {
		d.ifaces[n] = true // whether its host has it on its hands
	}
	switch {
	case s.holds.accounts[i.AccountID]:
		return nil
	case i.Fencing: // its node is told when no other has it
		if s.opt.Fencing != nil {
			s.opt.Fencing()
		}
		return nil
	case i.Preempting: // its node is told when there is room
		return nil
	case !ok || nodes[i.Node] == nil && nodes[i.Next()] == nil:
		return nil
	case i.State == cloud.Terminated:
		to(i.Node).Forget = append(to(i.Node).Forget, id)
		return nil
	}
	m, err := s.readMachine(ctx, rx, i)
	if err != nil {
		return err
	}
	if m.NVRAM, err = ec2.NVRAMToStart(ctx, rx, i); err != nil {
		return err
	}
	if err := s.addMemoryKey(ctx, rx, &m); err != nil {
		return err
	}
	if next := i.Next(); nodes[next] != nil {
		to(next).Machines = append(to(next).Machines, m.Arriving(i.Node))
	}
	if nodes[i.Node] == nil {
		return nil
	}
	to(i.Node).Machines = append(to(i.Node).Machines, m)
	if i.State == cloud.Pending {
		starts[id] = i.Boot
		s.starts.add(i, &m)
	}
	return nil
}

// addStrays adds to the batches which copies of instances are over, and which
// need not be named any more.
func (s *Sender) addStrays(
	ctx context.Context, rx store.Rx, d dirty, nodes map[string]*node, to func(string) *plan.Batch,
) error {
	for key := range d.strays {
		id, name, _ := strings.Cut(key, "/")
		if nodes[name] == nil {
			continue
		}
		stray, ok, err := ec2.Strays.Find(ctx, rx, key)
		if err != nil {
			return err
		}
		if ok {
			to(name).Machines = append(to(name).Machines, plan.NewStray(stray))
			continue
		}
		i, _, err := s.rows.instances.find(ctx, rx, id)
		if err != nil {
			return err
		}
		if i.Node != name && i.Next() != name { // it may be back already, or migrating back
			to(name).Forget = append(to(name).Forget, id)
		}
	}
	return nil
}

// readMachine reads the rows of i and translates them.
func (s *Sender) readMachine(ctx context.Context, rx store.Rx, i cloud.Instance) (plan.Machine, error) {
	r := plan.InstanceRows{Instance: i}
	var err error
	if r.Instance.UserData, err = ec2.UserData(rx, i); err != nil {
		return plan.Machine{}, err
	}
	if r.Volumes, err = s.rows.volumesOf(ctx, rx, i.ID); err != nil {
		return plan.Machine{}, err
	}
	if r.Interfaces, err = s.rows.interfacesOf(ctx, rx, i.ID); err != nil {
		return plan.Machine{}, err
	}
	if i.State == cloud.ShuttingDown && !i.Graceful || i.Service != nil { // the rest is for its metadata
		return plan.NewMachine(s.opt.Site, r), nil
	}
	for _, n := range r.Interfaces {
		as, err := s.rows.addressesOf(ctx, rx, n.ID)
		if err != nil {
			return plan.Machine{}, err
		}
		r.Addresses = append(r.Addresses, as...)
		for _, id := range n.Groups {
			g, err := s.rows.groups.get(ctx, rx, i.AccountID, id)
			if err != nil {
				return plan.Machine{}, err
			}
			r.Groups = append(r.Groups, g)
		}
		subnet, err := s.rows.subnets.get(ctx, rx, i.AccountID, n.SubnetID)
		if err != nil {
			return plan.Machine{}, err
		}
		r.Subnets = append(r.Subnets, subnet)
	}
	if r.Vpc, err = s.rows.vpcs.get(ctx, rx, i.AccountID, i.VpcID); err != nil {
		return plan.Machine{}, err
	}
	if r.GuestCA, err = guestCA(ctx, rx, &r.Vpc); err != nil {
		return plan.Machine{}, err
	}
	if r.Tags, err = rx.Tags(ctx, i.AccountID, "", i.ID); err != nil {
		return plan.Machine{}, err
	}
	return plan.NewMachine(s.opt.Site, r), nil
}

// readNetwork brings the documents of hosts and VPCs up to date.
func (s *Sender) readNetwork(ctx context.Context, rx store.Rx, d dirty) error {
	moved, err := s.balancers.Read(ctx, rx)
	if err != nil {
		return err
	}
	for _, id := range moved {
		d.ifaces[id] = true
	}
	s.docs.hosts.Begin()
	if d.hosts || s.docs.hosts.Rev() == 0 {
		if err := s.readHosts(ctx, rx); err != nil {
			return err
		}
	}
	return s.docs.read(ctx, rx, d)
}

// addNetwork adds to the batches what changed in VPCs and among hosts. A fresh
// node is told of all that concerns it.
//
// Which VPCs concern a node follows from the instances on it, and of a head from
// those of its whole zone: so whoever is told of other hosts is looked at again
// for every VPC. A document is forgotten last: it has to tell those who had a part
// of it that they have none now.
func (s *Sender) addNetwork(nodes map[string]*node, fresh bool, to func(string) *plan.Batch) {
	all := s.begun()
	maps.DeleteFunc(all, func(_ string, n *node) bool { return !n.net })

	again := map[string]bool{} // nodes that may have to do with other VPCs now
	for name, n := range all {
		if u := s.docs.hosts.For(n.hosts); u != nil {
			to(name).Hosts, n.hosts = u, s.docs.hosts.Rev()
			again[name] = true
		}
		if fresh && nodes[name] != nil {
			again[name] = true
		}
	}
	for id, doc := range s.docs.vpcs {
		if !doc.Changed() && len(again) == 0 || s.holdsVpc(id) {
			continue
		}
		for name, n := range all {
			if doc.Changed() || again[name] {
				s.addVpc(doc, id, name, n, to)
			}
		}
	}
	for name, n := range all { // what no document is kept of any more
		for id := range n.vpcs {
			if s.docs.vpcs[id] == nil {
				to(name).Gone = append(to(name).Gone, id)
				delete(n.vpcs, id)
			}
		}
	}
	for id, doc := range s.docs.vpcs {
		if len(doc.on) == 0 {
			s.docs.forget(id)
		}
	}
}

// addVpc adds to the node's batch what it must be told of one document.
func (s *Sender) addVpc(doc *document, id, name string, n *node, to func(string) *plan.Batch) {
	has, knows := n.vpcs[id]
	if !doc.concerns(&s.docs.hosts.Doc, name) {
		if knows {
			to(name).Gone = append(to(name).Gone, id)
			delete(n.vpcs, id)
		}
		return
	}
	if u := doc.For(has); u != nil {
		to(name).Vpcs = append(to(name).Vpcs, *u)
		n.vpcs[id] = doc.Rev()
	}
}

// readHosts reads who is in the cloud.
func (s *Sender) readHosts(ctx context.Context, rx store.Rx) error {
	rev, err := rx.Rev(ctx)
	if err != nil {
		return err
	}
	nodes, err := ec2.Nodes.All(ctx, rx)
	if err != nil {
		return err
	}
	clusters, err := ec2.Clusters.All(ctx, rx)
	if err != nil {
		return err
	}
	hosts, zones := plan.NewHosts(s.opt.Site, nodes, clusters)
	if s.opt.OtherAPIs != nil {
		plan.AddAPIs(zones, s.opt.OtherAPIs())
	}
	networks, err := ec2.SiteNetworks.All(ctx, rx)
	if err != nil {
		return err
	}
	sites := plan.Parts[cloud.SiteNetwork]{}
	for _, n := range networks {
		sites[n.ID] = n
	}
	baselines, err := ec2.Baselines(ctx, rx, nodes)
	if err != nil {
		return err
	}
	s.docs.setHosts(hosts, zones, sites, baselines, rev)
	// rx may see changes that the feed has yet to bring, and these will then pass for heartbeats.
	s.docs.nodes = newNodeRows(nodes)
	return s.balancers.Note(ctx, rx, store.Change{Kind: ec2.KindNode})
}
