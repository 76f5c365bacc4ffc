package store

import (
	"context"
	"slices"
	"time"

	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// PlaceAgain finds a place for another start of a stopped instance: where its
// disks are or, when these are on the network, where there is room, best on the
// node where it was. StartAgain takes it there.
func (tx Tx) PlaceAgain(ctx context.Context, i *cloud.Instance, p place.Policy) (place.Choice, error) {
	vols, err := tx.VolumesOfInstance(ctx, i.ID)
	if err != nil {
		return place.Choice{}, err
	}
	if !slices.ContainsFunc(vols, func(v cloud.Volume) bool { return v.Device == i.RootDevice }) {
		return place.Choice{}, cloud.Faultf("InvalidParameterValue",
			"Invalid value '%s' for instanceId. Instance does not have a volume attached at root (%s)", i.ID, i.RootDevice)
	}
	// Its disks take no room that they have not taken already.
	need := tx.Need(i)
	need.Node = i.Node
	preempting := need
	preempting.Victims = tx.Victims(ctx)
	reserved := preempting
	if cloud.OnNetwork(vols) {
		reserved.Node, reserved.Zone = "", i.Zone
	}
	if choice, ok, err := tx.placeInSlot(ctx, i, p, reserved, nil); ok || err != nil {
		return choice, err
	}
	fleet, err := tx.Fleet(ctx)
	if err != nil {
		return place.Choice{}, err
	}
	group, err := tx.Placing(ctx, i.PlacementGroup, i.ID)
	if err != nil {
		return place.Choice{}, err
	}
	if !cloud.OnNetwork(vols) {
		return group.Place(fleet, place.DefaultPolicy, preempting)
	}
	if i.Node == "" {
		return tx.PlaceElsewhere(ctx, i, p)
	}
	if choice, err := group.Place(fleet, p, need); err == nil {
		return choice, nil
	}
	choice, err := tx.PlaceElsewhere(ctx, i, p)
	if cloud.FaultCode(err) != "" {
		if own, err := group.Place(fleet, p, preempting); err == nil {
			return own, nil
		}
	}
	return choice, err
}

// PlaceElsewhere finds a place in its zone for i, all of whose volumes are on
// the network: not on its node, nor on another that may have a copy of it left.
func (tx Tx) PlaceElsewhere(ctx context.Context, i *cloud.Instance, p place.Policy) (place.Choice, error) {
	return tx.placeBut(ctx, i, p, nil, tx.Victims(ctx))
}

// placeBut is PlaceElsewhere, and not on any of these nodes either. Without victims it preempts nothing.
func (tx Tx) placeBut(
	ctx context.Context, i *cloud.Instance, p place.Policy, not []cloud.Other, victims *place.Victims,
) (place.Choice, error) {
	not = append(slices.Clip(not), cloud.Other{Node: i.Node})
	need := tx.Need(i)
	need.Zone, need.Victims = i.Zone, victims
	if choice, ok, err := tx.placeInSlot(ctx, i, p, need, not); ok || err != nil {
		return choice, err
	}
	fleet, group, err := tx.nodesFor(ctx, i, not)
	if err != nil {
		return place.Choice{}, err
	}
	return group.Place(fleet, p, need)
}

// nodesFor returns the placement group of i, and all nodes except these and those that may have a copy of i left.
func (tx Tx) nodesFor(ctx context.Context, i *cloud.Instance, not []cloud.Other) (place.Fleet, *place.Group, error) {
	fleet, err := tx.Fleet(ctx)
	if err != nil {
		return nil, nil, err
	}
	left, err := tx.StraysOfInstance(ctx, i.ID)
	if err != nil {
		return nil, nil, err
	}
	for _, o := range not {
		left = append(left, cloud.Stray{InstanceID: i.ID, Node: o.Node})
	}
	group, err := tx.Placing(ctx, i.PlacementGroup, i.ID)
	return fleet.Without(left), group, err
}

// StartAgain has an instance that is stopped, or whose node is lost, begin
// another boot in the place that was found for it, and stores that. Its history
// tells why ("" when its owner asked) and how the place was chosen. The start has
// its whole time, however long the last one waited.
func (tx Tx) StartAgain(ctx context.Context, i *cloud.Instance, c place.Choice, why string) error {
	if i.InReservation() == "" {
		idle, err := tx.IdleSlots(ctx, i)
		if err != nil {
			return err
		}
		i.Reserved.Last = TakeSlot(idle, i.Zone, c.Node)
	}
	if c.Node != i.Node {
		if err := tx.MoveInstance(ctx, i, c.Node); err != nil {
			return err
		}
	}
	if i.Restarts() {
		i.Relocation = nil
	}
	i.Boot++
	i.SetVolumeSlots()
	i.Tenancy.Bind(c.On().Dedication)
	i.PlacementGroup = i.PlacementGroup.In(c.Partition)
	c.Explain()
	if err := tx.Note(ctx, i.ID,
		cloud.Event{Kind: cloud.EventAccepted, At: tx.Now(), Boot: i.Boot, Text: why},
		cloud.Event{Kind: cloud.EventPlaced, At: tx.Now(), Boot: i.Boot, Choice: &c.Choice}); err != nil {
		return err
	}
	if i.State != cloud.Pending {
		if err := i.Move(cloud.Pending, tx.Now()); err != nil {
			return err
		}
	}
	i.Since, i.Late = tx.Now(), ""
	i.Launched, i.Reason = tx.Now(), nil
	i.Cut, i.Impaired = false, false
	i.Spot.Rebalance, i.Spot.Interruption = time.Time{}, cloud.Interruption{}
	if err := tx.Preempt(ctx, i, &c); err != nil {
		return err
	}
	return Instances.Put(ctx, tx, *i)
}
