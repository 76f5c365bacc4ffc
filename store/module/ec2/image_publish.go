package ec2

import (
	"context"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// CheckImport is CheckImage for an image whose id and vendor the operator may have chosen.
func CheckImport(ctx context.Context, rx store.Rx, m *cloud.Image) error {
	if m.ID != "" {
		if err := cloud.CheckID(cloud.ImagePrefix(m.Type), m.ID); err != nil {
			return err
		}
		switch o, taken, err := Images.Find(ctx, rx, m.ID); {
		case err != nil:
			return err
		case taken:
			return cloud.Faultf("InvalidParameterValue", "The id %s is already in use by the image %s of %s.", m.ID,
				o.Name, o.Owner().ID)
		}
	}
	if m.AccountID == "" {
		if err := m.Vendor.Check(); err != nil {
			return err
		}
		switch a, exists, err := store.Accounts.Find(ctx, rx, m.Vendor.ID); {
		case err != nil:
			return err
		case exists:
			return cloud.Faultf("InvalidParameterValue", "The owner %s is the account %s of this cloud, not a vendor. "+
				"To give it an image, use --account.", a.ID, a.Name)
		}
	}
	return CheckImage(ctx, rx, m)
}

// UnpublishImage deletes a published image and its snapshot.
func UnpublishImage(ctx context.Context, tx store.Tx, m cloud.Image) error {
	all, err := Images.All(ctx, tx)
	if err != nil {
		return err
	}
	for _, o := range slices.DeleteFunc(all, func(o cloud.Image) bool { return o.Recycled != nil }) {
		if o.KernelID == m.ID || o.RamdiskID == m.ID {
			return cloud.Faultf("DependencyViolation", "The image %s boots with %s. Remove that image first.", o.ID, m.ID)
		}
		for _, im := range o.Mappings {
			same := func(own cloud.ImageMapping) bool { return own.SnapshotID == im.SnapshotID }
			if o.ID != m.ID && slices.ContainsFunc(m.Mappings, same) {
				return cloud.Faultf("DependencyViolation", "The image %s of account %s uses the snapshot of %s. "+
					"Deregister that image first.", o.ID, o.AccountID, m.ID)
			}
		}
	}
	for _, im := range m.Mappings {
		s, found, err := Snapshots.Find(ctx, tx, im.SnapshotID)
		if found {
			err = Snapshots.Delete(ctx, tx, s)
		}
		if err != nil {
			return err
		}
	}
	return Images.Delete(ctx, tx, m)
}
