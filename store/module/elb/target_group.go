package elb

import (
	"context"
	"strings"

	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A TargetGroup belongs to at most one load balancer, and may outlive it and its VPC.
type TargetGroup struct {
	ARN, AccountID, Name string
	Balancer             string `json:",omitempty"` // the ARN of the one that forwards to it
	VpcID                string
	Protocol             balancer.Protocol
	Version              string `json:",omitempty"` // of HTTP and HTTPS: "HTTP1", "HTTP2" or "GRPC"
	Port                 uint16 // the default for targets
	TargetType           string // "instance", "ip" or LambdaType
	IPv6                 bool   `json:",omitempty"`
	Check                balancer.HealthCheck
	Unchecked            bool `json:",omitempty"` // Check is disabled, which only a function allows

	Former []string `json:",omitempty"` // the ARNs of load balancers that have forwarded to it

	Attributes map[string]string `json:",omitempty"` // those that were set
	Tags       map[string]string `json:",omitempty"`
}

// TargetGroups are keyed by ARN.
var TargetGroups = store.NewTable(
	store.Noun{Kind: KindTargetGroup, Uses: []store.Use{{Kind: "'" + QuotaTargetGroups + "'", N: "1"}}},
	func(g *TargetGroup) (id, account string) { return g.ARN, g.AccountID },
	store.Column[TargetGroup]{Name: "name", Value: func(g *TargetGroup) any { return strings.ToLower(g.Name) }},
	store.Column[TargetGroup]{Name: "balancer", Value: func(g *TargetGroup) any { return g.Balancer }},
)

var (
	groupNamed       = TargetGroups.Where("account_id = ? AND name = ?")
	groupsOfBalancer = TargetGroups.Where("balancer = ?")
)

// FindGroupByName returns an account's target group, and whether it exists.
func FindGroupByName(ctx context.Context, r store.Reader, account, name string) (TargetGroup, bool, error) {
	return TargetGroups.First(ctx, r, groupNamed, account, strings.ToLower(name))
}

// GroupsOf returns the target groups that a load balancer forwards to.
func GroupsOf(ctx context.Context, r store.Reader, arn string) ([]TargetGroup, error) {
	return TargetGroups.Query(ctx, r, groupsOfBalancer, arn)
}

// Add stores a new target group, and gives it its ARN.
func (g *TargetGroup) Add(ctx context.Context, tx store.Tx, region string) error {
	switch vpc, _, err := ec2.Vpcs.Find(ctx, tx, g.VpcID); {
	case err != nil:
		return err
	case g.IsLambda():
	case vpc.AccountID != g.AccountID:
		return invalid("The VPC ID '%s' is not found", cloud.Clip(g.VpcID))
	case g.IPv6 && !vpc.HasIPv6():
		return invalid("The VPC '%s' has no IPv6 CIDR block.", g.VpcID)
	}
	if err := tx.Allow(ctx, g.AccountID, QuotaTargetGroups, 1); err != nil {
		return err
	}
	g.ARN = ARN(region, g.AccountID, "targetgroup/"+g.Name+"/"+NewID())
	return TargetGroups.Add(ctx, tx, *g)
}

// Delete removes g and its targets, unless it is in use. A draining target stays while it may have connections,
// because its Auto Scaling group waits for them.
func (g *TargetGroup) Delete(ctx context.Context, tx store.Tx) error {
	if g.Balancer != "" {
		return cloud.Faultf("ResourceInUse", "Target group '%s' is currently in use by a listener or a rule", g.ARN)
	}
	if err := deleteTargets(ctx, tx, g.ARN, func(t *Target) bool { return len(t.Awaits) == 0 }); err != nil {
		return err
	}
	return TargetGroups.Delete(ctx, tx, *g)
}

// Kind returns the kind of load balancer that can use g.
func (g *TargetGroup) Kind() balancer.Kind { return KindOf(g.Protocol) }

// HasUDP reports whether the targets of g receive datagrams.
func (g *TargetGroup) HasUDP() bool {
	return g.Protocol == balancer.UDP || g.Protocol == balancer.TCPUDP
}

// KindOf returns the kind of load balancer whose listeners and target groups have a protocol.
func KindOf(p balancer.Protocol) balancer.Kind {
	if p == balancer.HTTP || p == balancer.HTTPS {
		return balancer.Application
	}
	return balancer.Network
}
