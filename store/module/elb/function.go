package elb

import (
	"context"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
)

// LambdaType is the TargetType of a group whose one target is a Lambda function. Such a group has no VPC and no port.
// Its Protocol is HTTP, which the API does not show.
const LambdaType = "lambda"

// Principal is the name by which a function's policy admits load balancers.
const Principal = "elasticloadbalancing.amazonaws.com"

const multiValue = "lambda.multi_value_headers.enabled"

// IsLambda reports whether the target of g is a function.
func (g *TargetGroup) IsLambda() bool { return g.TargetType == LambdaType }

var errManyFunctions = cloud.Faultf("TooManyTargets",
	"Up to '1' targets can be registered with target groups with target type 'lambda'")

var unchecked = state(Unavailable, "Target.HealthCheckDisabled", "Health checks are not enabled for this target")

// FindFunction returns the target that a call is for. It reports false unless that is a function, and the call's node
// is on the host and forwards to it.
func FindFunction(ctx context.Context, rx store.Rx, host string, c *balancer.Call) (t Target, ok bool, err error) {
	n, ok, err := Nodes.Find(ctx, rx, c.Node)
	if !ok || n.Host != host {
		return t, false, err
	}
	if t, ok, err = Targets.Find(ctx, rx, c.Target); !ok || t.Function == "" {
		return t, false, err
	}
	g, ok, err := TargetGroups.Find(ctx, rx, t.Group)
	return t, ok && g.Balancer == n.Balancer, err
}
