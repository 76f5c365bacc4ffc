package group

import (
	"context"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var ruleChangeActions = action.Table[*Server]{
	"ModifySecurityGroupRules":                   action.Write((*Server).modifySecurityGroupRules),
	"UpdateSecurityGroupRuleDescriptionsEgress":  action.Write((*Server).updateSecurityGroupRuleDescriptionsEgress),
	"UpdateSecurityGroupRuleDescriptionsIngress": action.Write((*Server).updateSecurityGroupRuleDescriptionsIngress),
}

// modifySecurityGroupRules replaces what rules allow; they keep their ids.
func (s *Server) modifySecurityGroupRules(
	ctx context.Context, tx store.Tx, in *wire.ModifySecurityGroupRulesInput,
) (*wire.ModifySecurityGroupRulesOutput, error) {
	if len(in.SecurityGroupRules) == 0 {
		return nil, action.Missing("SecurityGroupRule")
	}
	asked := make([]askedRule, len(in.SecurityGroupRules))
	for i, u := range in.SecurityGroupRules {
		id := query.Val(u.SecurityGroupRuleId)
		switch {
		case id == "":
			return nil, action.Missing("SecurityGroupRule.SecurityGroupRuleId")
		case u.SecurityGroupRule == nil:
			return nil, action.Missing("SecurityGroupRule.SecurityGroupRule")
		case query.Val(u.SecurityGroupRule.IpProtocol) == "":
			return nil, cloud.Faultf("InvalidParameterValue", "Invalid value 'null' for protocol. "+
				"VPC security group rules must specify protocols explicitly.")
		}
		if err := action.CheckIDs("sgr", id); err != nil {
			return nil, err
		}
		list, err := parsePermissions([]wire.IpPermission{permissionOf(u.SecurityGroupRule)}, false)
		if err != nil {
			return nil, err
		}
		if len(list) != 1 {
			return nil, cloud.Faultf("InvalidParameterCombination",
				"Rule '%s' must have exactly one of CidrIpv4, CidrIpv6, PrefixListId and ReferencedGroupId.", id)
		}
		asked[i] = list[0]
		asked[i].ID = id
	}
	g, err := findGroup(ctx, tx.Rx, in.GroupId, nil)
	if err != nil {
		return nil, err
	}
	rules, err := resolvePeers(ctx, tx.Rx, &g, asked)
	if err != nil {
		return nil, err
	}
	if err := replaceRules(&g, rules); err != nil {
		return nil, err
	}
	if err := ec2.Groups.Put(ctx, tx, g); err != nil {
		return nil, err
	}
	return &wire.ModifySecurityGroupRulesOutput{Return: new(true)}, nil
}

// permissionOf returns the one rule of a request as a permission, which may
// turn out to name no peer or several.
func permissionOf(r *wire.SecurityGroupRuleRequest) wire.IpPermission {
	p := wire.IpPermission{IpProtocol: r.IpProtocol, FromPort: r.FromPort, ToPort: r.ToPort}
	if query.Val(r.CidrIpv4) != "" {
		p.IpRanges = []wire.IpRange{{CidrIp: r.CidrIpv4, Description: r.Description}}
	}
	if query.Val(r.CidrIpv6) != "" {
		p.Ipv6Ranges = []wire.Ipv6Range{{CidrIpv6: r.CidrIpv6, Description: r.Description}}
	}
	if query.Val(r.ReferencedGroupId) != "" {
		p.UserIdGroupPairs = []wire.UserIdGroupPair{{GroupId: r.ReferencedGroupId, Description: r.Description}}
	}
	if query.Val(r.PrefixListId) != "" {
		p.PrefixListIds = []wire.PrefixListId{{PrefixListId: r.PrefixListId, Description: r.Description}}
	}
	return p
}

// replaceRules puts rules in the place of those that have their ids. A rule
// keeps its direction and the kind of its peer, as on EC2.
func replaceRules(g *cloud.Group, rules []cloud.Rule) error {
	at, err := ruleIndex(g, action.Each(rules, func(r *cloud.Rule) string { return r.ID }))
	if err != nil {
		return err
	}
	changed := map[string]bool{}
	for _, r := range rules {
		i := at[r.ID]
		if changed[r.ID] {
			return cloud.Faultf("InvalidParameterValue", "The rule '%s' is specified more than once.", r.ID)
		}
		changed[r.ID] = true
		was := &g.Rules[i]
		if was.CIDR.Addr().BitLen() != r.CIDR.Addr().BitLen() || (was.List == nil) != (r.List == nil) {
			return cloud.Faultf("InvalidParameterValue",
				"The source or destination type of rule '%s' cannot be changed; revoke the rule and authorize a new one.", r.ID)
		}
		r.Egress = was.Egress
		*was = r
	}
	seen := make(map[ruleKey]bool, len(g.Rules))
	for i := range g.Rules {
		k := keyOf(&g.Rules[i])
		if seen[k] {
			return cloud.Faultf("InvalidPermission.Duplicate", "the specified rule \"%s\" already exists", ruleText(&g.Rules[i]))
		}
		seen[k] = true
	}
	return nil
}

// updateSecurityGroupRuleDescriptionsIngress changes descriptions of rules only.
func (s *Server) updateSecurityGroupRuleDescriptionsIngress(
	ctx context.Context, tx store.Tx, in *wire.UpdateSecurityGroupRuleDescriptionsIngressInput,
) (*wire.UpdateSecurityGroupRuleDescriptionsIngressOutput, error) {
	q := &ruleRequest{groupID: in.GroupId, groupName: in.GroupName, permissions: in.IpPermissions}
	return &wire.UpdateSecurityGroupRuleDescriptionsIngressOutput{Return: new(true)},
		s.describeRules(ctx, tx, q, in.SecurityGroupRuleDescriptions)
}

// updateSecurityGroupRuleDescriptionsEgress changes descriptions of rules only.
func (s *Server) updateSecurityGroupRuleDescriptionsEgress(
	ctx context.Context, tx store.Tx, in *wire.UpdateSecurityGroupRuleDescriptionsEgressInput,
) (*wire.UpdateSecurityGroupRuleDescriptionsEgressOutput, error) {
	q := &ruleRequest{egress: true, groupID: in.GroupId, groupName: in.GroupName, permissions: in.IpPermissions}
	return &wire.UpdateSecurityGroupRuleDescriptionsEgressOutput{Return: new(true)},
		s.describeRules(ctx, tx, q, in.SecurityGroupRuleDescriptions)
}

// describeRules gives rules, named by what they allow or by their ids, the
// descriptions of the request; one without is taken away.
func (s *Server) describeRules(
	ctx context.Context, tx store.Tx, q *ruleRequest, byID []wire.SecurityGroupRuleDescription,
) error {
	asked, err := q.rules()
	if err != nil {
		return err
	}
	if (len(asked) == 0) == (len(byID) == 0) {
		return cloud.Faultf("InvalidParameterCombination",
			"The request must contain either IpPermissions or SecurityGroupRuleDescriptions.")
	}
	for _, d := range byID {
		if err := action.CheckIDs("sgr", query.Val(d.SecurityGroupRuleId)); err != nil {
			return err
		}
		if err := checkRuleDescription(query.Val(d.Description)); err != nil {
			return err
		}
	}
	g, err := findGroup(ctx, tx.Rx, q.groupID, q.groupName)
	if err != nil {
		return err
	}
	rules, err := resolvePeers(ctx, tx.Rx, &g, asked)
	if err != nil {
		return err
	}
	at, err := ruleIndex(&g, action.Each(byID, func(d *wire.SecurityGroupRuleDescription) string {
		return *d.SecurityGroupRuleId
	}))
	if err != nil {
		return err
	}
	same := make(map[ruleKey]int, len(g.Rules))
	for i := range g.Rules {
		same[keyOf(&g.Rules[i])] = i
	}
	for i := range rules {
		k, ok := same[keyOf(&rules[i])]
		if !ok {
			return ruleNotFound(&rules[i])
		}
		g.Rules[k].Description = rules[i].Description
	}
	for _, d := range byID {
		k := at[*d.SecurityGroupRuleId]
		if g.Rules[k].Egress != q.egress {
			return cloud.NotFound(*d.SecurityGroupRuleId)
		}
		g.Rules[k].Description = ruleDescription(d.Description)
	}
	return ec2.Groups.Put(ctx, tx, g)
}
