package control

import (
	"context"
	"log/slog"
	"time"

	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// volumeSteps say how a volume is deleted: it goes once its node has deleted
// what there was of it, for what that took of the node is taken until then.
func (c *Control) volumeSteps() *steps[cloud.Volume, plan.Status] {
	return &steps[cloud.Volume, plan.Status]{
		db: c.db, table: ec2.Volumes,
		waiting: func(ctx context.Context, rx store.Rx) ([]cloud.Volume, error) { return ec2.VolumesEnding(ctx, rx) },
		node:    func(v *cloud.Volume) string { return v.Node },
		visit: func(v *cloud.Volume) visit {
			if v.State != cloud.VolumeDeleting {
				return visit{id: v.ID}
			}
			return visit{id: v.ID, state: string(v.State)} // it comes to that once
		},
		step: stepVolume,
		due: func(was, next *cloud.Volume, _ *plan.Status) bool {
			return next.State != was.State || next.Late != was.Late
		},
		apply:  applyVolume,
		limits: func(*cloud.Volume) []time.Duration { return []time.Duration{usualTime} },
	}
}

// stepVolume returns the volume as it should be, given what its node says of it
// and for how long that has had to delete it.
func stepVolume(v cloud.Volume, s *plan.Status, waited time.Duration, _ time.Time) cloud.Volume {
	switch {
	case v.State != cloud.VolumeDeleting:
	case s != nil && s.Ended:
		v.State = cloud.VolumeDeleted
	case waited <= usualTime:
	case s != nil && s.Err != "":
		v.Late = "its node reports: " + s.Err
	case v.Late == "":
		v.Late = "its node " + v.Node + " has not yet reported it as deleted"
	}
	return v
}

// applyVolume writes a volume that was stepped, or removes it.
func applyVolume(ctx context.Context, tx store.Tx, was, next cloud.Volume, _ *plan.Status) (bool, error) {
	switch {
	case next.State != was.State:
		slog.Info("volume deleted", "volume", next.ID, "node", next.Node)
		return false, ec2.Volumes.Delete(ctx, tx, next)
	case next.Late == was.Late:
		return false, nil
	case was.Late == "":
		n, ok, err := ec2.Nodes.Find(ctx, tx, next.Node)
		if err != nil {
			return false, err
		}
		if !ok || n.Lost {
			next.Late = "its node " + next.Node + " is unreachable"
		}
	}
	return false, ec2.Volumes.Put(ctx, tx, next)
}
