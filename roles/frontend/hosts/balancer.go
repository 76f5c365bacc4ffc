package hosts

import (
	"context"

	"eucad/net/balancer"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

// balancers takes the statuses of the caller's load balancer nodes.
func (p *Peers) balancers(ctx context.Context, all []balancer.Status) (out struct{}, err error) {
	return out, p.Balancing.Report(ctx, peer.Caller(ctx).Name, all)
}

// checkNoBalancers refuses to remove a reachable host with nodes of load balancers. It would get no further plan, and
// so keep answering for their addresses.
func checkNoBalancers(ctx context.Context, rx store.Rx, host *cloud.Node) error {
	nodes, err := elb.NodeIDsOn(ctx, rx, host.Name)
	if err != nil || host.Lost || len(nodes) == 0 {
		return err
	}
	return cloud.Faultf("DependencyViolation", "Node %s still runs load balancers: move them with eucad node drain %[1]s.",
		host.Name)
}
