package elb

import (
	"context"
	"strings"

	"eucad/store"
)

// These queries read no bodies, so they are cheap, and work for rows that cannot be decoded.

// AllARNs returns those of all accounts' load balancers.
func AllARNs(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `SELECT id FROM elb_load_balancer ORDER BY id`)
}

// RowsOfBalancer returns the IDs of a load balancer's listeners, rules or target groups.
func RowsOfBalancer(ctx context.Context, rx store.Rx, kind store.Kind, arn string) ([]string, error) {
	return rx.Column(ctx, `SELECT id FROM `+string(kind)+` WHERE balancer = ?`, arn)
}

// BalancersOfRow returns the ARN of the load balancer whose configuration a row of any kind is part of, or nothing.
func BalancersOfRow(ctx context.Context, rx store.Rx, kind store.Kind, id string) ([]string, error) {
	switch kind {
	case KindLoadBalancer:
		return []string{id}, nil
	case KindListener, KindRule, KindTargetGroup:
		return rx.Column(ctx, `SELECT balancer FROM `+string(kind)+` WHERE id = ? AND balancer <> ''`, id)
	case KindTarget:
		return rx.Column(ctx, `SELECT COALESCE(g.balancer, t.target_group) FROM elb_target t
			LEFT JOIN elb_target_group g ON g.id = t.target_group WHERE t.id = ? AND (g.id IS NULL OR g.balancer <> '')`, id)
	}
	return nil, nil
}

// NodeIDsOn returns the nodes on a host.
func NodeIDsOn(ctx context.Context, rx store.Rx, host string) ([]string, error) {
	return rx.Column(ctx, `SELECT id FROM elb_node WHERE host = ? ORDER BY id`, host)
}

// NodeIDsIn returns the nodes in a VPC.
func NodeIDsIn(ctx context.Context, rx store.Rx, vpc string) ([]string, error) {
	return rx.Column(ctx, `SELECT n.id FROM elb_load_balancer b JOIN elb_node n ON n.balancer = b.id WHERE b.vpc_id = ?`,
		vpc)
}

// NodeHosts returns the hosts of a load balancer's placed nodes, by node.
func NodeHosts(ctx context.Context, rx store.Rx, arn string) (map[string]string, error) {
	pairs, err := rx.Column(ctx, `SELECT id || ' ' || host FROM elb_node WHERE balancer = ? AND host <> ''`, arn)
	hosts := map[string]string{}
	for _, pair := range pairs {
		id, host, _ := strings.Cut(pair, " ")
		hosts[id] = host
	}
	return hosts, err
}

// TerminatedTargets returns the instances that are registered although they are terminated.
func TerminatedTargets(ctx context.Context, rx store.Rx) ([]string, error) {
	return rx.Column(ctx, `SELECT DISTINCT target FROM elb_target t WHERE target >= 'i-' AND target < 'i.'
		AND NOT EXISTS (SELECT 1 FROM instance i WHERE i.id = t.target AND i.state <> 'terminated')`)
}

// ARNsNamed returns all accounts' load balancers and target groups that have a name or an ARN.
func ARNsNamed(ctx context.Context, rx store.Rx, name string) ([]string, error) {
	return rx.Column(ctx, `SELECT id FROM elb_load_balancer WHERE id = ?1 OR name = ?2
		UNION ALL SELECT id FROM elb_target_group WHERE id = ?1 OR name = ?2 ORDER BY 1`, name, strings.ToLower(name))
}
