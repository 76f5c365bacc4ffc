package group

import (
	"cmp"
	"context"

	"eucad/api/ec2/action"
	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.For(func(ctx context.Context, c *permission.Checker, in *wire.AuthorizeSecurityGroupEgressInput) {
		checkGroup(ctx, c, in.GroupId, nil)
		checkNewRules(ctx, c, in.TagSpecifications)
	}),
	permission.For(func(ctx context.Context, c *permission.Checker, in *wire.AuthorizeSecurityGroupIngressInput) {
		checkGroup(ctx, c, in.GroupId, in.GroupName)
		checkNewRules(ctx, c, in.TagSpecifications)
	}),
	permission.For(checkCreateSecurityGroup),
	permission.For(func(ctx context.Context, c *permission.Checker, in *wire.DeleteSecurityGroupInput) {
		checkGroup(ctx, c, in.GroupId, in.GroupName)
	}),
	permission.On[wire.DescribeSecurityGroupReferencesInput]("GroupId"),
	permission.On[wire.GetSecurityGroupsForVpcInput]("VpcId"),
	permission.For(checkModifySecurityGroupRules),
	permission.On[wire.RevokeSecurityGroupEgressInput]("GroupId"),
	permission.For(func(ctx context.Context, c *permission.Checker, in *wire.RevokeSecurityGroupIngressInput) {
		checkGroup(ctx, c, in.GroupId, in.GroupName)
	}),
	permission.For(func(
		ctx context.Context, c *permission.Checker, in *wire.UpdateSecurityGroupRuleDescriptionsEgressInput,
	) {
		checkGroup(ctx, c, in.GroupId, in.GroupName)
	}),
	permission.For(func(
		ctx context.Context, c *permission.Checker, in *wire.UpdateSecurityGroupRuleDescriptionsIngressInput,
	) {
		checkGroup(ctx, c, in.GroupId, in.GroupName)
	}),
}

func checkGroup(ctx context.Context, c *permission.Checker, id, name *string) {
	if name != nil && cloud.CheckID("sg", *name) == nil {
		id = cmp.Or(id, name)
	}
	if id == nil {
		g, err := findGroup(ctx, c.Rx, nil, name)
		c.Found(err)
		id = &g.ID
	}
	c.Existing("security-group", *id)
}

// checkNewRules authorizes rules only if they are tagged. As on EC2, a policy that names only groups allows the others.
func checkNewRules(ctx context.Context, c *permission.Checker, specs []wire.TagSpecification) {
	if specs, _ = action.CutStackSpecifications(ctx, specs); len(specs) > 0 {
		c.New("security-group-rule", specs)
	}
}

func checkCreateSecurityGroup(ctx context.Context, c *permission.Checker, in *wire.CreateSecurityGroupInput) {
	c.New("security-group", in.TagSpecifications)
	id := in.VpcId
	if id == nil {
		v, err := action.DefaultVpc(ctx, c.Rx)
		c.Found(err)
		id = &v.ID
	}
	c.Existing("vpc", *id)
}

func checkModifySecurityGroupRules(_ context.Context, c *permission.Checker, in *wire.ModifySecurityGroupRulesInput) {
	c.Optional("security-group", in.GroupId)
	for _, u := range in.SecurityGroupRules {
		c.Optional("security-group-rule", u.SecurityGroupRuleId)
		c.Optional("prefix-list", query.Val(u.SecurityGroupRule).PrefixListId)
	}
}

// CheckMembership checks the groups that Resolve would choose for a new interface in vpc.
func CheckMembership(ctx context.Context, c *permission.Checker, vpc string, ids []string) {
	if len(ids) == 0 {
		g, err := action.Group(ctx, c.Rx, vpc, "default")
		c.Found(err)
		ids = []string{g.ID}
	}
	c.Each("security-group", ids)
}
