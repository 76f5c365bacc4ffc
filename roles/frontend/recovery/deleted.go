package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/store"
	"eucad/store/backup/item"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/rds"
	"eucad/store/object"
	"eucad/store/schema"
)

// deleted restores, one by one, the items that an account has in the backup and no longer has in the cloud. One that
// cannot return does not stop the others.
func (r *Restorer) deleted(ctx context.Context, from source, in admin.ItemRestore) ([]string, error) {
	account, err := item.Read(ctx, from.storeFile, from.dir, item.Name{Noun: in.Noun, ID: in.ID})
	if err != nil {
		return nil, err
	}
	var items []item.Name
	var volumes []item.Volume
	err = r.DB.Read(ctx, func(rx store.Rx) error {
		var errs [3]error
		errs[0] = checkOwner(ctx, rx, account.Owner)
		items, errs[1] = lostItems(ctx, rx, from, account.Owner)
		volumes, errs[2] = lostVolumes(ctx, rx, account.Owner, account.Volumes)
		return cmp.Or(errs[:]...)
	})
	if err != nil {
		return nil, err
	}
	var lines, failed []string
	note := func(said []string, err error) {
		if lines = append(lines, said...); err != nil {
			failed = append(failed, err.Error())
		}
	}
	for _, name := range items {
		note(r.item(ctx, from, admin.ItemRestore{Noun: name.Noun, ID: name.ID, Partial: in.Partial, DryRun: in.DryRun}))
	}
	for _, v := range volumes {
		note(r.volume(ctx, from, admin.ItemRestore{Snapshot: v.Snapshot.ID, DryRun: in.DryRun}))
	}
	for _, b := range from.objects.Buckets(account.Owner) {
		note(r.lostObjects(ctx, from, b, in))
	}
	if len(lines)+len(failed) == 0 {
		lines = append(lines, "The account has lost nothing that this backup has.")
	}
	if len(failed) > 0 {
		return nil, refuse("Some items could not be restored:\n  %s\n%s", strings.Join(failed, "\n  "),
			strings.Join(lines, "\n"))
	}
	return lines, nil
}

// lostItems leaves out what is in the Recycle Bin, which its owner can restore. Snapshots come before their images.
func lostItems(ctx context.Context, now store.Rx, from source, owner string) (lost []item.Name, _ error) {
	err := schema.Inspector(from.storeFile)(ctx, func(backup store.Rx) error {
		var err error
		if lost, err = lostDatabases(ctx, backup, now, owner); err != nil {
			return err
		}
		for _, kind := range schema.Items() {
			if kind.Rebuilt || kind.Table == rds.Snapshots {
				continue
			}
			ids, err := kind.Missing(ctx, backup, now, owner)
			if err != nil {
				return err
			}
			for _, id := range ids {
				s, _, _ := ec2.Snapshots.Find(ctx, backup, id) // the backup has been checked
				m, _, _ := ec2.Images.Find(ctx, backup, id)
				if !ec2.IsBackupSnapshot(&s) && s.Recycled == nil && m.Recycled == nil && s.State != cloud.SnapshotError {
					lost = append(lost, item.Name{Noun: kind.Noun, ID: id})
				}
			}
		}
		return nil
	})
	return lost, err
}

func lostDatabases(ctx context.Context, backup, now store.Rx, owner string) (lost []item.Name, _ error) {
	err := rds.EachLost(ctx, backup, now, owner, func(noun, arn string) {
		lost = append(lost, item.Name{Noun: noun, ID: arn})
	})
	return lost, err
}

// lostVolumes leaves out those that an earlier restore has brought back under new IDs.
func lostVolumes(ctx context.Context, now store.Rx, owner string, saved []item.Volume) (lost []item.Volume, _ error) {
	tags, err := now.Tags(ctx, owner, "vol-")
	if err != nil {
		return nil, err
	}
	copies := map[string][]string{}
	for _, t := range tags {
		if t.Key == sourceTag {
			copies[t.Value] = append(copies[t.Value], t.ResourceID)
		}
	}
	for _, v := range saved {
		gone := v.Recycled == nil
		for _, id := range append(copies[v.ID], v.ID) {
			current, exists, err := ec2.Volumes.Find(ctx, now, id)
			if err != nil {
				return nil, err
			}
			gone = gone && (!exists || current.State == cloud.VolumeDeleting)
		}
		if gone {
			lost = append(lost, v)
		}
	}
	return lost, nil
}

// lostObjects restores a deleted bucket. The deleted objects of one that exists get a private bucket of their own,
// because their owner may have deleted them before widening its access.
func (r *Restorer) lostObjects(
	ctx context.Context, from source, b *object.Bucket, in admin.ItemRestore,
) ([]string, error) {
	in = admin.ItemRestore{Bucket: b.Name, Partial: in.Partial, DryRun: in.DryRun}
	now, err := r.Objects.Bucket(b.Name)
	if err != nil {
		return r.bucket(ctx, from, in, nil)
	}
	const suffix = "-restored"
	in.As = strings.TrimRight(b.Name[:min(len(b.Name), 63-len(suffix))], ".") + suffix
	exists := func(v *object.Version) bool {
		_, err := r.Objects.Find(ctx, now, v.Name, v.ID)
		return v.Marker || now.Owner == b.Owner && err == nil
	}
	if lost, err := hasVersion(ctx, from.objects, b, func(v *object.Version) bool { return !exists(v) }); !lost {
		return nil, err
	}
	if _, err := r.Objects.Bucket(in.As); err == nil {
		return nil, fmt.Errorf("the bucket %s has lost objects, but %s exists; use --bucket and --as", b.Name, in.As)
	}
	return r.bucket(ctx, from, in, exists)
}

func hasVersion(
	ctx context.Context, s *object.Store, b *object.Bucket, match func(*object.Version) bool,
) (bool, error) {
	for q := (object.Query{Most: 1000, All: true}); ; {
		l, err := s.List(ctx, b, q)
		found := slices.ContainsFunc(l.Versions, func(v object.Version) bool { return match(&v) })
		if found || err != nil || !l.More {
			return found, err
		}
		q.After, q.AfterID = l.Last, l.LastID
	}
}
