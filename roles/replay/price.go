package replay

import (
	"context"
	"time"

	"eucad/api/ec2/spot"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
)

// Every type of a trace costs 1 per hour on demand, so that a Spot price is also its share of that.
var priceList = &usage.Prices{Prices: []usage.Price{{What: usage.Instance, Price: new(1.0)}}}

// pricePass reprices the types in use, which interrupts the instances that are outbid. Without a maximum price,
// only the price at the launch matters.
func (r *run) pricePass(ctx context.Context) pass {
	if r.opt.SpotMaxPrice == 0 || !place.Prices(r.opt.Policy) {
		return pass{}
	}
	market := spot.NewMarket(r.env, func() (*usage.Prices, error) { return priceList, nil })
	return pass{every: time.Minute, kind: background, do: func() error { return market.Reprice(ctx) }}
}

// addType offers a new type at the default Spot price. A policy that sets prices is asked at each Spot launch.
func (r *run) addType(ctx context.Context, t cloud.Type) error {
	if r.types > r.maxIdleTypes+2*len(r.vms) {
		if err := r.removeIdleTypes(ctx); err != nil {
			return err
		}
	}
	r.env.Cfg.Types.Add(t)
	r.types++
	return r.db.Write(ctx, func(tx store.Tx) error {
		for _, zone := range r.zones {
			p := ec2.SpotPrice{Type: t.Name, Zone: zone}
			p.Set(1, place.DefaultSpotFraction)
			if err := ec2.SetSpotPrice(ctx, tx, p); err != nil {
				return err
			}
		}
		return nil
	})
}

// removeIdleTypes forgets the types that no VM has, with their prices. Otherwise they would fill the memory, and each
// pass over all prices would take longer than the last.
func (r *run) removeIdleTypes(ctx context.Context) error {
	inUse := map[string]bool{}
	for _, v := range r.vms {
		inUse[v.typeName()] = true
	}
	all := r.env.Cfg.Types.All()
	r.env.Cfg.Types, r.types = &cloud.Types{}, 0
	return r.db.Write(ctx, func(tx store.Tx) error {
		for _, t := range all {
			if inUse[t.Name] {
				r.env.Cfg.Types.Add(t)
				r.types++
			} else if err := ec2.DeleteSpotPrices(ctx, tx, t.Name); err != nil {
				return err
			}
		}
		return nil
	})
}
