package ec2

import (
	"cmp"
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// mergeGroup keeps the rules of each version that the other allows too, so a rule that was narrowed stays narrowed.
func mergeGroup(g, newest *cloud.Group) {
	var rules []cloud.Rule
	for _, r := range g.Rules {
		if wider := coveringRule(newest.Rules, r); wider != nil {
			mergeListPeer(r.List, wider.List)
			rules = append(rules, r)
		}
	}
	for _, r := range newest.Rules {
		if coveringRule(g.Rules, r) != nil && coveringRule(rules, r) == nil {
			if slices.ContainsFunc(rules, func(kept cloud.Rule) bool { return kept.ID == r.ID }) {
				r.ID = cloud.NewID("sgr")
			}
			mergeListPeer(r.List, coveringRule(g.Rules, r).List)
			rules = append(rules, r)
		}
	}
	g.Rules = rules
}

// coveringRule returns one of the rules that allows all that r does, or nil.
func coveringRule(rules []cloud.Rule, r cloud.Rule) *cloud.Rule {
	const all, tcp, udp = -1, 6, 17
	for i, w := range rules {
		peers := w.CIDR == r.CIDR && w.GroupID == r.GroupID && w.List.ListID() == r.List.ListID() ||
			w.CIDR.Contains(r.CIDR.Addr()) && w.CIDR.Bits() <= r.CIDR.Bits()
		ports := (w.From == all || w.From == r.From) && (w.To == all || w.To == r.To) // ICMP's type and code
		if w.Protocol == tcp || w.Protocol == udp {
			ports = w.From <= r.From && r.To <= w.To
		}
		if w.Egress == r.Egress && peers && (w.Protocol == all || w.Protocol == r.Protocol && ports) {
			return &rules[i]
		}
	}
	return nil
}

func mergePrefixList(l, newest *cloud.PrefixList) {
	if l.AccountID == "" { // the front end keeps the cloud's own up to date
		return
	}
	l.Entries = slices.DeleteFunc(l.Entries, func(e cloud.PrefixEntry) bool {
		return !slices.ContainsFunc(newest.Entries, func(n cloud.PrefixEntry) bool { return n.CIDR == e.CIDR })
	})
}

// mergeListPeer is mergePrefixList for the copy in a rule.
func mergeListPeer(l, newest *cloud.ListPeer) {
	if l != nil && newest != nil {
		l.Prefixes = store.Intersect(l.Prefixes, newest.Prefixes)
	}
}

// mergeAcl takes the newest entries, because they can deny and their order matters.
func mergeAcl(a, newest *cloud.Acl) {
	if newest.ID != "" {
		a.Entries = newest.Entries
	} else {
		a.Entries = slices.DeleteFunc(a.Entries, func(e cloud.AclEntry) bool { return e.Allow })
	}
}

func mergePeering(p, newest *cloud.Peering) {
	if newest.State != cloud.PeeringActive && newest.State != cloud.PeeringPending {
		p.State, p.Since = newest.State, newest.Since
	}
}

func mergeSubnet(s, newest *cloud.Subnet) { s.MapPublic = s.MapPublic && newest.MapPublic }

func mergeSiteGrant(g, newest *cloud.SiteGrant) { g.CIDRs = store.Intersect(g.CIDRs, newest.CIDRs) }

// dropUngrantedAssociations covers a grant whose site network stays deleted, and an association whose grant does.
func dropUngrantedAssociations(ctx context.Context, r *store.Restoration) error {
	if err := store.DropDangling(SiteGrants, "body ->> 'SiteID'", SiteNetworks)(ctx, r); err != nil {
		return err
	}
	var revoked []string
	for c := range store.ChangesOf(r, SiteGrants) {
		if c.Deleted() {
			revoked = append(revoked, c.Backup.VpcID)
			if err := RevokeSite(ctx, r.Tx, *c.Backup); err != nil {
				return err
			}
		}
	}
	r.NoteList("These VPCs' grants for site networks stay revoked", revoked)
	return nil
}

// MergeGroups returns the security groups for a restored resource: those that it is still in. If it has left them all,
// as in a quarantine, it gets its newest groups. One that the backup lacks is added with its rules for address ranges.
func MergeGroups(ctx context.Context, r *store.Restoration, restored, newest []string) ([]string, error) {
	if len(newest) == 0 {
		return restored, nil
	}
	if common := store.Intersect(slices.Clone(restored), newest); len(common) > 0 {
		return common, nil
	}
	var ids []string
	for _, id := range newest {
		_, exists, err := Groups.Find(ctx, r, id)
		if g := store.ChangeOf(r, Groups, id).Newest; !exists && err == nil && g != nil {
			exists, err = true, addNewerGroup(ctx, r.Tx, *g)
		}
		if err != nil {
			return nil, err
		}
		if exists {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

func addNewerGroup(ctx context.Context, tx store.Tx, g cloud.Group) error {
	taken, err := GroupNameTaken(ctx, tx.Rx, g.VpcID, g.Name)
	if err != nil {
		return err
	}
	if taken {
		g.Name = "recovered-" + g.ID
	}
	g.Rules = slices.DeleteFunc(g.Rules, func(r cloud.Rule) bool { return !r.CIDR.IsValid() })
	return Groups.Put(ctx, tx, g)
}

func keepInterfaceGroups(ctx context.Context, r *store.Restoration) error {
	return store.EachRestored(ctx, r, Interfaces, func(n, newest *cloud.Interface) error {
		if newest == nil || slices.Equal(n.Groups, newest.Groups) {
			return nil
		}
		groups, err := MergeGroups(ctx, r, n.Groups, newest.Groups)
		if err != nil {
			return err
		}
		n.Groups = groups
		return Interfaces.Put(ctx, r.Tx, *n)
	})
}

// keepSubnetAcls keeps subnets under their newest network ACLs, and adds those that the backup lacks.
func keepSubnetAcls(ctx context.Context, r *store.Restoration) error {
	return store.EachRestored(ctx, r, Subnets, func(s, newest *cloud.Subnet) error {
		if newest == nil || newest.AclID == s.AclID {
			return nil
		}
		from, _, err1 := Acls.Find(ctx, r, s.AclID)
		to, exists, err2 := Acls.Find(ctx, r, newest.AclID)
		if newer := store.ChangeOf(r, Acls, newest.AclID).Newest; !exists && newer != nil {
			to, exists = *newer, true
			to.Associations = nil
		}
		n := slices.IndexFunc(from.Associations, func(a cloud.AclAssociation) bool { return a.SubnetID == s.ID })
		if err := cmp.Or(err1, err2); err != nil || !exists || n < 0 {
			return err
		}
		_, err := MoveSubnetAcl(ctx, r.Tx, from.Associations[n].ID, to)
		return err
	})
}

// keepEndpointsRestricted keeps the deletions, policies and security groups of VPC endpoints.
func keepEndpointsRestricted(ctx context.Context, r *store.Restoration) error {
	return store.EachRestored(ctx, r, Endpoints, func(e, newest *cloud.Endpoint) (err error) {
		if newest == nil {
			return EndEndpoint(ctx, r.Tx, *e)
		}
		if e.Groups, err = MergeGroups(ctx, r, e.Groups, newest.Groups); err != nil {
			return err
		}
		e.Policy = newest.Policy
		return Endpoints.Put(ctx, r.Tx, *e)
	})
}

// noteAWSNames names the VPCs whose guests will send their requests to Amazon again.
func noteAWSNames(ctx context.Context, r *store.Restoration) error {
	var names []string
	err := store.EachRestored(ctx, r, Vpcs, func(v, newest *cloud.Vpc) error {
		if newest != nil && newest.AWSNames.On() && newest.AWSNames.Scope != v.AWSNames.Scope {
			names = append(names, cloud.AWSNamesTag+"="+newest.AWSNames.Scope+" on "+v.ID+" of account "+v.AccountID)
		}
		return nil
	})
	r.NoteList("Warning: guests send their requests to Amazon until their owners set these tags again", names)
	return err
}
