package store

import (
	"context"
	"slices"

	"eucad/store/cloud"
	"eucad/store/place"
)

// PlaceAgain finds a place for another start of a stopped instance: where its
// disks are or, when these are on the network, where there is room, best on the
// node where it was. StartAgain takes it there.
func (tx Tx) PlaceAgain(ctx context.Context, i *cloud.Instance, p place.Policy) (place.Choice, error) {
	fleet, err := tx.Fleet(ctx)
	if err != nil {
		return place.Choice{}, err
	}
	vols, err := tx.VolumesOfInstance(ctx, i.ID)
	if err != nil {
		return place.Choice{}, err
	}
	if !slices.ContainsFunc(vols, func(v cloud.Volume) bool { return v.Device == i.RootDevice }) {
		return place.Choice{}, cloud.Faultf("InvalidParameterValue",
			"Invalid value '%s' for instanceId. Instance does not have a volume attached at root (%s)", i.ID, i.RootDevice)
	}
	// Its disks take no room that they have not taken already.
	need := place.Need{Type: i.Type, Node: i.Node, Arch: i.Arch, Hypervisor: i.Hypervisor, Paravirtual: i.Paravirtual,
		CPUs: i.CPUs, MemoryMiB: i.MemoryMiB}
	group, err := tx.Placing(ctx, i.PlacementGroup, i.ID)
	if err != nil {
		return place.Choice{}, err
	}
	if !cloud.OnNetwork(vols) {
		return group.Place(fleet, place.DefaultPolicy, need)
	}
	if i.Node != "" {
		if choice, err := group.Place(fleet, p, need); err == nil {
			return choice, nil
		}
	}
	return tx.PlaceElsewhere(ctx, i, p)
}

// PlaceElsewhere finds a place in its zone for i, all of whose volumes are on
// the network: not on its node, nor on another that may have a copy of it left.
func (tx Tx) PlaceElsewhere(ctx context.Context, i *cloud.Instance, p place.Policy) (place.Choice, error) {
	return tx.placeBut(ctx, i, p, nil)
}

// placeBut is PlaceElsewhere, and not on any of these nodes either.
func (tx Tx) placeBut(ctx context.Context, i *cloud.Instance, p place.Policy, not []cloud.Other) (place.Choice, error) {
	fleet, err := tx.Fleet(ctx)
	if err != nil {
		return place.Choice{}, err
	}
	left, err := tx.StraysOfInstance(ctx, i.ID)
	if err != nil {
		return place.Choice{}, err
	}
	left = append(left, cloud.Stray{InstanceID: i.ID, Node: i.Node})
	for _, o := range not {
		left = append(left, cloud.Stray{InstanceID: i.ID, Node: o.Node})
	}
	group, err := tx.Placing(ctx, i.PlacementGroup, i.ID)
	if err != nil {
		return place.Choice{}, err
	}
	return group.Place(fleet.Without(left), p, place.Need{Type: i.Type, Zone: i.Zone, Arch: i.Arch,
		Hypervisor: i.Hypervisor, Paravirtual: i.Paravirtual, CPUs: i.CPUs, MemoryMiB: i.MemoryMiB})
}

// StartAgain has an instance that is stopped, or whose node is lost, begin
// another boot in the place that was found for it, and stores that. Its history
// tells why ("" when its owner asked) and how the place was chosen. The start has
// its whole time, however long the last one waited.
func (tx Tx) StartAgain(ctx context.Context, i *cloud.Instance, c place.Choice, why string) error {
	if c.Node != i.Node {
		if err := tx.MoveInstance(ctx, i, c.Node); err != nil {
			return err
		}
	}
	i.Boot++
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
	return Instances.Put(ctx, tx, *i)
}
