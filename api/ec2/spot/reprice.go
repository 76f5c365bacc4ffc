package spot

import (
	"context"
	"reflect"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/cloud/usage"
	"eucad/store/module/ec2"
)

const (
	// repriceEvery is how often the price list is read, and the types that Spot instances or requests use are priced.
	repriceEvery = time.Minute

	// repriceAllEvery is how often a policy prices the hundreds of other types. Each change is a row of history.
	repriceAllEvery = 15 * time.Minute

	pricesPerWrite = 100
)

// priced describes the last passes of Reprice.
type priced struct {
	at, allAt time.Time
	zones     []string
	list      []usage.Price
	byPolicy  bool
	routine   bool // the zones, the list and byPolicy are as in the pass before
}

func (m *Market) repriceDue() bool {
	return m.priced.at.IsZero() || clock.Since(m.DB.Clock(), m.priced.at) >= repriceEvery ||
		!slices.Equal(m.priced.zones, m.Cfg.Zones())
}

// Reprice stores the prices that have changed, which interrupts the instances whose maximum price they exceed.
func (m *Market) Reprice(ctx context.Context) error {
	was := m.priced
	next := priced{at: m.DB.Clock().Now(), allAt: was.allAt, zones: m.Cfg.Zones(), byPolicy: place.Prices(m.Cfg.Policy)}
	list, err := m.priceList()
	if err != nil { // the usage loop reports it, and the last prices stay
		m.priced.at, m.priced.zones, m.priced.allAt = next.at, next.zones, time.Time{}
		return nil
	}
	next.list = list.Prices
	next.routine = !was.allAt.IsZero() && next.byPolicy == was.byPolicy && slices.Equal(next.zones, was.zones) &&
		reflect.DeepEqual(next.list, was.list)
	all := !next.routine || next.byPolicy && next.at.Sub(was.allAt) >= repriceAllEvery
	if all {
		next.allAt = next.at
	}
	if all || len(list.Prices) > 0 {
		if err := m.reprice(ctx, list, &next, all); err != nil {
			return err
		}
	}
	m.priced = next
	return nil
}

// reprice prices all types, or those in use. The policy runs outside any transaction, because a script may be slow.
func (m *Market) reprice(ctx context.Context, list *usage.Prices, pass *priced, all bool) error {
	var stored []ec2.SpotPrice
	var fleet place.Fleet
	loads := map[string]place.ZoneLoad{}
	err := m.DB.Read(ctx, func(rx store.Rx) error {
		types, err := m.typesToPrice(ctx, rx, list, all)
		if err != nil || len(types) == 0 {
			return err
		}
		if pass.byPolicy {
			if fleet, err = ec2.ReadFleet(ctx, rx); err != nil {
				return err
			}
		}
		if all && pass.routine { // spare the history the types that nobody can launch or waits for
			used, err := ec2.SpotTypesInUse(ctx, rx)
			if err != nil {
				return err
			}
			types = slices.DeleteFunc(types, func(name string) bool {
				t, _ := m.Cfg.Types.Get(name)
				return !fleet.Offers("", t) && !slices.Contains(used, name)
			})
		}
		for _, zone := range pass.zones {
			loads[zone] = fleet.Load(zone, rx.Now())
			for _, t := range types {
				p, err := ec2.CurrentSpotPrice(ctx, rx, t, zone)
				if err != nil {
					return err
				}
				stored = append(stored, p)
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	var changed []ec2.SpotPrice
	for _, p := range stored {
		t, ok := m.Cfg.Types.Get(p.Type)
		policy := m.Cfg.Policy
		if fleet.Lacks(p.Zone, t) { // a script may expect the zone to have the type's devices
			policy = place.DefaultPolicy
		}
		if ok && price(&p, policy, t, list, loads[p.Zone]) {
			changed = append(changed, p)
		}
	}
	for part := range slices.Chunk(changed, pricesPerWrite) {
		err := m.DB.Write(ctx, func(tx store.Tx) error {
			for _, p := range part {
				if err := ec2.SetSpotPrice(ctx, tx, p); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (m *Market) typesToPrice(ctx context.Context, rx store.Rx, list *usage.Prices, all bool) ([]string, error) {
	if !all {
		return ec2.SpotTypesInUse(ctx, rx)
	}
	if ever, err := ec2.HasSpotPrices(ctx, rx); err != nil || !ever && len(list.Prices) == 0 { // all are 0, and stay so
		return nil, err
	}
	return m.Cfg.Types.Names(), nil
}

// price updates p, and reports whether it has changed.
func price(p *ec2.SpotPrice, policy place.Policy, t cloud.Type, list *usage.Prices, load place.ZoneLoad) bool {
	onDemand := list.Hourly(usage.OnDemand, t.Name, p.Zone, t.CPUs, t.MemoryMiB, t.Devices.Count)
	if onDemand == 0 {
		return p.Set(0, 0)
	}
	return p.Set(onDemand, place.SpotPrice(policy, p.Zone, t, load).Fraction)
}
