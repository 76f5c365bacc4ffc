package group

import (
	"context"

	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

var authorizeActions = action.Table[*Server]{
	"AuthorizeSecurityGroupEgress":  action.Write((*Server).authorizeSecurityGroupEgress),
	"AuthorizeSecurityGroupIngress": action.Write((*Server).authorizeSecurityGroupIngress),
	"RevokeSecurityGroupEgress":     action.Write((*Server).revokeSecurityGroupEgress),
	"RevokeSecurityGroupIngress":    action.Write((*Server).revokeSecurityGroupIngress),
}

// authorizeSecurityGroupIngress lets traffic in to the members of a group.
func (s *Server) authorizeSecurityGroupIngress(
	ctx context.Context, tx store.Tx, in *wire.AuthorizeSecurityGroupIngressInput,
) (*wire.AuthorizeSecurityGroupIngressOutput, error) {
	rules, err := s.authorize(ctx, tx, &ruleRequest{
		groupID: in.GroupId, groupName: in.GroupName, permissions: in.IpPermissions,
		protocol: in.IpProtocol, from: in.FromPort, to: in.ToPort, cidr: in.CidrIp,
		sourceName: in.SourceSecurityGroupName, sourceOwner: in.SourceSecurityGroupOwnerId,
	}, in.TagSpecifications)
	return &wire.AuthorizeSecurityGroupIngressOutput{Return: new(true), SecurityGroupRules: rules}, err
}

// authorizeSecurityGroupEgress lets traffic out from the members of a group.
func (s *Server) authorizeSecurityGroupEgress(
	ctx context.Context, tx store.Tx, in *wire.AuthorizeSecurityGroupEgressInput,
) (*wire.AuthorizeSecurityGroupEgressOutput, error) {
	rules, err := s.authorize(ctx, tx, &ruleRequest{
		egress: true, groupID: in.GroupId, permissions: in.IpPermissions,
		protocol: in.IpProtocol, from: in.FromPort, to: in.ToPort, cidr: in.CidrIp,
		sourceName: in.SourceSecurityGroupName, sourceOwner: in.SourceSecurityGroupOwnerId,
	}, in.TagSpecifications)
	return &wire.AuthorizeSecurityGroupEgressOutput{Return: new(true), SecurityGroupRules: rules}, err
}

func (s *Server) authorize(
	ctx context.Context, tx store.Tx, q *ruleRequest, specs []wire.TagSpecification,
) ([]wire.SecurityGroupRule, error) {
	asked, err := q.rules()
	if err != nil {
		return nil, err
	}
	if len(asked) == 0 {
		return nil, action.Missing("IpPermissions")
	}
	tags, err := action.ReadTagSpecifications(ctx, specs, "security-group-rule")
	if err != nil {
		return nil, err
	}
	g, err := findGroup(ctx, tx.Rx, q.groupID, q.groupName)
	if err != nil {
		return nil, err
	}
	rules, err := resolvePeers(ctx, tx.Rx, &g, asked)
	if err != nil {
		return nil, err
	}
	limits, err := action.Limits(ctx, tx.Rx)
	if err != nil {
		return nil, err
	}
	if err := addRules(&g, rules, &limits); err != nil {
		return nil, err
	}
	if err := ec2.Groups.Put(ctx, tx, g); err != nil {
		return nil, err
	}
	out := make([]wire.SecurityGroupRule, len(rules))
	for i := range rules {
		if err := tags.Put(ctx, tx, "security-group-rule", rules[i].ID); err != nil {
			return nil, err
		}
		out[i] = s.wireRule(&g, &rules[i], tags["security-group-rule"])
	}
	return out, nil
}

// revokeSecurityGroupIngress removes rules that let traffic in.
func (s *Server) revokeSecurityGroupIngress(
	ctx context.Context, tx store.Tx, in *wire.RevokeSecurityGroupIngressInput,
) (*wire.RevokeSecurityGroupIngressOutput, error) {
	gone, unknown, err := s.revoke(ctx, tx, &ruleRequest{
		groupID: in.GroupId, groupName: in.GroupName, permissions: in.IpPermissions, ruleIDs: in.SecurityGroupRuleIds,
		protocol: in.IpProtocol, from: in.FromPort, to: in.ToPort, cidr: in.CidrIp,
		sourceName: in.SourceSecurityGroupName, sourceOwner: in.SourceSecurityGroupOwnerId,
	})
	return &wire.RevokeSecurityGroupIngressOutput{Return: new(true), RevokedSecurityGroupRules: gone,
		UnknownIpPermissions: unknown}, err
}

// revokeSecurityGroupEgress removes rules that let traffic out.
func (s *Server) revokeSecurityGroupEgress(
	ctx context.Context, tx store.Tx, in *wire.RevokeSecurityGroupEgressInput,
) (*wire.RevokeSecurityGroupEgressOutput, error) {
	gone, unknown, err := s.revoke(ctx, tx, &ruleRequest{
		egress: true, groupID: in.GroupId, permissions: in.IpPermissions, ruleIDs: in.SecurityGroupRuleIds,
		protocol: in.IpProtocol, from: in.FromPort, to: in.ToPort, cidr: in.CidrIp,
		sourceName: in.SourceSecurityGroupName, sourceOwner: in.SourceSecurityGroupOwnerId,
	})
	return &wire.RevokeSecurityGroupEgressOutput{Return: new(true), RevokedSecurityGroupRules: gone,
		UnknownIpPermissions: unknown}, err
}

// revoke removes the rules that the request names. If one does not exist it removes none, except
// in a default VPC, where it returns the permissions that matched no rule.
func (s *Server) revoke(
	ctx context.Context, tx store.Tx, q *ruleRequest,
) ([]wire.RevokedSecurityGroupRule, []wire.IpPermission, error) {
	asked, err := q.rules()
	if err != nil {
		return nil, nil, err
	}
	switch {
	case len(asked) == 0 && len(q.ruleIDs) == 0:
		return nil, nil, action.Missing("IpPermissions")
	case len(asked) > 0 && len(q.ruleIDs) > 0:
		return nil, nil, cloud.Faultf("InvalidParameterCombination",
			"The parameters securityGroupRuleIds and ipPermissions cannot be used together.")
	}
	if err := action.CheckIDs("sgr", q.ruleIDs...); err != nil {
		return nil, nil, err
	}
	g, err := findGroup(ctx, tx.Rx, q.groupID, q.groupName)
	if err != nil {
		return nil, nil, err
	}
	rules, err := resolvePeers(ctx, tx.Rx, &g, asked)
	if err != nil {
		return nil, nil, err
	}
	rules, unknown, err := splitUnknown(ctx, tx.Rx, &g, rules, q.egress)
	if err != nil {
		return nil, nil, err
	}
	gone, err := takeRules(&g, q.egress, q.ruleIDs, rules)
	if err != nil {
		return nil, nil, err
	}
	out := make([]wire.RevokedSecurityGroupRule, len(gone))
	for i := range gone {
		out[i] = wireRevoked(&g, &gone[i])
	}
	return out, unknown, ec2.PutWithoutRules(ctx, tx, g, gone)
}

// splitUnknown separates the rules that g lacks, if g is in a default VPC (EC2 API Reference:
// "RevokeSecurityGroupIngress"). In other VPCs it returns rules unchanged.
func splitUnknown(
	ctx context.Context, rx store.Rx, g *cloud.Group, rules []cloud.Rule, egress bool,
) (known []cloud.Rule, unknown []wire.IpPermission, err error) {
	have := make(map[ruleKey]bool, len(g.Rules))
	for i := range g.Rules {
		have[keyOf(&g.Rules[i])] = true
	}
	var missing []cloud.Rule
	for _, r := range rules {
		if have[keyOf(&r)] {
			known = append(known, r)
		} else {
			missing = append(missing, r)
		}
	}
	if len(missing) == 0 {
		return rules, nil, nil
	}
	v, err := action.Get(ctx, rx, ec2.Vpcs, g.VpcID)
	if err != nil || !v.Default {
		return rules, nil, err
	}
	states := peeringStates{}
	err = states.read(ctx, rx, &cloud.Group{Rules: missing})
	return known, wirePermissions(missing, egress, states), err
}
