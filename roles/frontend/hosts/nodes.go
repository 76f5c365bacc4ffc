package hosts

import (
	"context"
	"log/slog"

	"eucad/roles/frontend/rescue"
	"eucad/roles/peer"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

// AddNode adds or updates the rows of nodes that this process plays itself.
func (hs *Hosts) AddNode(ctx context.Context, nodes ...cloud.Node) error {
	for _, n := range nodes {
		hs.Rescuer.Own(n.Name)
	}
	return hs.putNodes(ctx, true, nodes...)
}

// AddRemoteNode adds or updates the rows of nodes that are lost when they are not heard of.
func (hs *Hosts) AddRemoteNode(ctx context.Context, nodes ...cloud.Node) error {
	for _, n := range nodes {
		hs.Rescuer.Renew(n.Name) // before the row exists, or a new node counts as silent since the front end started
	}
	return hs.putNodes(ctx, false, nodes...)
}

// putNodes adds or updates the rows of nodes as they say of themselves, and
// keeps what the cloud says of them; own ones can't be lost. A node that is new
// may have the name of one that its head fenced off, and that was removed since.
func (hs *Hosts) putNodes(ctx context.Context, own bool, nodes ...cloud.Node) error {
	wake := false
	err := hs.DB.Write(ctx, func(tx store.Tx) error {
		for _, n := range nodes {
			was, ok, err := ec2.Nodes.Find(ctx, tx, n.Name)
			if err != nil {
				return err
			}
			if err := checkServesAWSNames(ctx, tx.Rx, &n); err != nil {
				return err
			}
			n.Seen = tx.Now()
			n.Cordoned, n.Drain, n.Lost, n.Fence = was.Cordoned, was.Drain, was.Lost && !own, was.Fence
			if was.Lost && own {
				if err := rescue.NoteHeard(ctx, tx, n.Name, true); err != nil {
					return err
				}
			}
			n.Dedication = was.Dedication
			if err := ec2.NoteNodeCPU(ctx, tx, &n, was.CPU); err != nil {
				return err
			}
			if was.Lending.Batch && !n.Lending.Batch { // perhaps by mistake, while it still runs jobs
				slog.Warn("cordoned a node that no longer has --lend-batch; to use it, run eucad node uncordon", "node", n.Name)
				n.Cordoned = true
				ec2.MeterBorrowed(tx, &n, false)
			}
			wake = wake || n.Lending.State != was.Lending.State // its Spot instances may have to leave
			if !ok {
				if err := ec2.TurnFence(ctx, tx, &n, false); err != nil {
					return err
				}
			}
			if !own && n.Net != was.Net {
				if err := checkOthers(ctx, tx, n.Name, reach{zone: n.Zone}, n.Net); err != nil {
					return err
				}
			}
			if ok && !own && nodeUnchanged(n, was) {
				continue
			}
			if err := ec2.Nodes.Put(ctx, tx, n); err != nil {
				return err
			}
		}
		return nil
	})
	if wake {
		hs.Rescuer.Wake()
	}
	return err
}

// checkServesAWSNames refuses a node whose guests would send their credentials to Amazon.
func checkServesAWSNames(ctx context.Context, rx store.Rx, n *cloud.Node) error {
	if n.Features&cloud.FeatureAWSNames != 0 {
		return nil
	}
	vpcs, err := ec2.VpcsWithAWSNames(ctx, rx)
	if err != nil || len(vpcs) == 0 {
		return err
	}
	return peer.Conflictf("%s uses AWS's host names, which this version of eucad cannot serve: upgrade the node %s",
		vpcs[0].ID, n.Name)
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
