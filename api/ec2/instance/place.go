package instance

import (
	"context"
	"slices"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/ec2/placement"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/cloud/place"
	"eucad/store/module/ec2"
)

// A seat is where one instance goes, and the line of its history that says why.
type seat struct {
	node      *cloud.Node
	partition int // of its placement group
	why       cloud.Event
	choice    *place.Choice
}

// policy says where instances go.
func (s *Server) policy() place.Policy {
	if s.Cfg.Policy == nil {
		return place.DefaultPolicy
	}
	return s.Cfg.Policy
}

type nodeKey struct{}

// OnNode returns a context whose launches go to that node, even if it is cordoned, or fail. No request from the
// network can have it.
func OnNode(ctx context.Context, node string) context.Context {
	return context.WithValue(ctx, nodeKey{}, place.Target(node))
}

// launchPolicy is the site's policy, unless OnNode replaces it.
func (s *Server) launchPolicy(ctx context.Context) place.Policy {
	if target, ok := ctx.Value(nodeKey{}).(place.Target); ok {
		return target
	}
	return s.policy()
}

// launchFleet returns the nodes, with that of OnNode as if it were not cordoned.
func launchFleet(ctx context.Context, tx store.Tx) (place.Fleet, error) {
	fleet, err := ec2.Fleet(ctx, tx)
	target, targeted := ctx.Value(nodeKey{}).(place.Target)
	if err != nil || !targeted {
		return fleet, err
	}
	return fleet.Opened(string(target)), nil
}

// place finds the subnet in whose zone the most instances fit, up to l.max,
// and a place for each of them.
func (s *Server) place(
	ctx context.Context, tx store.Tx, l *launch, disks []volume.Disk, subs []cloud.Subnet,
) (cloud.Subnet, []seat, error) {
	fleet, err := launchFleet(ctx, tx)
	if err != nil {
		return cloud.Subnet{}, nil, err
	}
	need := ec2.Need(tx.Rx, &l.base)
	need.Account, need.Hypervisor = action.Account(ctx), l.typ.Hypervisor
	need.Tags = func() ([]cloud.Tag, error) { return l.tags["instance"], nil } // which are not stored yet
	for _, d := range disks {
		need.Features |= cloud.FeatureHardware.If(cloud.IsCDROM(d.Device))
		if d.Virtual != "" {
			need.DiskGiB += d.Volume.SizeGiB
		}
	}
	group, err := ec2.Placing(ctx, tx.Rx, l.base.PlacementGroup, "")
	if err != nil {
		return cloud.Subnet{}, nil, err
	}
	if len(l.slots) > 0 {
		if sub, seats, err := s.placeReserved(ctx, tx, l, fleet, group, need, subs); len(seats) > 0 || err != nil {
			return sub, seats, err
		}
	}
	// Free capacity in any zone comes before preemption. Within one zone, Group.Place keeps that order itself.
	victims := func() *place.Victims { return ec2.Victims(ctx, tx) }
	first := victims
	if len(subs) > 1 {
		first = func() *place.Victims { return nil }
	}
	sub, seats, err := s.placeInZone(ctx, fleet, group, need, l.max, subs, first)
	if len(seats) < l.max && len(subs) > 1 && !need.Spot && fleet.HasSpot() {
		sub, seats, err = s.placeInZone(ctx, fleet, group, need, l.max, subs, victims)
	}
	if len(seats) < l.min {
		return sub, nil, err
	}
	return sub, seats, nil
}

// placeInZone returns the subnet in whose zone the most instances fit, up to limit, and why no more do.
func (s *Server) placeInZone(
	ctx context.Context, fleet place.Fleet, group *place.Group, need place.Need, limit int, subs []cloud.Subnet,
	victims func() *place.Victims,
) (cloud.Subnet, []seat, error) {
	if len(subs) > 1 { // the zone that the policy likes best comes first
		need.Victims = victims()
		if c, err := group.Place(fleet, s.launchPolicy(ctx), need); err == nil {
			zone := c.Zone()
			if i := slices.IndexFunc(subs, func(u cloud.Subnet) bool { return u.Zone == zone }); i >= 0 {
				subs[0], subs[i] = subs[i], subs[0]
			}
			if subs[0].Zone == zone && limit == 1 {
				return subs[0], []seat{placed(c, s.DB.Now())}, nil
			}
		}
	}
	var sub cloud.Subnet
	var best []seat
	var short error
	for _, candidate := range subs {
		if len(best) == limit {
			break
		}
		need.Zone, need.Victims = candidate.Zone, victims()
		fit, err := placeMany(fleet, group, s.launchPolicy(ctx), need, limit, s.DB.Now())
		if len(fit) > len(best) {
			sub, best = candidate, fit
		}
		if short == nil {
			short = err
		}
	}
	return sub, best, short
}

// placeMany places up to limit instances beside each other; with fewer it tells
// why there are no more.
func placeMany(
	fleet place.Fleet, group *place.Group, p place.Policy, need place.Need, limit int, now time.Time,
) ([]seat, error) {
	var all []seat
	group = group.Clone()
	for {
		c, err := group.Place(fleet, p, need)
		if err != nil {
			return all, err
		}
		all = append(all, placed(c, now))
		switch len(all) {
		case limit:
			return all, nil
		case 1:
			fleet = slices.Clone(fleet) // the next ones see what those before them have taken
		}
		fleet.Apply(&c)
		group.Add(c.Node, c.Zone(), c.Partition)
	}
}

// admit returns the seats of the instances that the policy admits. It fails if they are fewer than least.
func (s *Server) admit(ctx context.Context, tx store.Tx, seats []seat, least int) ([]seat, error) {
	if !place.Admits(s.launchPolicy(ctx)) {
		return seats, nil
	}
	choices := make([]*place.Choice, len(seats))
	for n := range seats {
		choices[n] = seats[n].choice
	}
	n, err := ec2.Admit(ctx, tx, s.policy(), choices...)
	if n < least || err != nil && cloud.FaultCode(err) == "" {
		return nil, err
	}
	return seats[:n], nil
}

// placed returns the place that was chosen for the first start of an instance.
func placed(c place.Choice, now time.Time) seat {
	c.Explain()
	return seat{c.On(), c.Partition, cloud.Event{Kind: cloud.EventPlaced, At: now, Boot: 1, Choice: &c.Choice}, &c}
}

var placeActions = action.Table[*Server]{
	"ModifyInstancePlacement": action.Write((*Server).modifyInstancePlacement),
}

// modifyInstancePlacement changes the tenancy or the placement group of a stopped instance. Its next
// start finds it a place there.
func (s *Server) modifyInstancePlacement(
	ctx context.Context, tx store.Tx, in *wire.ModifyInstancePlacementInput,
) (*wire.ModifyInstancePlacementOutput, error) {
	i, err := getInstance(ctx, tx.Rx, in.InstanceId)
	if err != nil {
		return nil, err
	}
	if err := modifyTenancy(ctx, tx, &i, in); err != nil {
		return nil, err
	}
	switch {
	case in.GroupId == nil && in.GroupName == nil && in.PartitionNumber == nil:
		return &wire.ModifyInstancePlacementOutput{Return: new(true)}, nil
	case shownState(&i) != cloud.Stopped:
		return nil, cloud.Faultf("IncorrectInstanceState",
			"The instance '%s' is %s; it must be stopped for this operation.", i.ID, shownState(&i))
	}
	id, name := in.GroupId, in.GroupName
	if m := i.PlacementGroup; m != nil && id == nil && name == nil { // another partition of its group
		id = &m.GroupID
	}
	if i.PlacementGroup, err = placement.Join(ctx, tx, tx.Rx, id, name, in.PartitionNumber); err != nil {
		return nil, err
	}
	return &wire.ModifyInstancePlacementOutput{Return: new(true)}, ec2.Instances.Put(ctx, tx, i)
}
