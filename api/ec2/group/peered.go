package group

import (
	"context"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var peeredActions = action.Table[*Server]{
	"DescribeSecurityGroupReferences": action.Read((*Server).describeSecurityGroupReferences),
	"DescribeStaleSecurityGroups":     action.Read((*Server).describeStaleSecurityGroups),
}

// peerGroup returns the peer of a rule of g: the group of an id, or of a name in g's VPC. owner is the
// account that a request gives for it, "" for none.
func peerGroup(ctx context.Context, rx store.Rx, g *cloud.Group, id, name, owner string) (r cloud.Rule, err error) {
	missing := cloud.Faultf(cloud.NoGroup,
		"The security group '%s' does not exist in VPC '%s' or in a VPC with an active peering connection to it",
		cloud.Clip(id+name), g.VpcID)
	if id == "" {
		if owner != "" && owner != g.AccountID {
			return r, missing
		}
		peer, err := action.Group(ctx, rx, g.VpcID, name)
		return cloud.Rule{GroupID: peer.ID, GroupOwner: peer.AccountID}, err
	}
	peer, ok, err := ec2.Groups.Find(ctx, rx, id)
	if err != nil {
		return r, err
	}
	if !ok || owner != "" && owner != peer.AccountID {
		return r, missing
	}
	r = cloud.Rule{GroupID: peer.ID, GroupOwner: peer.AccountID}
	if peer.VpcID == g.VpcID {
		return r, nil
	}
	p, ok, err := ec2.PeeringBetween(ctx, rx, g.VpcID, peer.VpcID)
	if err == nil && !ok {
		err = missing
	}
	r.GroupVpc, r.Peering = peer.VpcID, p.ID
	return r, err
}

// peeringStates has the states of the peerings that rules name.
type peeringStates map[string]cloud.PeeringState

// of returns the state of the peering that a rule names, nil for none.
func (s peeringStates) of(r *cloud.Rule) *string {
	if r.Peering == "" {
		return nil
	}
	return new(string(s[r.Peering]))
}

// read adds the peerings that the rules of g name. One that is forgotten is deleted.
func (s peeringStates) read(ctx context.Context, rx store.Rx, g *cloud.Group) error {
	for i := range g.Rules {
		id := g.Rules[i].Peering
		if id == "" || s[id] != "" {
			continue
		}
		p, ok, err := ec2.Peerings.Find(ctx, rx, id)
		if err != nil {
			return err
		}
		if s[id] = cloud.PeeringDeleted; ok {
			s[id] = p.At(rx.Now())
		}
	}
	return nil
}

// describeStaleSecurityGroups tells of rules that name groups which are gone, or whose VPC is
// not joined with this one any more.
func (s *Server) describeStaleSecurityGroups(
	ctx context.Context, rx store.Rx, in *wire.DescribeStaleSecurityGroupsInput,
) (*wire.DescribeStaleSecurityGroupsOutput, error) {
	v, err := action.Get(ctx, rx, ec2.Vpcs, *in.VpcId)
	if err != nil {
		return nil, err
	}
	groups, err := ec2.GroupsOfVpc(ctx, rx, v.ID)
	if err != nil {
		return nil, err
	}
	states := peeringStates{}
	var stale []cloud.Group // with such rules only
	for _, g := range groups {
		if err := states.read(ctx, rx, &g); err != nil {
			return nil, err
		}
		var rules []cloud.Rule
		for _, r := range g.Rules {
			if r.Peering == "" {
				continue
			}
			_, there, err := ec2.Groups.Find(ctx, rx, r.GroupID)
			if err != nil {
				return nil, err
			}
			if !there || states[r.Peering] != cloud.PeeringActive {
				rules = append(rules, r)
			}
		}
		if g.Rules = rules; len(rules) > 0 {
			stale = append(stale, g)
		}
	}
	page, next, err := query.Page(ctx, stale, func(g cloud.Group) string { return g.ID }, in.MaxResults, in.NextToken,
		query.Limit{Min: 5, Max: 255})
	if err != nil {
		return nil, err
	}
	out := &wire.DescribeStaleSecurityGroupsOutput{NextToken: next}
	for i := range page {
		g := &page[i]
		out.StaleSecurityGroupSet = append(out.StaleSecurityGroupSet, wire.StaleSecurityGroup{GroupId: &g.ID,
			GroupName: &g.Name, Description: &g.Description, VpcId: &g.VpcID,
			StaleIpPermissions:       wireStale(wirePermissions(g.Rules, false, states)),
			StaleIpPermissionsEgress: wireStale(wirePermissions(g.Rules, true, states))})
	}
	return out, nil
}

func wireStale(all []wire.IpPermission) []wire.StaleIpPermission {
	out := make([]wire.StaleIpPermission, len(all))
	for i, p := range all {
		out[i] = wire.StaleIpPermission{IpProtocol: p.IpProtocol, FromPort: p.FromPort, ToPort: p.ToPort,
			UserIdGroupPairs: p.UserIdGroupPairs}
	}
	return out
}

// describeSecurityGroupReferences tells of the VPCs on the other side of peerings whose rules name groups.
func (s *Server) describeSecurityGroupReferences(
	ctx context.Context, rx store.Rx, in *wire.DescribeSecurityGroupReferencesInput,
) (*wire.DescribeSecurityGroupReferencesOutput, error) {
	out := &wire.DescribeSecurityGroupReferencesOutput{}
	for _, id := range in.GroupId {
		g, err := action.Get(ctx, rx, ec2.Groups, id)
		if err != nil {
			return nil, err
		}
		peerings, err := ec2.PeeringsOfVpc(ctx, rx, g.VpcID)
		if err != nil {
			return nil, err
		}
		for _, p := range peerings {
			vpc := p.Other(g.VpcID).VpcID
			naming, err := ec2.GroupsNaming(ctx, rx, vpc, g.ID)
			if err != nil {
				return nil, err
			}
			if slices.ContainsFunc(naming, func(o cloud.Group) bool {
				return slices.ContainsFunc(o.Rules, func(r cloud.Rule) bool { return r.GroupID == g.ID })
			}) {
				out.SecurityGroupReferenceSet = append(out.SecurityGroupReferenceSet,
					wire.SecurityGroupReference{GroupId: &g.ID, ReferencingVpcId: &vpc, VpcPeeringConnectionId: &p.ID})
			}
		}
	}
	return out, nil
}
