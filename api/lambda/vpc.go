package lambda

import (
	"context"
	"errors"
	"slices"

	ec2 "eucad/api/ec2/wire"
	"eucad/api/lambda/wire"
	"eucad/api/service"
	"eucad/store/cloud"
	"eucad/store/module/lambda"
)

// findVPC asks EC2, as the caller, for the network that a request names. It returns nil for none.
func (s *server) findVPC(ctx context.Context, in *wire.VpcConfig) (*lambda.VPC, error) {
	switch {
	case in == nil || len(in.SubnetIds)+len(in.SecurityGroupIds) == 0:
		return nil, nil
	case len(in.SubnetIds) == 0 || len(in.SecurityGroupIds) == 0:
		return nil, invalid("SubnetIds and SecurityIds must coexist or be both empty list.")
	}
	groups, err := service.Call[ec2.DescribeSecurityGroupsOutput](ctx, s.Client,
		&ec2.DescribeSecurityGroupsInput{GroupIds: in.SecurityGroupIds}, "")
	if err != nil {
		return nil, explain("EC2", "DescribeSecurityGroups", err)
	}
	subnets, err := service.Call[ec2.DescribeSubnetsOutput](ctx, s.Client,
		&ec2.DescribeSubnetsInput{SubnetIds: in.SubnetIds}, "")
	if err != nil {
		return nil, explain("EC2", "DescribeSubnets", err)
	}
	id := *subnets.Subnets[0].VpcId
	if slices.ContainsFunc(subnets.Subnets, func(s ec2.Subnet) bool { return *s.VpcId != id }) ||
		slices.ContainsFunc(groups.SecurityGroups, func(g ec2.SecurityGroup) bool { return *g.VpcId != id }) {
		return nil, invalid("Security Groups are required to be in the same VPC as the subnets.")
	}
	return &lambda.VPC{ID: id, Subnets: in.SubnetIds, Groups: in.SecurityGroupIds}, nil
}

// explain turns another service's Fault into Lambda's.
func explain(name, action string, err error) error {
	f, ok := errors.AsType[*cloud.Fault](err)
	if !ok {
		return err
	}
	const format = "Error occurred while %[1]s. %[2]s Error Code: %[3]s. %[2]s Error Message: %[4]s"
	switch f.Code {
	case cloud.AccessDenied, cloud.Unauthorized:
		return cloud.Faultf(cloud.AccessDeniedJSON, "Your access has been denied by %[2]s. "+format, action, name, f.Code,
			f.Msg)
	case cloud.TooManyCalls:
		return cloud.Faultf(tooManyRequests, format, action, name, f.Code, f.Msg)
	}
	return invalid(format, action, name, f.Code, f.Msg)
}
