package orphan

import (
	"encoding/json"
	"slices"

	"eucad/api/ec2/volume"
	"eucad/hyper"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// maxSlot bounds the place that a node may report for a disk. No instance has that many.
const maxSlot = 1000

func sameLeases(recorded []cloud.Volume, planned []hyper.Disk) bool {
	return len(recorded) == len(planned) && !slices.ContainsFunc(planned, func(d hyper.Disk) bool {
		return !slices.ContainsFunc(recorded, func(v cloud.Volume) bool { return v.ID == d.ID && v.Epoch == d.Epoch })
	})
}

// compareLeases finds the planned disks that the node has the leases of, and the recorded ones that its guest has
// lost. A lease that is older than its record is one that the node has yet to hear the end of.
func compareLeases(
	node string, recorded []cloud.Volume, planned hyper.PlannedGuest, pool map[string]block.Info,
) (g ec2.LocatedGuest, hasRoot bool) {
	g.Node = node
	mappings := plannedMappings(planned)
	for n, d := range planned.Disks {
		at := slices.IndexFunc(recorded, func(v cloud.Volume) bool { return v.ID == d.ID })
		leased := pool[d.ID].Holder == node && pool[d.ID].Epoch == d.Epoch
		if d.Lease != "" { // the listing has only the highest of a shared volume's leases
			leased = at >= 0 && d.Epoch <= pool[d.ID].Epoch
		}
		if m, ok := mappings[d.ID]; ok && leased && (at < 0 || d.Epoch >= recorded[at].Epoch) {
			g.Disks, hasRoot = append(g.Disks, ec2.LeasedDisk{Mapping: m, Epoch: d.Epoch}), hasRoot || n == 0
		}
	}
	g.Running = planned.Running && hasRoot
	for _, v := range recorded {
		if slices.ContainsFunc(planned.Disks, func(d hyper.Disk) bool { return d.ID == v.ID }) {
			continue
		}
		// A running guest had the volume when its attachment was complete, so its plan is the newer one.
		if g.Running && v.Attachment == "" || !v.MultiAttach && pool[v.ID].Epoch > v.Epoch {
			g.Gone = append(g.Gone, v.ID)
		}
	}
	return g, hasRoot
}

// plannedMappings returns the valid mappings of the instance that a node was sent, by volume and with their slots.
func plannedMappings(planned hyper.PlannedGuest) map[string]cloud.Mapping {
	var i cloud.Instance
	if json.Unmarshal(planned.Meta, &i) != nil {
		return nil
	}
	all := map[string]cloud.Mapping{}
	for n, m := range i.Volumes {
		if m.Slot = m.At(n) + 1; m.Slot <= maxSlot && volume.CheckDevice(m.Device) == nil {
			all[m.VolumeID] = m
		}
	}
	return all
}
