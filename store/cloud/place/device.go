package place

import (
	"fmt"
	"math"
	"slices"

	"eucad/store/cloud"
)

// A DevicePool counts the PCI devices of one model on a node. The counts relate as those of cloud.Use do.
type DevicePool struct {
	Model  string
	Listed int
	Usable int // the part of Listed without a problem; the counts below omit the others

	Used, Spot, Leaving, Reserved int
}

// Free returns how many devices no instance has or waits for. It is negative during a preemption.
func (p DevicePool) Free() int { return p.Usable - p.Used }

// assured returns how many devices the node can still guarantee to on-demand instances and reservations.
func (p DevicePool) assured() int { return p.Free() + p.Spot + p.Leaving - p.Reserved }

// A Claim is what an instance or a vacant reserved slot takes of a node's devices.
type Claim struct {
	cloud.Devices
	Address string // of the one device that it has been assigned, or ""

	Spot, Leaving, Reserved bool
}

// SetClaims counts the node's devices and all claims on them.
func (c *Candidate) SetClaims(claims []Claim) {
	if c.devices = nil; len(c.Node.Devices)+len(claims) == 0 {
		return
	}
	var pools []DevicePool
	pool := func(model string) *DevicePool {
		at := findPool(pools, cloud.Devices{Model: model})
		if at < 0 {
			at, pools = len(pools), append(pools, DevicePool{Model: model})
		}
		return &pools[at]
	}
	for _, d := range c.Node.Devices {
		p := pool(d.Model)
		if p.Listed++; d.Problem == "" {
			p.Usable++
		}
	}
	for _, claim := range claims {
		if claim.Address != "" { // the operator may have renamed or withdrawn the device since
			if claim.Model = c.Node.UsableModel(claim.Address); claim.Model == "" {
				continue
			}
		}
		pool(claim.Among(c.Node.Devices).Model).add(claim)
	}
	c.devices = &pools
}

func (p *DevicePool) add(claim Claim) {
	switch {
	case claim.Reserved:
		p.Reserved += claim.Count
		return
	case claim.Spot:
		p.Spot += claim.Count
	case claim.Leaving:
		p.Leaving += claim.Count
	}
	p.Used += claim.Count
}

func findPool(pools []DevicePool, d cloud.Devices) int {
	return slices.IndexFunc(pools, func(p DevicePool) bool { return d.Accepts(p.Model) })
}

// DevicePools returns the node's devices by model. The caller must not modify them.
func (c *Candidate) DevicePools() []DevicePool {
	if c.devices == nil {
		return nil
	}
	return *c.devices
}

// DevicePool returns the pool from which the node would provide d. It is zero if there is none.
func (c *Candidate) DevicePool(d cloud.Devices) DevicePool {
	if at := findPool(c.DevicePools(), d.Among(c.Node.Devices)); at >= 0 {
		return c.DevicePools()[at]
	}
	return DevicePool{}
}

// changeDevices changes a copy of each pool, because copies of a fleet share them.
func (c *Candidate) changeDevices(change func(*DevicePool)) {
	if c.devices == nil {
		return
	}
	pools := slices.Clone(*c.devices)
	for n := range pools {
		change(&pools[n])
	}
	c.devices = &pools
}

// giveDevices is the part of Fleet.Give for devices.
func (c *Candidate) giveDevices(n *Need) {
	model := c.DevicePool(n.Devices).Model
	c.changeDevices(func(p *DevicePool) {
		if p.Model != model {
			return
		}
		if p.add(Claim{Devices: n.Devices, Spot: n.Spot}); n.Slots != nil {
			p.Reserved -= n.Devices.Count
		}
	})
}

// KeepsDevices reports whether the node has all the devices of a model, or of every model if that is "", that it has
// guaranteed.
func (c *Candidate) KeepsDevices(model string) bool {
	model = cloud.Devices{Model: model}.Among(c.Node.Devices).Model
	return !slices.ContainsFunc(c.DevicePools(), func(p DevicePool) bool {
		return (model == "" || model == p.Model) && p.assured() < 0
	})
}

// freedBy returns how many usable devices of a model the preemption of v frees.
func (c *Candidate) freedBy(v *Victim, model string) (n int) {
	for _, address := range v.PCI {
		if model != "" && c.Node.UsableModel(address) == model {
			n++
		}
	}
	return n
}

// deviceRoom is Need.room for devices.
func (n *Need) deviceRoom(c *Candidate) int {
	p := c.DevicePool(n.Devices)
	if n.Spot {
		return p.Free()
	}
	room := p.assured()
	if n.Slots != nil { // the slot becomes the instance
		room += n.Devices.Count
	}
	if !n.preempts {
		room = min(room, p.Free())
	}
	return room
}

// judgeDevices is the part of Need.judgeSelf for a need with devices.
func (n *Need) judgeDevices(c *Candidate) verdict {
	switch {
	case c.DevicePool(n.Devices).Listed == 0:
		return noDevices
	case n.Devices.Count > n.deviceRoom(c):
		return tooSmall
	}
	return fits
}

// deviceProblems names the devices that would suit the need if they worked.
func (n *Need) deviceProblems(c *Candidate) (all []string) {
	for _, d := range c.Node.Devices {
		if d.Problem != "" && n.Devices.Among(c.Node.Devices).Accepts(d.Model) {
			all = append(all, fmt.Sprintf("the PCI device %s of %s %s", d.Address, c.Node.Name, d.Problem))
		}
	}
	return all
}

// FitDevices returns for how many instances that each need d so many devices suffice.
func FitDevices(d cloud.Devices, available int) int {
	if d.Count == 0 {
		return math.MaxInt
	}
	return max(available, 0) / d.Count
}
