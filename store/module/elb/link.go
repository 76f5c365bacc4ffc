package elb

import (
	"context"
	"maps"
	"slices"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
)

// Link follows each change to the listeners, rules or address type of lb. It refuses combinations that nodes cannot
// serve, and records which target groups are in use.
func (lb *LoadBalancer) Link(ctx context.Context, tx store.Tx) error {
	used, err := lb.usedGroups(ctx, tx.Rx)
	if err != nil {
		return err
	}
	before, err := GroupsOf(ctx, tx, lb.ARN)
	if err != nil {
		return err
	}
	if err := Allow(ctx, tx.Rx, lb.AccountID, QuotaBalancerGroups, len(before), len(used)-len(before)); err != nil {
		return err
	}
	for _, g := range before {
		if used[g.ARN] == nil {
			if err := g.unlink(ctx, tx); err != nil {
				return err
			}
		}
		delete(used, g.ARN)
	}
	for _, arn := range slices.Sorted(maps.Keys(used)) {
		if err := used[arn].link(ctx, tx, lb); err != nil {
			return err
		}
	}
	return nil
}

func (g *TargetGroup) link(ctx context.Context, tx store.Tx, lb *LoadBalancer) error {
	g.Balancer = lb.ARN
	targets, err := TargetsOf(ctx, tx, g.ARN)
	if err == nil {
		err = g.allowBalancerTargets(ctx, tx.Rx, len(targets))
	}
	if err != nil {
		return err
	}
	return TargetGroups.Put(ctx, tx, *g)
}

func (g *TargetGroup) unlink(ctx context.Context, tx store.Tx) error {
	if err := deleteTargets(ctx, tx, g.ARN, func(t *Target) bool { return t.Idle }); err != nil {
		return err
	}
	users, err := g.users(ctx, tx)
	if err != nil {
		return err
	}
	g.Balancer, g.Former = "", users
	return TargetGroups.Put(ctx, tx, *g)
}

// A route is a forward action with its listener.
type route struct {
	*balancer.Forward
	listener *Listener
}

func (lb *LoadBalancer) routes(ctx context.Context, rx store.Rx) (all []route, err error) {
	listeners, err := ListenersOf(ctx, rx, lb.ARN)
	for _, l := range listeners {
		rules, err := l.Rules(ctx, rx)
		if err != nil {
			return nil, err
		}
		for _, r := range append(rules, l.DefaultRule()) {
			if r.Action.Forward != nil {
				all = append(all, route{r.Action.Forward, &l})
			}
		}
	}
	return all, err
}

// usedGroups returns the target groups that lb forwards to, by ARN, or the Fault of one that it cannot use.
func (lb *LoadBalancer) usedGroups(ctx context.Context, rx store.Rx) (map[string]*TargetGroup, error) {
	routes, err := lb.routes(ctx, rx)
	if err != nil || len(routes) == 0 {
		return nil, err
	}
	var arns []string
	for _, r := range routes {
		for _, g := range r.Groups {
			arns = append(arns, g.ID)
		}
	}
	groups, err := TargetGroups.Among(ctx, rx, arns)
	if err != nil {
		return nil, err
	}
	for _, r := range routes {
		for _, named := range r.Groups {
			g := groups[named.ID]
			if g == nil || g.AccountID != lb.AccountID {
				return nil, cloud.Faultf("TargetGroupNotFound", "Target groups '%.256s' not found", named.ID)
			}
			if err := lb.checkRoute(r, g, groups[r.Groups[0].ID]); err != nil {
				return nil, err
			}
		}
	}
	return groups, nil
}

// checkRoute checks g, one of the groups of r.
func (lb *LoadBalancer) checkRoute(r route, g, first *TargetGroup) error {
	switch protocol, sticky := r.listener.Protocol, Attributes(g.Attributes).on("stickiness.enabled"); {
	case g.Balancer != "" && g.Balancer != lb.ARN:
		return cloud.Faultf("TargetGroupAssociationLimit",
			"The following target groups cannot be associated with more than one load balancer: %s", g.ARN)
	case g.VpcID != lb.VpcID && !g.IsLambda():
		return misconfigured("The target group '%s' is not in the load balancer's VPC.", g.ARN)
	case !g.accepts(protocol):
		return cloud.Faultf("IncompatibleProtocols",
			"The listener and the following target groups have incompatible protocols: %s", g.ARN)
	case protocol == balancer.HTTP && g.Version != "HTTP1":
		return cloud.Faultf("InvalidLoadBalancerAction",
			"Listener protocol 'HTTP' is not supported with a target group with the protocol-version '%s'", g.Version)
	case g.IPv6 && !lb.DualStack:
		return misconfigured("The IPv6 target group '%s' needs a dualstack load balancer.", g.ARN)
	case lb.DualStack && (protocol == balancer.UDP || protocol == balancer.TCPUDP):
		return misconfigured("This cloud does not support %s listeners on dualstack load balancers.", protocol)
	case lb.Kind == nlb && g.IPv6 != first.IPv6:
		return misconfigured("The target groups of an action must have the same IP address type.")
	case sticky && protocol == balancer.TLS:
		return misconfigured("A TLS listener cannot use the target group '%s' with stickiness.", g.ARN)
	case sticky && len(r.Groups) > 1 && r.Stickiness == 0:
		return misconfigured("You must enable group stickiness on a rule if one of its target groups has stickiness.")
	}
	return nil
}

func (g *TargetGroup) accepts(listener balancer.Protocol) bool {
	switch listener {
	case balancer.HTTP, balancer.HTTPS:
		return g.Kind() == alb
	case balancer.TLS:
		return g.Protocol == listener || g.Protocol == balancer.TCP
	}
	return g.Protocol == listener || g.Protocol == balancer.TCPUDP
}
