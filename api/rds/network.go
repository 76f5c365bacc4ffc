package rds

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
)

// ensureDefaultGroup returns the group with the subnets that the default VPC has now.
func (s *server) ensureDefaultGroup(ctx context.Context, tx store.Tx) (g rds.SubnetGroup, _ error) {
	account, r := service.Account(ctx), s.refer(ctx, rds.TypeSubnetGroup, defaultSubnetGroup)
	vpc, err := ec2.DefaultVpc(ctx, tx.Rx, account)
	if cloud.FaultCode(err) != "" {
		return g, cloud.Faultf(invalidSubnet, "No default VPC exists. Create a DB subnet group, and specify "+
			"DBSubnetGroupName.")
	}
	g, _, findErr := rds.SubnetGroups.Find(ctx, tx, r.arn)
	subnets, listErr := ec2.SubnetsOfVpc(ctx, tx.Rx, vpc.ID)
	if err := cmp.Or(err, findErr, listErr); err != nil {
		return g, err
	}
	g = rds.SubnetGroup{VpcID: vpc.ID,
		Group: rds.Group{ARN: r.arn, AccountID: account, Name: r.name, Description: r.name, Tags: g.Tags}}
	for _, subnet := range subnets {
		if subnet.Default {
			g.Subnets = append(g.Subnets, subnet.ID)
		}
	}
	return g, rds.SubnetGroups.Put(ctx, tx, g)
}

// setNetwork resolves the subnet group and the security groups of an instance or a cluster.
func (s *server) setNetwork(ctx context.Context, tx store.Tx, to *rds.Settings, r *request) error {
	name := s.refer(ctx, rds.TypeSubnetGroup, cmp.Or(query.Val(r.DBSubnetGroupName), to.SubnetGroup, defaultSubnetGroup))
	if name.name != to.SubnetGroup && !r.creates {
		return cloud.Faultf(invalidNetwork, "This cloud cannot move a database to another DB subnet group. Restore a "+
			"snapshot into %s.", cloud.Clip(name.name))
	}
	g, _, err := rds.SubnetGroups.Find(ctx, tx, name.arn)
	if err == nil && name.name == defaultSubnetGroup && to.SubnetGroup == "" {
		g, err = s.ensureDefaultGroup(ctx, tx)
	}
	if err == nil && r.DBSubnetGroupName != nil {
		_, _, err = s.openRow(ctx, tx.Rx, name, r.keys())
	}
	if err != nil {
		return err
	}
	if to.SubnetGroup != name.name && to.SubnetGroup != "" { // a replica in another group than its source
		source, _, err := rds.SubnetGroups.Find(ctx, tx, s.refer(ctx, rds.TypeSubnetGroup, to.SubnetGroup).arn)
		if source.VpcID != g.VpcID {
			return cmp.Or[error](err, cloud.Faultf("DBSubnetGroupNotAllowedFault", "A replica must be in its source's VPC."))
		}
	}
	to.SubnetGroup = name.name
	return setSecurityGroups(ctx, tx, to, &g, r)
}

func setSecurityGroups(ctx context.Context, tx store.Tx, to *rds.Settings, g *rds.SubnetGroup, r *request) error {
	if len(r.VpcSecurityGroupIds) == 0 && !r.creates {
		return nil
	}
	if len(r.VpcSecurityGroupIds) > 0 {
		to.Groups = slices.Compact(slices.Sorted(slices.Values(r.VpcSecurityGroupIds)))
	}
	if len(to.Groups) == 0 {
		group, err := ec2.GroupByName(ctx, tx.Rx, g.AccountID, g.VpcID, "default")
		to.Groups = []string{group.ID}
		if cloud.FaultCode(err) != "" {
			return cloud.Faultf(invalidNetwork, "The VPC %s of the DB subnet group no longer exists.", g.VpcID)
		}
		return err
	}
	groups, err := ec2.Groups.Among(ctx, tx, to.Groups)
	for _, id := range to.Groups {
		switch group := groups[id]; {
		case err != nil:
		case group == nil || group.AccountID != g.AccountID:
			err = invalid("Invalid security group, groupId= %s.", cloud.Clip(id))
		case group.VpcID != g.VpcID:
			err = conflicting("The DB instance and EC2 security group are in different VPCs. The DB instance is in %s and "+
				"the EC2 security group is in %s", g.VpcID, group.VpcID)
		}
	}
	return err
}
