package image

import (
	"context"
	"slices"

	"eucad/api/diskkey"
	"eucad/api/ec2/action"
	"eucad/api/ec2/volume"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// encryptImport sets how the snapshot of an import is encrypted.
func (s *Server) encryptImport(ctx context.Context, tx store.Tx, t *cloud.Transfer, encrypt *bool, key *string) error {
	e, err := diskkey.Use(ctx, tx, s.Keys,
		diskkey.Request{Account: action.Account(ctx), Encrypt: query.Val(encrypt), Key: query.Val(key)})
	t.Encrypt, t.KMSKey = e.Enabled, e.KMSKey
	return err
}

// allowExport returns a Fault unless the caller may decrypt an image's root disk.
func (s *Server) allowExport(ctx context.Context, rx store.Rx, m *cloud.Image) error {
	at := slices.IndexFunc(m.Mappings, func(im cloud.ImageMapping) bool { return im.Device == m.RootDevice })
	if at < 0 {
		return nil
	}
	root, _, err := ec2.Snapshots.Find(ctx, rx, m.Mappings[at].SnapshotID)
	if err != nil {
		return err
	}
	return diskkey.AllowRead(ctx, rx, s.Keys, &root)
}

// checkSameKey returns a Fault if CreateImage names another key for an attached volume than the volume has.
func (s *Server) checkSameKey(ctx context.Context, rx store.Rx, im *cloud.ImageMapping, name string) error {
	if name == "" {
		return nil
	}
	arn, err := diskkey.Resolve(ctx, rx, s.Keys, action.Account(ctx), name)
	if err != nil {
		return err
	}
	v, _, err := ec2.Volumes.Find(ctx, rx, im.VolumeID)
	if err == nil && v.KMSKey != arn && v.KMSKey != name {
		err = volume.BadMapping("%s: a snapshot has the KMS key of its volume; use CopyImage to change it", im.Device)
	}
	return err
}

// checkShareable returns a Fault if an image's encryption rules out these launch permissions.
func (s *Server) checkShareable(ctx context.Context, rx store.Rx, m *cloud.Image, add []wire.LaunchPermission) error {
	for _, im := range m.Mappings {
		if !im.Encrypted || len(add) == 0 {
			continue
		}
		var arn string
		switch {
		case im.SnapshotID != "":
			snapshot, _, err := ec2.Snapshots.Find(ctx, rx, im.SnapshotID)
			if err != nil {
				return err
			}
			arn = snapshot.KMSKey
		case im.VolumeID != "": // the image is pending
			v, _, err := ec2.Volumes.Find(ctx, rx, im.VolumeID)
			if err != nil {
				return err
			}
			arn = v.KMSKey
		default: // a blank volume gets its key at launch
			continue
		}
		switch ok, err := diskkey.Shareable(ctx, rx, s.Keys, m.AccountID, arn); {
		case err != nil:
			return err
		case !ok:
			return cloud.Faultf("InvalidParameter", "Snapshots encrypted with the AWS Managed CMK can't be shared. Specify "+
				"another snapshot.")
		}
	}
	if slices.ContainsFunc(m.Mappings, func(im cloud.ImageMapping) bool { return im.Encrypted }) &&
		slices.ContainsFunc(add, func(p wire.LaunchPermission) bool { return query.Val(p.Group) == "all" }) {
		return cloud.Faultf("InvalidParameter", "An image with encrypted volumes cannot be public.")
	}
	return nil
}
