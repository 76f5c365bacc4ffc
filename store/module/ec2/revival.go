package ec2

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// Instances return only alone. Networks never do: their rules and routes are grants, and other accounts may have their
// addresses. Volumes are recreated from their snapshots.
var revival = store.RevivalPolicy{
	Rules: []store.RevivalRule{
		store.ReviveIf(Snapshots, reviveSnapshot), store.ReviveIf(Images, reviveImage),
		store.Revive(Templates), store.Revive(TemplateVersions), store.Revive(PlacementGroups),
	},
	Items: []store.Item{{Noun: "snapshot", Table: Snapshots, AddParts: leaveBin},
		{Noun: "image", Table: Images, AddParts: addImageParts}, InstanceItem},
}

func reviveSnapshot(s *cloud.Snapshot) bool {
	if group, ok := strings.CutPrefix(s.Group, backupGroup); ok { // or the next backup would delete it
		s.Group, s.Description = group, "Created by eucad backup"
	}
	s.Public, s.ShareWith, s.Lock = s.Public && s.AccountID == "" && s.Recycled == nil, nil, nil
	return s.State == cloud.SnapshotCompleted
}

// reviveImage leaves the operator's images public, because they have no owner who could share them again.
func reviveImage(m *cloud.Image) bool {
	m.Public, m.LaunchTo = m.Public && m.AccountID == "" && m.Recycled == nil, nil
	m.PublicParameter = "" // it may name a successor
	return m.State == cloud.ImageAvailable || m.State == cloud.ImageDisabled
}

func addImageParts(ctx context.Context, backup store.Rx, v *store.Revival) error {
	m := store.RevivedRows[*cloud.Image](v)[0]
	var snapshots []string
	for _, mapping := range m.Mappings {
		snapshots = append(snapshots, mapping.SnapshotID)
	}
	if err := v.Add(ctx, backup, Snapshots, snapshots...); err != nil {
		return err
	}
	return cmp.Or(v.Add(ctx, backup, Images, m.KernelID, m.RamdiskID), leaveBin(ctx, backup, v))
}

// leaveBin is for what the operator names. With a whole account, entries of the Recycle Bin stay in it.
func leaveBin(_ context.Context, _ store.Rx, v *store.Revival) error {
	for _, s := range store.RevivedRows[*cloud.Snapshot](v) {
		s.Recycled = nil
	}
	for _, m := range store.RevivedRows[*cloud.Image](v) {
		m.Recycled = nil
	}
	return nil
}

// VolumesWithData returns the volumes of an account whose data a backup should have.
func VolumesWithData(ctx context.Context, rx store.Rx, account string) ([]cloud.Volume, error) {
	all, err := backupVolumes(ctx, rx)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return v.AccountID != account }), err
}
