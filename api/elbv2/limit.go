package elbv2

import (
	"context"
	"math"
	"strconv"

	"eucad/api/elbv2/wire"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/module/elb"
)

// adjustable has the kinds of quotas by their names in DescribeAccountLimits.
var adjustable = [][2]string{
	{"application-load-balancers", elb.BalancerQuota(balancer.Application)},
	{"certificates-per-application-load-balancer", elb.QuotaCertificates},
	{"certificates-per-network-load-balancer", elb.QuotaCertificates},
	{"listeners-per-application-load-balancer", elb.QuotaListeners},
	{"listeners-per-network-load-balancer", elb.QuotaListeners},
	{"network-load-balancers", elb.BalancerQuota(balancer.Network)},
	{"rules-per-application-load-balancer", elb.QuotaRules},
	{"target-groups", elb.QuotaTargetGroups},
	{"target-groups-per-application-load-balancer", elb.QuotaBalancerGroups},
	{"targets-per-application-load-balancer", elb.QuotaBalancerTargets},
	{"targets-per-network-load-balancer", elb.QuotaBalancerTargets},
	{"targets-per-target-group", elb.QuotaTargets},
}

func (*server) describeAccountLimits(
	ctx context.Context, rx store.Rx, _ *wire.DescribeAccountLimitsInput,
) (*wire.DescribeAccountLimitsOutput, error) {
	limits, err := rx.Limits(ctx, service.Account(ctx))
	if err != nil {
		return nil, err
	}
	limit := func(name string, n int64) wire.Limit {
		return wire.Limit{Name: &name, Max: new(strconv.FormatInt(min(n, math.MaxInt32), 10))}
	}
	all := []wire.Limit{
		limit("condition-values-per-alb-rule", maxValues),
		limit("condition-wildcards-per-alb-rule", maxWildcards),
		limit("target-groups-per-action-on-application-load-balancer", maxActionGroups),
		limit("target-groups-per-action-on-network-load-balancer", maxActionGroups),
	}
	for _, q := range adjustable {
		all = append(all, limit(q[0], elb.Limit(limits, q[1])))
	}
	all, err = service.PageOf(ctx, all, func(l *wire.Limit) string { return *l.Name })
	return &wire.DescribeAccountLimitsOutput{Limits: all}, err
}
