package elbv2

import (
	"cmp"
	"context"
	"time"

	"eucad/api/elbv2/wire"
	lambda "eucad/api/lambda/wire"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

func notForLambda(what string) error {
	return invalid("%s cannot be specified for target groups with target type 'lambda'", what)
}

// completeLambdaGroup gives a new group the settings that its request must omit, and AWS's defaults.
func completeLambdaGroup(g *elb.TargetGroup, in *wire.CreateTargetGroupInput) error {
	switch {
	case g.Protocol != "":
		return notForLambda("Protocol")
	case g.Port != 0:
		return notForLambda("Port")
	case g.VpcID != "":
		return notForLambda("VPC ID")
	case in.ProtocolVersion != nil:
		return notForLambda("Protocol version")
	case g.IPv6:
		return notForLambda("The IP address type ipv6")
	}
	g.Protocol, g.Version, g.Unchecked = balancer.HTTP, "HTTP1", true
	g.Check.Interval = cmp.Or(seconds(in.HealthCheckIntervalSeconds), 35*time.Second)
	g.Check.Timeout = min(30*time.Second, g.Check.Interval-time.Second)
	return nil
}

// configureLambdaCheck accepts the defaults of other groups, which tools send unasked.
func configureLambdaCheck(g *elb.TargetGroup, in *wire.ModifyTargetGroupInput) error {
	g.Unchecked = !valueOr(in.HealthCheckEnabled, !g.Unchecked)
	switch {
	case g.Check.Protocol != balancer.HTTP:
		return notForLambda("Health check protocol")
	case g.Check.Port != 0:
		return notForLambda("Health check port")
	}
	return nil
}

func parseFunction(g *elb.TargetGroup, in *wire.TargetDescription) (elb.Target, error) {
	function, group := arn.Parse(*in.Id), arn.Parse(g.ARN)
	switch zone := query.Val(in.AvailabilityZone); {
	case function.Service != "lambda" || !protocol.Matches(`function:[\w-]{1,64}(:[\w$-]{1,128})?`, function.Resource):
		return elb.Target{}, invalid("'%s' is not the ARN of a Lambda function", cloud.Clip(*in.Id))
	case function.Account != group.Account || function.Region != group.Region:
		return elb.Target{}, invalid("The function must be in the account and the region of the target group")
	case in.Port != nil:
		return elb.Target{}, notForLambda("Port")
	case zone != "" && zone != elb.AllZones:
		return elb.Target{}, notForLambda("An Availability Zone other than 'all'")
	}
	return elb.Target{Function: *in.Id}, nil
}

// checkInvocation asks Lambda whether a group may call the function to register. That takes its own transaction.
func (s *server) checkInvocation(
	ctx context.Context, in *wire.RegisterTargetsInput,
) (*wire.RegisterTargetsInput, error) {
	if len(in.Targets) == 0 || arn.Parse(*in.Targets[0].Id).Service != "lambda" { // the transaction judges all others
		return in, nil
	}
	var g *elb.TargetGroup
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		if g, err = groups.open(ctx, rx, *in.TargetGroupArn); err == nil {
			_, err = parseTargets(g, in.Targets)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	function := in.Targets[0].Id // Register refuses a second one
	asGroup := s.AsService(ctx, service.Source{Service: elb.Principal, Account: g.AccountID, ARN: g.ARN})
	_, err = service.Call[lambda.InvokeOutput](asGroup, s.Client,
		&lambda.InvokeInput{FunctionName: function, InvocationType: new("DryRun")}, "")
	if code := cloud.FaultCode(err); cloud.IsDenial(code) || code == "ResourceNotFoundException" {
		return nil, cloud.Faultf(cloud.AccessDenied, "elasticloadbalancing principal does not have permission to "+
			"invoke %s from target group %s", *function, g.ARN)
	}
	return in, err
}
