package sim

import (
	"cmp"
	"context"
	"net/netip"

	"eucad/net/balancer"
	"eucad/net/balancer/health"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

// SetHealthy decides whether an instance passes the health checks that reach it. At first, all do.
func (c *Cloud) SetHealthy(instance string, healthy bool) {
	if healthy {
		c.unhealthy.Delete(instance)
	} else {
		c.unhealthy.Store(instance, true)
	}
	c.recheck()
}

// checkTarget stands in for a health check. Simulated hosts need no network, so it judges by the front end's rows.
func (c *Cloud) checkTarget(
	ctx context.Context, n *balancer.Node, g *balancer.TargetGroup, t balancer.Target,
) (health balancer.TargetHealth, err error) {
	f, leave := c.enter()
	if f == nil {
		return health, errNoWay
	}
	defer leave()
	if g.IsLambda() {
		return checkFunction(ctx, f, n, g, t)
	}
	var blocks []elb.Block
	var instance cloud.Instance
	err = f.DB().Read(ctx, func(rx store.Rx) error {
		to := netip.AddrPortFrom(t.Addr.Addr(), cmp.Or(g.Check.Port, t.Addr.Port()))
		eni, _, err := elb.InterfaceOfTarget(ctx, rx, n.VpcID, to.Addr())
		if err != nil {
			return err
		}
		if instance, _, err = ec2.Instances.Find(ctx, rx, eni.InstanceID); err == nil {
			blocks, err = elb.Blocks(ctx, rx, n.ID, to)
		}
		return err
	})
	health = balancer.TargetHealth{State: balancer.Unhealthy, Reason: "Target.FailedHealthChecks",
		Description: "Health checks failed"}
	switch _, set := c.unhealthy.Load(instance.ID); {
	case len(blocks) > 0 || instance.State != cloud.Running || instance.Impaired || instance.Unresponsive():
		if health.Cause = "no answer"; n.Kind == balancer.Application {
			health.Reason, health.Description = "Target.Timeout", "Request timed out"
		}
	case set:
		health.Cause = "set by eucad sim unhealthy"
	default:
		health = balancer.TargetHealth{State: balancer.Healthy}
	}
	return health, err
}

// checkFunction runs the real check, which needs no network.
func checkFunction(
	ctx context.Context, f *frontEnd, n *balancer.Node, g *balancer.TargetGroup, t balancer.Target,
) (balancer.TargetHealth, error) {
	var node elb.Node
	err := f.DB().Read(ctx, func(rx store.Rx) (err error) {
		node, _, err = elb.Nodes.Find(ctx, rx, n.ID)
		return err
	})
	if err != nil {
		return balancer.TargetHealth{}, err
	}
	return health.CheckFunction(ctx, n, g, t, func(ctx context.Context, c balancer.Call) balancer.Result {
		c.Node = n.ID
		return f.Functions.Call(ctx, node.Host, c)
	}), nil
}

// reportBalancers brings the front end the statuses of the host's load balancer nodes.
func (h *Host) reportBalancers(ctx context.Context, all []balancer.Status) error {
	if h.cut.Load() {
		return errNoWay
	}
	f, leave := h.c.enter()
	if f == nil {
		return errNoWay
	}
	defer leave()
	return f.Balancing.Report(ctx, h.Name, all)
}
