package ec2

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/deletion"
)

// After a failed migration, the instance or the destination may be at fault. Both are left alone for a while.
const (
	failureMemory = 24 * time.Hour // each failure within it doubles the instance's rest period
	maxDoublings  = 5
	routeBackoff  = time.Hour // for all instances of the source
)

// guestsWithTargets is policyGuests for a consolidation of f.
func guestsWithTargets(ctx context.Context, rx store.Rx, f place.Fleet) place.Guests {
	return func(node string) ([]place.Guest, error) {
		guests, err := guestsOn(rx, node)
		failed := sync.OnceValues(func() ([]cloud.Stray, error) { return failedDestinations(ctx, rx, node) })
		for k, g := range guests {
			guests[k].Targets = func() ([]string, string, error) {
				not, err := failed()
				if err != nil {
					return nil, "", err
				}
				nodes, why, err := migrationTargets(ctx, rx, f, g.ID, not)
				if why != "" && len(not) > 0 {
					why += " (a live migration to " + not[0].Node + " failed recently)"
				}
				return nodes, why, err
			}
		}
		return guests, err
	}
}

// failedDestinations returns the nodes that the instances of a node have recently failed to reach, for Fleet.Without.
func failedDestinations(ctx context.Context, rx store.Rx, node string) (failed []cloud.Stray, err error) {
	on, err := InstancesOnNode(ctx, rx, node)
	for _, i := range on {
		if r := i.Relocation; r != nil && rx.Now().Sub(r.Since) < routeBackoff {
			for _, o := range r.Not {
				failed = append(failed, cloud.Stray{Node: o.Node})
			}
		}
	}
	return failed, err
}

// migrationTargets returns the nodes that migrate would accept for an instance, or why there are none. Without them,
// a policy would repeat a rejected proposal for ever.
func migrationTargets(
	ctx context.Context, rx store.Rx, f place.Fleet, id string, not []cloud.Stray,
) (nodes []string, why string, err error) {
	i, _, err := Instances.Find(ctx, rx, id)
	if err != nil {
		return nil, "", err
	}
	if why, err := pinned(ctx, rx, &i); err != nil || why != "" {
		return nil, why, err
	}
	history, err := History(ctx, rx, id)
	if err != nil {
		return nil, "", err
	}
	if until := restsUntil(history, rx.Now()); rx.Now().Before(until) {
		return nil, "it rests from its last live migration until " + until.UTC().Format(time.RFC3339), nil
	}
	copies, err := StraysOfInstance(ctx, rx, id)
	if err != nil {
		return nil, "", err
	}
	group, err := Placing(ctx, rx, i.PlacementGroup, id)
	if err != nil {
		return nil, "", err
	}
	partners, err := partnerNodes(ctx, rx, &i)
	if err != nil {
		return nil, "", err
	}
	need := Need(rx, &i)
	need.Zone = i.Zone
	nodes, err = group.Eligible(f.Without(slices.Concat(copies, not, partners, []cloud.Stray{{Node: i.Node}})), need)
	if fault, is := errors.AsType[*cloud.Fault](err); is {
		return nil, noOtherNode + fault.Detail, nil
	}
	return nodes, "", err
}

// restsUntil returns when an instance with this history may migrate again. It follows from stored events, so a takeover
// does not shorten it.
func restsUntil(history []cloud.Event, now time.Time) (until time.Time) {
	failures := 0
	for _, e := range history {
		switch {
		case now.Sub(e.At).Abs() > failureMemory:
		case e.Kind == cloud.EventMigrationFailed:
			until = e.At.Add(migrationRestPeriod << min(failures, maxDoublings))
			failures++
		case e.Kind == cloud.EventMoved:
			until, failures = e.At.Add(migrationRestPeriod), 0
		case e.Kind == cloud.EventConsolidation:
			until = e.At.Add(migrationRestPeriod)
		}
	}
	return until
}

// noteMigrations tells the meter of p, if it has one, which nodes have a live migration under way.
func noteMigrations(ctx context.Context, rx store.Rx, p place.Policy) error {
	meter := place.MeterOf(p)
	if meter == nil {
		return nil
	}
	migrating, err := Instances.Query(ctx, rx, instancesMigrating)
	for _, i := range migrating {
		meter.NoteMigration(rx.Now(), i.Node, i.Next())
	}
	return err
}

// rebalancingPause returns why a policy that decides by measured load must start no migration, or "".
func rebalancingPause(ctx context.Context, tx store.Tx, p place.Policy) (why string, err error) {
	if place.MeterOf(p) == nil {
		return "", nil
	}
	switch gate, err := deletion.Load(ctx, tx.Rx); {
	case err != nil:
		return "", err
	case gate.Rehearsal || gate.Left > 0:
		return gate.Cause + "; " + gate.Fix(), nil
	case gate.Paused():
		return "automation is on hold; " + gate.Fix(), nil
	}
	fleet, err := Fleet(ctx, tx)
	if err != nil {
		return "", err
	}
	// An instance that cannot leave must not pause rebalancing for good.
	leaves := func(i cloud.Instance) bool { return i.Holds() && (i.Relocation == nil || i.Relocation.Stays == "") }
	for k := range fleet {
		if n := fleet[k].Node; n.Drain != "" && !n.Lost {
			if on, err := InstancesOnNode(ctx, tx.Rx, n.Name); err != nil || slices.ContainsFunc(on, leaves) {
				return "the node " + n.Name + " is being drained", err
			}
		}
	}
	return "", nil
}

// A BalancePreview is a plan with only the migrations that would start, unless rebalancing is paused.
type BalancePreview struct {
	place.BalancePlan
	Sources map[string]string // nodes, by instance
	Paused  string            // why; "" if it is not
}

var errPreview = errors.New("only a preview")

// PreviewBalance takes the steps of Consolidate, and rolls them back.
func PreviewBalance(ctx context.Context, db *store.DB, b *place.Balance) (p BalancePreview, err error) {
	err = db.Read(ctx, func(rx store.Rx) error {
		fleet, err := ReadFleet(ctx, rx)
		if err = errors.Join(err, noteMigrations(ctx, rx, b)); err == nil {
			p.BalancePlan, err = b.Plan(fleet, guestsWithTargets(ctx, rx, fleet), rx.Now())
		}
		return err
	})
	if err != nil {
		return p, err
	}
	p.Sources = map[string]string{}
	err = db.Write(ctx, func(tx store.Tx) (err error) {
		if p.Paused, err = rebalancingPause(ctx, tx, b); err != nil {
			return err
		}
		if p.Migrations, err = startMigrations(ctx, tx, b, p.Migrations); err != nil {
			return err
		}
		migrating, err := Instances.Query(ctx, tx, instancesMigrating)
		if err != nil {
			return err
		}
		for _, i := range migrating {
			p.Sources[i.ID] = i.Node
		}
		return errPreview
	})
	if errors.Is(err, errPreview) {
		err = nil
	}
	return p, err
}
