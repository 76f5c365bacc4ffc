package elb

import (
	"context"
	"slices"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
)

// The kinds of quotas, besides those of BalancerQuota.
const (
	QuotaTargetGroups    = "target-groups"
	QuotaListeners       = "listeners-per-load-balancer"
	QuotaRules           = "rules-per-load-balancer"
	QuotaCertificates    = "certificates-per-load-balancer"
	QuotaBalancerGroups  = "target-groups-per-load-balancer"
	QuotaBalancerTargets = "targets-per-load-balancer"
	QuotaTargets         = "targets-per-target-group"
	QuotaAllTargets      = "targets"
	quotaAllCertificates = "listener-certificates"

	QuotaClassicListeners = "classic-listeners"
	QuotaClassicInstances = "classic-registered-instances"
)

// BalancerQuota returns the kind of the quota of load balancers of one type.
func BalancerQuota(k balancer.Kind) string { return string(k) + "-load-balancers" }

var quotas = []cloud.Quota{
	quota(BalancerQuota(balancer.Application), "L-53DA6B97", "Application Load Balancers per Region", 50,
		"Application Load Balancers", "account", "TooManyLoadBalancers"),
	quota(BalancerQuota(balancer.Network), "L-69A177A2", "Network Load Balancers per Region", 50,
		"Network Load Balancers", "account", "TooManyLoadBalancers"),
	quota(BalancerQuota(balancer.Classic), "L-E9E9831D", "Classic Load Balancers per Region", 20,
		"Classic Load Balancers", "account", "TooManyLoadBalancers"),
	quota(QuotaTargetGroups, "L-B22855CB", "Target Groups per Region", 3000,
		"target groups", "account", "TooManyTargetGroups"),
	quota(QuotaListeners, "L-B6DF7632", "Listeners per Application Load Balancer", 50,
		"listeners", "load balancer", "TooManyListeners"),
	quota(QuotaRules, "L-7EED9B64", "Rules per Application Load Balancer", 100,
		"rules", "load balancer", "TooManyRules"),
	quota(QuotaCertificates, "L-9365A611", "Certificates per Application Load Balancer", 25,
		"additional certificates", "load balancer", "TooManyCertificates"),
	quota(QuotaBalancerGroups, "L-822D1B1B", "Target Groups per Application Load Balancer", 100,
		"target groups", "load balancer", "TooManyUniqueTargetGroupsPerLoadBalancer"),
	quota(QuotaBalancerTargets, "L-7E6692B2", "Targets per Application Load Balancer", 1000,
		"targets", "load balancer", "TooManyTargets"),
	quota(QuotaTargets, "L-A0D0B863", "Targets per Target Group per Region", 1000,
		"targets", "target group", "TooManyTargets"),
	// AWS has no such quota, but the others would allow an account three million rows.
	{Kind: QuotaAllTargets, Name: "Targets of all load balancers and target groups", Default: 20_000, Unit: "targets",
		Per: "account", Fault: "TooManyTargets"},
	// Nor this one. Hosts' plans have a copy of each certificate for each load balancer that uses it.
	{Kind: quotaAllCertificates, Name: "Certificates of all listeners", Default: 500, Unit: "certificates on listeners",
		Per: "account", Fault: "TooManyCertificates"},
	quota(QuotaClassicListeners, "L-1A491844", "Listeners per Classic Load Balancer", 100,
		"listeners", "load balancer", "InvalidConfigurationRequest"),
	quota(QuotaClassicInstances, "L-CE3125E5", "Registered Instances per Classic Load Balancer", 1000,
		"instances", "load balancer", "InvalidConfigurationRequest"),
}

func quota(kind, id, name string, limit int64, unit, per, fault string) cloud.Quota {
	return cloud.Quota{Kind: kind, Service: "elasticloadbalancing", Code: id, Name: name, Default: limit, Unit: unit,
		Per: per, Fault: fault}
}

func findQuota(kind string) *cloud.Quota {
	return &quotas[slices.IndexFunc(quotas, func(q cloud.Quota) bool { return q.Kind == kind })]
}

// Limit returns an account's quota of a kind, or cloud.NoLimit.
func Limit(limits cloud.Limits, kind string) int64 { return limits.OfQuota(findQuota(kind)) }

// Allow enforces a quota that applies to each load balancer or target group.
func Allow(ctx context.Context, rx store.Rx, account, kind string, have, more int) error {
	limits, err := rx.Limits(ctx, account)
	if err != nil || more <= 0 {
		return err
	}
	return limits.AllowQuota(findQuota(kind), int64(have), int64(more))
}
