package ec2

import (
	"context"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
)

// PlaceAgain finds a place for another start of a stopped instance: where its
// disks are or, when these are on the network, where there is room, best on the
// node where it was. StartAgain takes it there.
func PlaceAgain(ctx context.Context, tx store.Tx, i *cloud.Instance, p place.Policy) (place.Choice, error) {
	return placeStart(tx.Rx, i, func(need place.Need) (place.Choice, error) {
		return placeAgain(ctx, tx, i, p, need)
	})
}

func placeAgain(
	ctx context.Context, tx store.Tx, i *cloud.Instance, p place.Policy, need place.Need,
) (place.Choice, error) {
	vols, err := VolumesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return place.Choice{}, err
	}
	if !slices.ContainsFunc(vols, func(v cloud.Volume) bool { return v.Device == i.RootDevice }) {
		return place.Choice{}, cloud.Faultf("InvalidParameterValue",
			"Invalid value '%s' for instanceId. Instance does not have a volume attached at root (%s)", i.ID, i.RootDevice)
	}
	// Its disks take no room that they have not taken already.
	need.Node = i.Node
	preempting := need
	preempting.Victims = Victims(ctx, tx)
	reserved := preempting
	if cloud.OnNetwork(vols) {
		reserved.Node, reserved.Zone = "", i.Zone
	}
	if choice, ok, err := placeInSlot(ctx, tx, i, p, reserved, nil); ok || err != nil {
		return choice, err
	}
	fleet, err := Fleet(ctx, tx)
	if err != nil {
		return place.Choice{}, err
	}
	group, err := Placing(ctx, tx.Rx, i.PlacementGroup, i.ID)
	if err != nil {
		return place.Choice{}, err
	}
	if !cloud.OnNetwork(vols) {
		return group.Place(fleet, place.DefaultPolicy, preempting)
	}
	elsewhere := placeBut(ctx, tx, i, p, nil, Victims(ctx, tx))
	if i.Node == "" {
		return elsewhere(need)
	}
	if choice, err := group.Place(fleet, p, need); err == nil {
		return choice, nil
	}
	choice, err := elsewhere(need)
	if cloud.FaultCode(err) != "" {
		if own, err := group.Place(fleet, p, preempting); err == nil {
			return own, nil
		}
	}
	return choice, err
}

// PlaceElsewhere finds a place in its zone for i, all of whose volumes are on
// the network: not on its node, nor on another that may have a copy of it left.
func PlaceElsewhere(ctx context.Context, tx store.Tx, i *cloud.Instance, p place.Policy) (place.Choice, error) {
	return placeStart(tx.Rx, i, placeBut(ctx, tx, i, p, nil, Victims(ctx, tx)))
}

// placeBut places as PlaceElsewhere does, and not on any of these nodes either. Without victims it preempts nothing.
func placeBut(
	ctx context.Context, tx store.Tx, i *cloud.Instance, p place.Policy, not []cloud.Other, victims *place.Victims,
) placer {
	not = append(slices.Clip(not), cloud.Other{Node: i.Node})
	return func(need place.Need) (place.Choice, error) {
		need.Node, need.Zone, need.Victims = "", i.Zone, victims
		if choice, ok, err := placeInSlot(ctx, tx, i, p, need, not); ok || err != nil {
			return choice, err
		}
		fleet, group, err := nodesFor(ctx, tx, i, not)
		if err != nil {
			return place.Choice{}, err
		}
		partners, err := partnerNodes(ctx, tx.Rx, i)
		if err != nil {
			return place.Choice{}, err
		}
		if len(partners) > 0 {
			if choice, err := group.Place(fleet.Without(partners), p, need); cloud.FaultCode(err) == "" {
				return choice, err
			}
		}
		return group.Place(fleet, p, need)
	}
}

// nodesFor returns the placement group of i, and all nodes except these and those that may have a copy of i left.
func nodesFor(
	ctx context.Context, tx store.Tx, i *cloud.Instance, not []cloud.Other,
) (place.Fleet, *place.Group, error) {
	fleet, err := Fleet(ctx, tx)
	if err != nil {
		return nil, nil, err
	}
	left, err := StraysOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return nil, nil, err
	}
	for _, o := range not {
		left = append(left, cloud.Stray{InstanceID: i.ID, Node: o.Node})
	}
	group, err := Placing(ctx, tx.Rx, i.PlacementGroup, i.ID)
	return fleet.Without(left), group, err
}

// StartAgain has an instance that is stopped, or whose node is lost, begin
// another boot in the place that was found for it, and stores that. Its history
// tells why ("" when its owner asked) and how the place was chosen. The start has
// its whole time, however long the last one waited.
func StartAgain(ctx context.Context, tx store.Tx, i *cloud.Instance, c place.Choice, why string) error {
	if i.InReservation() == "" {
		idle, err := IdleSlotsFor(ctx, tx, i)
		if err != nil {
			return err
		}
		i.Reserved.Last = TakeSlot(idle, i.Zone, c.Node)
	}
	if c.Node != i.Node {
		if err := MoveInstance(ctx, tx, i, c.Node); err != nil {
			return err
		}
	}
	if i.Restarts() {
		i.Relocation = nil
	}
	if !i.Hibernation.Image.Saved {
		i.GuestCPU = ""
	}
	volumes, err := VolumesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return err
	}
	for _, v := range volumes {
		if !v.Refused.IsZero() {
			v.Lend(i.Node)
			if err := Volumes.Put(ctx, tx, v); err != nil {
				return err
			}
		}
	}
	i.MigratesVolumes = i.State == cloud.Stopped && anyNeedsMigration(volumes)
	i.Boot++
	i.SetVolumeSlots()
	i.Tenancy.Bind(c.On().Dedication)
	i.PlacementGroup = i.PlacementGroup.In(c.Partition)
	c.Explain()
	if err := Note(ctx, tx, i.ID,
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
	if err := Preempt(ctx, tx, i, &c); err != nil {
		return err
	}
	return Instances.Put(ctx, tx, *i)
}
