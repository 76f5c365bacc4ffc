package place

import "eucad/store/cloud"

// KeepsSlots reports whether the node can honour the vacant slots of Capacity Reservations that it has: it takes
// on-demand instances, and has not promised more than its capacity. Disk space matters only to slots with disks.
func (c *Candidate) KeepsSlots(withDisks bool) bool {
	node, nothing := *c, Need{preempts: true}
	if !withDisks {
		node.Use.DiskGiB, node.Use.Reserved.DiskGiB = 0, 0
	}
	return nothing.judge(&node) == fits
}

// PlaceSlot returns the node for a new slot of a Capacity Reservation. g may be nil. The policy sees the nodes without
// their Spot instances, which cannot block a slot, and with their vacant slots in use.
func (g *Group) PlaceSlot(f Fleet, p Policy, need Need) (node string, err error) {
	f = f.withoutSpot()
	for i := range f {
		u := &f[i].Use
		u.CPUs += u.Reserved.CPUs
		u.MemoryMiB += u.Reserved.MemoryMiB
		u.DiskGiB += u.Reserved.DiskGiB
		u.Reserved = cloud.Capacity{}
		f[i].changeDevices(func(p *DevicePool) { p.Used, p.Reserved = p.Used+p.Reserved, 0 })
	}
	c, err := g.Place(f, p, need)
	return c.Node, err
}

// PlaceInSlot is Place for a need with Slots. These are a guarantee, so the default policy decides if p refuses.
func (g *Group) PlaceInSlot(f Fleet, p Policy, need Need) (Choice, error) {
	c, err := g.Place(f, p, need)
	if _, own := p.(builtin); !own && cloud.FaultCode(err) != "" {
		return g.Place(f, DefaultPolicy, need)
	}
	return c, err
}

// SlotsLeft returns how many more slots of this size the nodes that suit need can guarantee.
func (f Fleet) SlotsLeft(need Need) (n int) {
	need.preempts = true
	judge := newJudge(&need)
	for i := range f {
		if judge.of(&f[i]) != fits {
			continue
		}
		room := f[i].Assured()
		here := min(room.CPUs/need.CPUs, room.MemoryMiB/need.MemoryMiB,
			FitDevices(need.Devices, f[i].DevicePool(need.Devices).assured()))
		if need.DiskGiB > 0 {
			here = min(here, int(room.DiskGiB/need.DiskGiB))
		}
		n += here
	}
	return n
}
