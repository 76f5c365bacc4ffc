package rescue

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// vacating reports whether a workstation has closed so recently that its guests can still migrate. Later the node
// has given them their notice by itself; see roles/node.
func vacating(rx store.Rx, n *cloud.Node) bool {
	return n.Lending.State == cloud.LendingClosed && !n.Lost && rx.Now().Sub(n.Lending.Closed) < cloud.MigrationGrace
}

// mustVacate reports whether nothing has been decided yet for an instance on a closed workstation. One whose
// migration has failed is left to the node, because a notice from here would have a later deadline.
func mustVacate(i *cloud.Instance) bool {
	return i.IsSpot() && i.State == cloud.Running && !i.Spot.Interrupted() && i.Next() == "" &&
		(i.Relocation == nil || len(i.Relocation.Not) == 0)
}

// vacate live-migrates a Spot instance from a closed workstation, or gives it its notice.
func (r *Rescuer) vacate(ctx context.Context, tx store.Tx, i cloud.Instance, n *cloud.Node) error {
	vols, err := ec2.VolumesOfInstance(ctx, tx.Rx, i.ID)
	if err != nil {
		return err
	}
	var stays string
	switch {
	case !cloud.OnNetwork(vols):
		stays = "its disks are on the node"
	case slices.ContainsFunc(vols, func(v cloud.Volume) bool { return v.MultiAttach }):
		stays = "it has a Multi-Attach volume"
	case i.Imaging != "":
		stays = "an image is being made of it"
	default:
		if stays, err = ec2.Relocate(ctx, tx, &i, r.opt.Policy); stays == "" {
			return err
		}
	}
	return ec2.Interrupt(ctx, tx, &i, cloud.CauseCapacity,
		"its node "+n.Name+" is closed: "+n.Lending.Reason+"; it cannot be live-migrated: "+stays)
}
