package instance

import (
	"context"
	"slices"
	"time"

	"eucad/api/ec2/action"
	"eucad/api/ec2/placement"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/place"
)

// A seat is where one instance goes, and the line of its history that says why.
type seat struct {
	node      *cloud.Node
	partition int // of its placement group
	why       cloud.Event
}

// policy says where instances go.
func (s *Server) policy() place.Policy {
	if s.Cfg.Policy == nil {
		return place.DefaultPolicy
	}
	return s.Cfg.Policy
}

// place finds the subnet in whose zone the most instances fit, up to l.max,
// and a place for each of them.
func (s *Server) place(
	ctx context.Context, tx store.Tx, l *launch, m cloud.Image, disks []volume.Disk, subs []cloud.Subnet,
) (cloud.Subnet, []seat, error) {
	fleet, err := tx.Fleet(ctx)
	if err != nil {
		return cloud.Subnet{}, nil, err
	}
	need := place.Need{Type: l.typ.Name, Arch: m.Arch, Hypervisor: l.typ.Hypervisor, Paravirtual: m.Paravirtual,
		CPUs: l.typ.CPUs, MemoryMiB: l.typ.MemoryMiB}
	for _, d := range disks {
		if d.Virtual != "" {
			need.DiskGiB += d.Volume.SizeGiB
		}
	}
	group, err := tx.Placing(ctx, l.base.PlacementGroup, "")
	if err != nil {
		return cloud.Subnet{}, nil, err
	}
	if len(subs) > 1 { // the zone that the policy likes best comes first
		if c, err := group.Place(fleet, s.policy(), need); err == nil {
			zone := fleet[c.At].Node.Zone
			if i := slices.IndexFunc(subs, func(u cloud.Subnet) bool { return u.Zone == zone }); i >= 0 {
				subs[0], subs[i] = subs[i], subs[0]
			}
			if subs[0].Zone == zone && l.max == 1 {
				return subs[0], []seat{placed(c, s.DB.Now())}, nil
			}
		}
	}
	var sub cloud.Subnet
	var best []seat
	var short error
	for _, candidate := range subs {
		if len(best) == l.max {
			break
		}
		need.Zone = candidate.Zone
		fit, err := placeMany(fleet, group, s.policy(), need, l.max, s.DB.Now())
		if len(fit) > len(best) {
			sub, best = candidate, fit
		}
		if short == nil {
			short = err
		}
	}
	if len(best) < l.min {
		return sub, nil, short
	}
	return sub, best, nil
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
		fleet.Give(c.At, need)
		group.Add(c.Node, c.On().Zone, c.Partition)
	}
}

// placed returns the place that was chosen for the first start of an instance.
func placed(c place.Choice, now time.Time) seat {
	c.Explain()
	return seat{c.On(), c.Partition, cloud.Event{Kind: cloud.EventPlaced, At: now, Boot: 1, Choice: &c.Choice}}
}

var placeActions = action.Table[*Server]{
	"ModifyInstancePlacement": action.Write((*Server).modifyInstancePlacement),
}

// modifyInstancePlacement takes a stopped instance into a placement group, or out of one. Its next
// start finds it a place there.
func (s *Server) modifyInstancePlacement(
	ctx context.Context, tx store.Tx, in *wire.ModifyInstancePlacementInput,
) (*wire.ModifyInstancePlacementOutput, error) {
	i, err := getInstance(ctx, tx.Rx, in.InstanceId)
	if err != nil {
		return nil, err
	}
	switch {
	case query.Val(in.HostId)+query.Val(in.HostResourceGroupArn) != "", query.Val(in.Affinity) == "host":
		return nil, action.Unsupported("Placement on a dedicated host")
	case query.Val(in.Tenancy) != "" && *in.Tenancy != "default":
		return nil, action.Unsupported("The tenancy '" + cloud.Clip(*in.Tenancy) + "'")
	case in.GroupId == nil && in.GroupName == nil && in.PartitionNumber == nil:
		return &wire.ModifyInstancePlacementOutput{Return: new(true)}, nil
	case i.State != cloud.Stopped:
		return nil, cloud.Faultf("IncorrectInstanceState",
			"The instance '%s' is %s; it has to be stopped for this.", i.ID, i.State)
	}
	id, name := in.GroupId, in.GroupName
	if m := i.PlacementGroup; m != nil && id == nil && name == nil { // another partition of its group
		id = &m.GroupID
	}
	if i.PlacementGroup, err = placement.Join(ctx, tx, tx.Rx, id, name, in.PartitionNumber); err != nil {
		return nil, err
	}
	return &wire.ModifyInstancePlacementOutput{Return: new(true)}, store.Instances.Put(ctx, tx, i)
}
