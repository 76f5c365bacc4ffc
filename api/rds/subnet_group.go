package rds

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
)

const (
	defaultSubnetGroup = "default"
	invalidNetwork     = "InvalidVPCNetworkStateFault"
	invalidSubnet      = "InvalidSubnet"
)

// setSubnets checks the subnets of a group. As on AWS, they must be in two zones, unless the cloud has only one.
func (s *server) setSubnets(ctx context.Context, rx store.Rx, g *rds.SubnetGroup, ids []string) error {
	g.Subnets = slices.Compact(slices.Sorted(slices.Values(ids)))
	subnets, err := subnetsOf(ctx, rx, g)
	if err != nil {
		return err
	}
	if len(subnets) < max(len(g.Subnets), 1) {
		return cloud.Faultf(invalidSubnet, "Some input subnets in %s are invalid.", cloud.Clip(strings.Join(ids, ", ")))
	}
	zones := map[string]bool{}
	g.VpcID = cmp.Or(g.VpcID, subnets[0].VpcID)
	for _, subnet := range subnets {
		switch {
		case subnet.VpcID != g.VpcID:
			return cloud.Faultf(invalidSubnet, "The subnet %s is not in the group's VPC, %s.", subnet.ID, g.VpcID)
		case !subnet.CIDR.IsValid():
			return cloud.Faultf(invalidSubnet, "The subnet %s has no IPv4 addresses.", subnet.ID)
		}
		zones[subnet.Zone] = true
	}
	if len(zones) < min(2, len(s.Guests.Zones())) {
		return cloud.Faultf("DBSubnetGroupDoesNotCoverEnoughAZs", "The DB subnet group doesn't meet Availability Zone "+
			"(AZ) coverage requirement. Current AZ coverage: %s. Add subnets to cover at least 2 AZs.", subnets[0].Zone)
	}
	return nil
}

// subnetsOf returns those of a group that exist. On AWS, a service-linked role reads them, not the caller.
func subnetsOf(ctx context.Context, rx store.Rx, g *rds.SubnetGroup) (all []cloud.Subnet, _ error) {
	found, err := ec2.Subnets.Among(ctx, rx, g.Subnets)
	for _, id := range g.Subnets {
		if subnet := found[id]; subnet != nil && subnet.AccountID == g.AccountID {
			all = append(all, *subnet)
		}
	}
	return all, err
}

// subnetsIn returns the IDs of a group's subnets in a zone, or with "" in any.
func (s *server) subnetsIn(ctx context.Context, rx store.Rx, name, zone string) (ids []string, _ error) {
	g, _, findErr := rds.SubnetGroups.Find(ctx, rx, s.refer(ctx, rds.TypeSubnetGroup, name).arn)
	subnets, err := subnetsOf(ctx, rx, &g)
	for _, subnet := range subnets {
		if cmp.Or(zone, subnet.Zone) == subnet.Zone {
			ids = append(ids, subnet.ID)
		}
	}
	if err = cmp.Or(findErr, err); err == nil && ids == nil {
		err = cloud.Faultf(invalidNetwork, "The DB subnet group %s has no subnet in %s. Add one, or choose another zone.",
			name, cmp.Or(cloud.Clip(zone), "any zone"))
	}
	return ids, err
}

func describeSubnetGroup(ctx context.Context, rx store.Rx, g *rds.SubnetGroup) (*wire.DBSubnetGroup, error) {
	subnets, err := subnetsOf(ctx, rx, g)
	return &wire.DBSubnetGroup{DBSubnetGroupName: &g.Name, DBSubnetGroupArn: &g.ARN, VpcId: &g.VpcID,
		DBSubnetGroupDescription: &g.Description, SubnetGroupStatus: new("Complete"),
		SupportedNetworkTypes: []string{"IPV4"},
		Subnets: service.Convert(subnets, func(subnet *cloud.Subnet) wire.Subnet {
			return wire.Subnet{SubnetIdentifier: &subnet.ID, SubnetStatus: new("Active"),
				SubnetAvailabilityZone: &wire.AvailabilityZone{Name: &subnet.Zone}}
		})}, err
}

func (s *server) subnetGroupNamed(ctx context.Context, rx store.Rx, name string) (*wire.DBSubnetGroup, error) {
	g, _, findErr := rds.SubnetGroups.Find(ctx, rx, s.refer(ctx, rds.TypeSubnetGroup, name).arn)
	out, err := describeSubnetGroup(ctx, rx, &g)
	return out, cmp.Or(findErr, err)
}

func (s *server) createSubnetGroup(
	ctx context.Context, tx store.Tx, in *wire.CreateDBSubnetGroupInput,
) (*wire.CreateDBSubnetGroupOutput, error) {
	group, err := s.newGroup(ctx, tx.Rx, rds.TypeSubnetGroup, *in.DBSubnetGroupName, *in.DBSubnetGroupDescription,
		in.Tags)
	g := &rds.SubnetGroup{Group: group}
	if err := cmp.Or(err, s.setSubnets(ctx, tx.Rx, g, in.SubnetIds)); err != nil {
		return nil, err
	}
	out, err := describeSubnetGroup(ctx, tx.Rx, g)
	return &wire.CreateDBSubnetGroupOutput{DBSubnetGroup: out}, cmp.Or(err, rds.SubnetGroups.Add(ctx, tx, *g))
}

func (s *server) modifySubnetGroup(
	ctx context.Context, tx store.Tx, in *wire.ModifyDBSubnetGroupInput,
) (*wire.ModifyDBSubnetGroupOutput, error) {
	g, err := open[rds.SubnetGroup](ctx, s, tx.Rx, rds.TypeSubnetGroup, *in.DBSubnetGroupName)
	switch {
	case err != nil:
		return nil, err
	case g.Name == defaultSubnetGroup:
		return nil, invalid("The default DB subnet group follows the default VPC. Create a group of your own.")
	}
	before, err := subnetsOf(ctx, tx.Rx, g)
	update(&g.Description, in.DBSubnetGroupDescription)
	if err := cmp.Or(err, s.setSubnets(ctx, tx.Rx, g, in.SubnetIds)); err != nil {
		return nil, err
	}
	err = eachSettings(ctx, tx.Rx, func(d *rds.Database, user ref, settings *rds.Settings) error {
		for _, subnet := range before {
			holds := func(o rds.Server) bool { return o.VpcID == g.VpcID && subnet.CIDR.Contains(o.Address) }
			if settings.SubnetGroup == g.Name && !slices.Contains(g.Subnets, subnet.ID) &&
				slices.ContainsFunc(d.Servers, holds) {
				return cloud.Faultf("SubnetAlreadyInUse", "The subnet %s is in use by %s.", subnet.ID, user.name)
			}
		}
		return nil
	})
	out, describeErr := describeSubnetGroup(ctx, tx.Rx, g)
	return &wire.ModifyDBSubnetGroupOutput{DBSubnetGroup: out},
		cmp.Or(err, describeErr, rds.SubnetGroups.Put(ctx, tx, *g))
}

func (s *server) deleteSubnetGroup(
	ctx context.Context, tx store.Tx, in *wire.DeleteDBSubnetGroupInput,
) (*wire.DeleteDBSubnetGroupOutput, error) {
	g, err := open[rds.SubnetGroup](ctx, s, tx.Rx, rds.TypeSubnetGroup, *in.DBSubnetGroupName)
	if err != nil {
		return nil, err
	}
	return nil, cmp.Or(eachSettings(ctx, tx.Rx, func(_ *rds.Database, user ref, settings *rds.Settings) error {
		if settings.SubnetGroup != g.Name {
			return nil
		}
		return cloud.Faultf("InvalidDBSubnetGroupStateFault", "Cannot delete the subnet group '%s' because %s is still "+
			"using it.", g.Name, user.name)
	}), rds.SubnetGroups.Delete(ctx, tx, *g))
}

func (s *server) describeSubnetGroups(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBSubnetGroupsInput,
) (*wire.DescribeDBSubnetGroupsOutput, error) {
	all, err := choose(ctx, s, rx, rds.SubnetGroups, rds.TypeSubnetGroup, in.DBSubnetGroupName)
	if err != nil {
		return nil, err
	}
	page, err := service.PageFrom(ctx, rx, all)
	groups := service.Convert(page, func(g *rds.SubnetGroup) wire.DBSubnetGroup {
		out, describeErr := describeSubnetGroup(ctx, rx, g)
		err = cmp.Or(err, describeErr)
		return *out
	})
	return &wire.DescribeDBSubnetGroupsOutput{DBSubnetGroups: groups}, err
}
