package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/kms"
)

// volume creates a volume from a backup's snapshot. The blocks become a deleted snapshot, which no account sees, and
// which is collected with the volume.
func (r *Restorer) volume(ctx context.Context, from source, in admin.ItemRestore) (lines []string, err error) {
	records := ec2.ReadReplaced(from.storeFile)
	s := records.Snapshots[in.Snapshot]
	was := records.Volumes[s.VolumeID]
	if !slices.Contains(r.Zones(), was.Zone) {
		return nil, refuse("The volume's zone %s no longer exists.", was.Zone)
	}
	if in.DryRun {
		return []string{fmt.Sprintf("Would restore %s as of %s for account %s, as a new volume.", was.ID,
				s.Created.Format(time.RFC3339), was.AccountID)},
			r.DB.Read(ctx, func(rx store.Rx) error {
				return cmp.Or(checkOwner(ctx, rx, was.AccountID), checkTenant(ctx, rx, in.Tenant, was))
			})
	}
	checkKey := func(rx store.Rx) error { return kms.CheckDiskKey(ctx, rx, s.DiskKey()) }
	err = r.DB.Read(ctx, checkKey)
	lost := map[string]bool{path.Base(s.KMSKey): err != nil && !errors.Is(err, kms.ErrDeleted)}
	if lines, err = r.prepare(ctx, from, was.AccountID, lost); err != nil {
		return nil, err
	}
	if err := r.DB.Read(ctx, checkKey); err != nil {
		return nil, refuse("The volume %s cannot be decrypted: %v.", was.ID, err)
	}
	v := newVolume(was, s, cloud.NewID("snap"))
	if err := r.Objects.Disks().Import(ctx, from.objects, s.ID, v.SnapshotID); err != nil {
		return nil, err
	}
	ctx = context.WithoutCancel(ctx) // or the blocks would stay as an orphan
	var refused error
	err = r.DB.Write(ctx, func(tx store.Tx) (err error) {
		if refused = checkTenant(ctx, tx.Rx, in.Tenant, was); refused == nil {
			err = addVolume(ctx, tx, v, was.ID, records.Tags[was.ID])
		}
		return errors.Join(err, ec2.DiscardSnapshot(ctx, tx, v.SnapshotID), tx.Audit(ctx))
	})
	if err == nil && refused != nil {
		return nil, refused
	}
	if err != nil {
		return nil, fmt.Errorf("add the volume; eucad orphan list may show its data as %s: %w", v.SnapshotID, err)
	}
	if v.Service != "" {
		lines = append(lines, "This is a database's volume. Once it is available, give it to its owner: eucad rds recover "+
			v.ID)
	}
	return append(lines, fmt.Sprintf("Restored %s as of %s for account %s. The new volume is being created in %s:",
		was.ID, s.Created.Format(time.RFC3339), v.AccountID, v.Zone), v.ID), nil
}

// newVolume returns a volume like was, with the content of s, whose blocks are in the disk base.
func newVolume(was cloud.Volume, s cloud.Snapshot, base string) cloud.Volume {
	return cloud.Volume{ID: cloud.NewID("vol"), AccountID: was.AccountID, State: cloud.VolumeCreating, Zone: was.Zone,
		Pool: cloud.PoolNetwork, Type: was.Type, SizeGiB: max(was.SizeGiB, s.SizeGiB), IOPS: was.IOPS,
		Throughput: was.Throughput, MultiAttach: was.MultiAttach, SnapshotID: base,
		Encrypted: s.Encrypted(), Key: s.Key, KMSKey: s.KMSKey, Service: was.Service}
}

// addVolume adds v with the tags of its original, which policies may depend on: the current ones if it exists.
func addVolume(ctx context.Context, tx store.Tx, v cloud.Volume, original string, tags []cloud.Tag) error {
	_, exists, err := ec2.Volumes.Find(ctx, tx, original)
	if exists {
		tags, err = tx.Tags(ctx, v.AccountID, "", original)
	}
	if err := cmp.Or(err, checkOwner(ctx, tx, v.AccountID), ec2.CheckVolumeSize(ctx, tx.Rx, &v)); err != nil {
		return err
	}
	v.Created = tx.Now()
	return errors.Join(ec2.Volumes.Add(ctx, tx, v), tagVolume(ctx, tx, v, original, tags))
}

// sourceTag names the volume that a restored one is a copy of. AWS Backup has the same key.
const sourceTag = "aws:backup:source-resource"

func tagVolume(ctx context.Context, tx store.Tx, v cloud.Volume, original string, tags []cloud.Tag) (err error) {
	for _, t := range append(slices.Clip(tags), cloud.Tag{Key: sourceTag, Value: original}) {
		t.ResourceID = v.ID
		err = cmp.Or(err, tx.PutTag(ctx, v.AccountID, t))
	}
	return err
}
