package elbv2

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

func (s *server) createTargetGroup(
	ctx context.Context, tx store.Tx, in *wire.CreateTargetGroupInput,
) (*wire.CreateTargetGroupOutput, error) {
	account, list := service.Account(ctx), tags.From(in.Tags)
	arn := elb.ARN(s.Site.Region, account, "targetgroup/"+*in.Name+"/*")
	if err := authorize(ctx, arn, nil, list.Keys()); err != nil {
		return nil, err
	}
	g, err := parseGroup(account, in)
	if err != nil {
		return nil, err
	}
	if g.Tags, err = newTags(ctx, arn, list); err != nil {
		return nil, err
	}
	old, exists, err := elb.FindGroupByName(ctx, tx, account, g.Name)
	switch {
	case err != nil:
	case !exists:
		err = g.Add(ctx, tx, s.Site.Region)
	case old.Name == g.Name && old.VpcID == g.VpcID && old.Protocol == g.Protocol && old.Version == g.Version &&
		old.Port == g.Port && old.TargetType == g.TargetType && old.IPv6 == g.IPv6 && old.Check == g.Check &&
		old.Unchecked == g.Unchecked && hasTags(old.Tags, g.Tags):
		g = &old
	default:
		err = cloud.Faultf("DuplicateTargetGroupName",
			"A target group with the same name '%s' exists, but with different settings", g.Name)
	}
	return &wire.CreateTargetGroupOutput{TargetGroups: []wire.TargetGroup{describeGroup(g)}}, err
}

func parseGroup(account string, in *wire.CreateTargetGroupInput) (*elb.TargetGroup, error) {
	g := &elb.TargetGroup{AccountID: account, Name: *in.Name, VpcID: query.Val(in.VpcId),
		Protocol: balancer.Protocol(query.Val(in.Protocol)), Port: uint16(query.Val(in.Port)),
		TargetType: valueOr(in.TargetType, "instance"), IPv6: query.Val(in.IpAddressType) == "ipv6"}
	if g.Kind() == balancer.Application {
		g.Version = strings.ToUpper(valueOr(in.ProtocolVersion, "HTTP1"))
	}
	switch err := checkName(g.Name); {
	case err != nil:
		return nil, err
	case g.IsLambda():
		if err := completeLambdaGroup(g, in); err != nil {
			return nil, err
		}
	case g.TargetType != "instance" && g.TargetType != "ip":
		return nil, unsupported("the target type " + g.TargetType)
	case g.Protocol == "" || g.Port == 0 || g.VpcID == "":
		return nil, invalid("A protocol, a port and a VPC ID must be specified")
	case !isSupported(g.Protocol):
		return nil, unsupported("the protocol " + *in.Protocol)
	case g.HasUDP() && g.IPv6:
		return nil, unsupported("UDP to IPv6 targets")
	case in.ProtocolVersion != nil && !slices.Contains([]string{"HTTP1", "HTTP2", grpc}, g.Version):
		return nil, invalid("The protocol version must be HTTP1, HTTP2 or GRPC, and applies only to HTTP and HTTPS.")
	}
	return g, configureCheck(g, &wire.ModifyTargetGroupInput{HealthCheckEnabled: in.HealthCheckEnabled,
		HealthCheckProtocol: in.HealthCheckProtocol, HealthCheckPort: in.HealthCheckPort,
		HealthCheckPath: in.HealthCheckPath, Matcher: in.Matcher,
		HealthCheckIntervalSeconds: in.HealthCheckIntervalSeconds, HealthCheckTimeoutSeconds: in.HealthCheckTimeoutSeconds,
		HealthyThresholdCount: in.HealthyThresholdCount, UnhealthyThresholdCount: in.UnhealthyThresholdCount})
}

func (*server) modifyTargetGroup(
	ctx context.Context, tx store.Tx, in *wire.ModifyTargetGroupInput,
) (*wire.ModifyTargetGroupOutput, error) {
	g, err := groups.open(ctx, tx, *in.TargetGroupArn)
	if err != nil {
		return nil, err
	}
	if err := configureCheck(g, in); err != nil {
		return nil, err
	}
	out := &wire.ModifyTargetGroupOutput{TargetGroups: []wire.TargetGroup{describeGroup(g)}}
	return out, elb.TargetGroups.Put(ctx, tx, *g)
}

func (*server) deleteTargetGroup(
	ctx context.Context, tx store.Tx, in *wire.DeleteTargetGroupInput,
) (*wire.DeleteTargetGroupOutput, error) {
	g, err := groups.open(ctx, tx, *in.TargetGroupArn)
	if err != nil {
		return nil, groups.ignoreMissing(err)
	}
	return nil, g.Delete(ctx, tx)
}

func (*server) describeTargetGroups(
	ctx context.Context, rx store.Rx, in *wire.DescribeTargetGroupsInput,
) (*wire.DescribeTargetGroupsOutput, error) {
	all, err := selectGroups(ctx, rx, in)
	return &wire.DescribeTargetGroupsOutput{TargetGroups: service.Convert(all, describeGroup)}, err
}

// selectGroups returns the current page.
func selectGroups(
	ctx context.Context, rx store.Rx, in *wire.DescribeTargetGroupsInput,
) (all []elb.TargetGroup, err error) {
	switch byARN, byName, byBalancer := in.TargetGroupArns != nil, in.Names != nil, in.LoadBalancerArn != nil; {
	case byARN && byName, byBalancer && (byARN || byName):
		return nil, invalid("You can specify only one of a load balancer ARN, target group ARNs and target group names")
	case byARN:
		if all, err = groups.getAll(ctx, rx, in.TargetGroupArns); err != nil {
			return nil, err
		}
	case byBalancer:
		lb, err := balancers.get(ctx, rx, *in.LoadBalancerArn)
		if err != nil {
			return nil, err
		}
		return service.PageFrom(ctx, rx, store.SelectIn(elb.TargetGroups, "balancer", lb.ARN, "id"))
	case !byName:
		return service.PageFrom(ctx, rx, store.Select(elb.TargetGroups, service.Account(ctx), "id"))
	}
	for _, name := range distinct(in.Names) {
		g, ok, err := elb.FindGroupByName(ctx, rx, service.Account(ctx), name)
		if !ok {
			return nil, cmp.Or(err, groups.missing())
		}
		all = append(all, g)
	}
	return groups.page(ctx, all)
}

func describeGroup(g *elb.TargetGroup) wire.TargetGroup {
	c := &g.Check
	out := wire.TargetGroup{
		TargetGroupArn: &g.ARN, TargetGroupName: &g.Name, VpcId: &g.VpcID, LoadBalancerArns: []string{},
		Protocol: new(string(g.Protocol)), ProtocolVersion: service.Optional(g.Version), Port: new(int64(g.Port)),
		TargetType: &g.TargetType, IpAddressType: new(family(g.IPv6)),

		HealthCheckEnabled:         new(!g.Unchecked),
		HealthCheckProtocol:        new(string(c.Protocol)),
		HealthCheckPort:            new(trafficPort),
		HealthCheckPath:            service.Optional(c.Path),
		HealthCheckIntervalSeconds: new(int64(c.Interval.Seconds())),
		HealthCheckTimeoutSeconds:  new(int64(c.Timeout.Seconds())),
		HealthyThresholdCount:      new(int64(c.HealthyThreshold)),
		UnhealthyThresholdCount:    new(int64(c.UnhealthyThreshold)),
	}
	if g.Balancer != "" {
		out.LoadBalancerArns = []string{g.Balancer}
	}
	if c.Port != 0 {
		out.HealthCheckPort = new(strconv.Itoa(int(c.Port)))
	}
	if g.IsLambda() {
		out.VpcId, out.Protocol, out.ProtocolVersion, out.Port = nil, nil, nil, nil
		out.HealthCheckProtocol, out.HealthCheckPort = nil, nil
	}
	if g.Version == grpc {
		out.Matcher = &wire.Matcher{GrpcCode: &c.Codes}
	} else if c.Codes != "" {
		out.Matcher = &wire.Matcher{HttpCode: &c.Codes}
	}
	return out
}
