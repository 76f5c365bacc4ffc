package elb

import (
	"context"
	"net/netip"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// DefaultClassicGroups returns the security groups of a new Classic Load Balancer that names none. As on AWS, those
// in a default VPC share one group, which this opens to everyone at the listeners' ports.
func (lb *LoadBalancer) DefaultClassicGroups(ctx context.Context, tx store.Tx) ([]string, error) {
	v, err := ec2.Vpcs.Get(ctx, tx, lb.AccountID, lb.VpcID)
	if err != nil {
		return nil, err
	}
	if !v.Default {
		g, err := ec2.GroupByName(ctx, tx.Rx, lb.AccountID, v.ID, "default")
		return []string{g.ID}, err
	}
	name := "default_elb_" + v.ID
	g, err := ec2.GroupByName(ctx, tx.Rx, lb.AccountID, v.ID, name)
	if cloud.FaultCode(err) != "" {
		g = cloud.Group{ID: cloud.NewID("sg"), AccountID: lb.AccountID, Name: name, VpcID: v.ID,
			Description: "For Classic Load Balancers that were created without a group", Rules: cloud.AllowAllEgress(v)}
		err = tx.Allow(ctx, lb.AccountID, cloud.QuotaGroups, 1)
	}
	if err != nil {
		return nil, err
	}
	const tcp = 6
	var added []cloud.Rule
	for _, l := range lb.Classic.Listeners {
		port, everyone := int(l.Port), netip.PrefixFrom(netip.IPv4Unspecified(), 0)
		if !slices.ContainsFunc(g.Rules, func(r cloud.Rule) bool {
			return !r.Egress && r.Protocol == tcp && r.From <= port && port <= r.To && r.CIDR == everyone
		}) {
			added = append(added, cloud.Rule{ID: cloud.NewID("sgr"), Protocol: tcp, From: port, To: port, CIDR: everyone})
		}
	}
	limits, err := tx.Limits(ctx, lb.AccountID)
	if err == nil {
		err = limits.AllowEach(cloud.QuotaRules, cloud.TallyRules(g.Rules, false), cloud.TallyRules(added, false))
	}
	if err != nil {
		return nil, err
	}
	g.Rules = append(g.Rules, added...)
	return []string{g.ID}, ec2.Groups.Put(ctx, tx, g)
}
