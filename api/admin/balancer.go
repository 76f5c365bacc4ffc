package admin

import (
	"context"

	"eucad/store"
	"eucad/store/base/metric"
	"eucad/store/module/ec2"
	"eucad/store/module/elb"
)

// residentsOf returns what keeps a host in use, including the nodes of load balancers.
func residentsOf(ctx context.Context, rx store.Rx, name string) ([]Resident, error) {
	all, err := ec2.Residents(ctx, rx, name)
	if err != nil {
		return nil, err
	}
	host, _, err := ec2.Nodes.Find(ctx, rx, name)
	if err != nil {
		return nil, err
	}
	tenants, err := tenantsOf(ctx, rx, all, func(r *Resident) string { return r.Account })
	if err != nil {
		return nil, err
	}
	for n := range all {
		r := &all[n]
		if tenants[r.Account] == "" {
			continue
		}
		i, _, err := ec2.Instances.Find(ctx, rx, r.ID)
		if err != nil {
			return nil, err
		}
		r.Account = tenants[r.Account]
		if r.Leaves && i.Disposable() {
			r.What = endsByItself
		}
	}
	nodes, err := elb.NodesOn(ctx, rx, name)
	for _, n := range nodes {
		r := Resident{ID: n.ID, Account: n.AccountID, State: n.State(), What: "belongs to a load balancer"}
		switch {
		case n.Waits != "":
			r.What += ", and stays: " + n.Waits
		case host.Drain != "" && !host.Lost:
			r.What, r.Leaves = r.What+", and leaves once DNS has sent its clients elsewhere", true
		}
		all = append(all, r)
	}
	return all, err
}

func balancerGauges(ctx context.Context, rx store.Rx, set metric.Set) error {
	nodes, err := elb.Nodes.All(ctx, rx)
	if err != nil {
		return err
	}
	healths, err := elb.Healths.All(ctx, rx)
	byZone, results := map[[2]string]float64{}, map[string]float64{}
	for _, n := range nodes {
		byZone[[2]string{n.Zone, n.State()}]++
	}
	for _, h := range healths {
		for _, t := range h.Targets {
			results[string(t.State)]++
		}
	}
	for labels, n := range byZone {
		set(metric.BalancerNodes, n, labels[:]...)
	}
	for state, n := range results {
		set(metric.BalancerTargets, n, state)
	}
	return err
}
