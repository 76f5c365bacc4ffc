package fleet

import (
	"cmp"
	"context"

	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A fleet whose Spot instances stop or hibernate keeps them as idle members. It replaces them if it can, and starts
// them again before it launches others. Their requests never act by themselves; see cloud.SpotRequest.InFleet.

func interruptionBehavior(c *wire.CreateFleetInput) string {
	return cmp.Or(query.Val(query.Val(c.SpotOptions).InstanceInterruptionBehavior), "terminate")
}

// keepsInterrupted reports whether the fleet's Spot instances outlive an interruption.
func keepsInterrupted(c *wire.CreateFleetInput) bool { return interruptionBehavior(c) != "terminate" }

// spotOptions returns those of the fleet's launches in a pool.
func (f *fleet) spotOptions(p *pool) *wire.SpotMarketOptions {
	o := &wire.SpotMarketOptions{SpotInstanceType: new("one-time"), MaxPrice: p.maxPrice(),
		InstanceInterruptionBehavior: new(interruptionBehavior(f.config))}
	if keepsInterrupted(f.config) {
		o.SpotInstanceType = new("persistent")
	}
	return o
}

// restartInterrupted starts interrupted members while the fleet lacks Spot capacity.
func (s *Server) restartInterrupted(ctx context.Context, tx store.Tx, f *fleet) error {
	if !keepsInterrupted(f.config) {
		return nil
	}
	instances, err := f.refresh(ctx, tx.Rx)
	if err != nil {
		return err
	}
	spot := f.market(true)
	for n, i := range instances {
		m := &f.Members[n]
		if !m.Spot || i.State != cloud.Stopped || f.missing(spot) <= epsilon || !f.affords(spot, m.Price) {
			continue
		}
		r, _, err := ec2.SpotRequests.Find(ctx, tx, i.Spot.RequestID)
		if err == nil && r.Interrupted() {
			err = tx.Try(ctx, func() error {
				return s.instances.StartSpot(ctx, tx, i, &r, "because its fleet is below its target")
			})
			m.Idle = err != nil
		}
		if err != nil && cloud.FaultCode(err) == "" {
			return err
		}
	}
	return nil
}

// affords reports whether one more instance at this price stays within a market's MaxTotalPrice.
func (f *fleet) affords(m market, price float64) bool {
	for _, member := range f.Members {
		if member.Spot == m.spot && !member.Idle {
			price += member.Price
		}
	}
	return m.maxTotalPrice == 0 || price <= m.maxTotalPrice+epsilon
}

// cancelRequests cancels the persistent requests of a fleet that ends, which terminates its interrupted instances.
func cancelRequests(ctx context.Context, tx store.Tx, instances []*cloud.Instance) error {
	for _, i := range instances {
		if !i.Spot.Stops {
			continue
		}
		r, ok, err := ec2.SpotRequests.Find(ctx, tx, i.Spot.RequestID)
		if err == nil && ok {
			r.Cancel(cloud.SpotCancelledEarly, tx.Now())
			err = ec2.SpotRequests.Put(ctx, tx, r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
