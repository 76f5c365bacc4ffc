package ec2

import (
	"context"
	"errors"

	"eucad/store"
	"eucad/store/cloud"
)

// A Task is a snapshot, an image, an import, an export or a move that is under way.
type Task struct {
	ID      string `json:"id"`
	Account string `json:"account"`
	What    string `json:"what"`
	Percent int64  `json:"percent"` // 0 to 99
}

var instancesLeaving = Instances.Where("id IN (SELECT id FROM instance WHERE next_node <> '')")

// Tasks returns those of all accounts.
func Tasks(ctx context.Context, rx store.Rx) ([]Task, error) {
	out := []Task{}
	add := func(id, account, what string, percent int64) {
		out = append(out, Task{id, account, what, min(percent, 99)})
	}
	left := map[string]int64{} // percent of each snapshot
	snapshots, errSnapshots := SnapshotsAtWork(ctx, rx)
	for _, s := range snapshots {
		what := "snapshot of " + s.VolumeID
		if s.CopyOf != "" {
			what = "copy of a snapshot"
		} else if s.Direct != nil {
			what = "snapshot upload (EBS direct API)"
		}
		add(s.ID, s.AccountID, what, s.Percent)
		left[s.ID] = 100 - s.Percent
	}
	images, errImages := ImagesPending(ctx, rx)
	for _, m := range images {
		add(m.ID, m.AccountID, "image "+m.Name, imagePercent(&m, left))
	}
	transfers, errTransfers := TransfersActive(ctx, rx)
	for _, t := range transfers {
		what := "import from"
		if t.Is(cloud.ExportImage) {
			what = "export to"
		}
		add(t.ID, t.AccountID, what+" the bucket "+t.Bucket, t.Percent)
	}
	instances, errInstances := Instances.Query(ctx, rx, instancesLeaving)
	for _, i := range instances {
		add(i.ID, i.AccountID, "move from "+i.Node+" to "+i.Next(), i.PercentSent())
	}
	return out, errors.Join(errSnapshots, errImages, errTransfers, errInstances)
}

// imagePercent returns how far an image is: as far as the last of its snapshots.
func imagePercent(m *cloud.Image, left map[string]int64) int64 {
	if m.InstanceStore { // a transfer brings it
		return 0
	}
	var most int64
	for _, im := range m.Mappings {
		if im.VolumeID != "" { // its snapshot has yet to begin
			return 0
		}
		most = max(most, left[im.SnapshotID])
	}
	return 100 - most
}
