package ec2

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
)

// backupGroup begins the Group of the snapshots that eucad backup takes.
// API users can neither set nor copy a Group.
const backupGroup = "backup-"

// IsBackupSnapshot reports whether AddBackupSnapshots has made s.
func IsBackupSnapshot(s *cloud.Snapshot) bool { return strings.HasPrefix(s.Group, backupGroup) }

// holdsData reports whether a volume has data that a backup should protect. Nobody would repair a deleted volume, so
// one without data must not fail every backup.
func holdsData(v cloud.Volume) bool {
	if v.Recycled != nil {
		return v.State == cloud.VolumeAvailable && v.Missing.IsZero() && !v.Unprovisioned
	}
	return !v.Hidden() && (v.State == cloud.VolumeAvailable || v.State == cloud.VolumeInUse)
}

// NoBackupTag keeps a volume out of backups, if its value is "false".
const NoBackupTag = "eucad:backup"

// ExcludedVolumes returns the set of the volumes that NoBackupTag excludes.
func ExcludedVolumes(ctx context.Context, rx store.Rx) (map[string]bool, error) {
	ids, err := rx.Column(ctx, `SELECT resource_id FROM tag WHERE key = ? AND lower(value) = 'false'`, NoBackupTag)
	excluded := map[string]bool{}
	for _, id := range ids {
		excluded[id] = true
	}
	return excluded, err
}

// backupVolumes returns the volumes that a backup must have.
func backupVolumes(ctx context.Context, rx store.Rx) ([]cloud.Volume, error) {
	excluded, err1 := ExcludedVolumes(ctx, rx)
	all, err2 := Volumes.All(ctx, rx)
	return slices.DeleteFunc(all, func(v cloud.Volume) bool { return !holdsData(v) || excluded[v.ID] }), cmp.Or(err1, err2)
}

// EachBackupVolume calls fn for each volume that a backup must have, and says whether its next snapshot will be
// incremental.
func EachBackupVolume(ctx context.Context, rx store.Rx, fn func(v cloud.Volume, hasSnapshot bool)) error {
	snapshots, err1 := Snapshots.All(ctx, rx)
	volumes, err2 := backupVolumes(ctx, rx)
	has := map[string]bool{}
	for _, s := range snapshots {
		has[s.VolumeID] = has[s.VolumeID] || s.State == cloud.SnapshotCompleted
	}
	for _, v := range volumes {
		fn(v, has[v.ID])
	}
	return cmp.Or(err1, err2)
}

// VolumeGroups returns the volumes that a backup must have, in groups that must be
// snapshotted at one instant: those of an instance, and of instances that share a volume.
func VolumeGroups(ctx context.Context, rx store.Rx) (groups [][]cloud.Volume, err error) {
	all, err := backupVolumes(ctx, rx)
	parent := map[string]string{} // a union-find of volumes and instances
	root := func(id string) string {
		for parent[id] != "" {
			id = parent[id]
		}
		return id
	}
	for _, v := range all {
		for _, a := range v.Attachments() {
			if from, to := root(v.ID), root(a.InstanceID); from != to {
				parent[from] = to
			}
		}
	}
	at := map[string]int{}
	for _, v := range all {
		n, ok := at[root(v.ID)]
		if !ok {
			n, at[root(v.ID)], groups = len(groups), len(groups), append(groups, nil)
		}
		groups[n] = append(groups[n], v)
	}
	return groups, err
}

// BackupSnapshots is the outcome of AddBackupSnapshots.
type BackupSnapshots struct {
	Added   []cloud.Snapshot
	Skipped []string // volumes that cannot be snapshotted, with the reason
	Keyless []string // notes on volumes whose KMS key is deleted; that is no failure, because a tenant can cause it
	Busy    bool     // a volume has a pending snapshot, so nothing was done
}

// AddBackupSnapshots starts snapshots of a group of volumes at one instant. The snapshots
// belong to the volumes' owners, but no quota refuses them.
func AddBackupSnapshots(ctx context.Context, tx store.Tx, volumes []cloud.Volume) (out BackupSnapshots, err error) {
	pending, err := SnapshotsAtWork(ctx, tx.Rx)
	for _, v := range volumes {
		out.Busy = out.Busy || slices.ContainsFunc(pending, func(s cloud.Snapshot) bool { return s.VolumeID == v.ID })
	}
	if err != nil || out.Busy {
		return out, err
	}
	group := backupGroup + rand.Text()
	for _, was := range volumes {
		v, ok, err := Volumes.Find(ctx, tx, was.ID)
		if err != nil {
			return out, err
		}
		keyDeleted, err := KMSKeyIsDeleted(ctx, tx.Rx, v.KMSKey)
		switch {
		case err != nil:
			return out, err
		case !ok || !holdsData(v): // it was deleted meanwhile
		case keyDeleted:
			out.Keyless = append(out.Keyless, fmt.Sprintf("%s is not in the backup: its KMS key %s is deleted, so no "+
				"restore could decrypt it", v.ID, v.KMSKey))
		case v.Pool != cloud.PoolNetwork:
			out.Skipped = append(out.Skipped, fmt.Sprintf("%s: it is still on the local disk of node %s", v.ID, v.Node))
		case !v.Missing.IsZero():
			out.Skipped = append(out.Skipped, v.ID+": its data is missing")
		default:
			s := cloud.Snapshot{ID: cloud.NewID("snap"), AccountID: v.AccountID, State: cloud.SnapshotPending,
				VolumeID: v.ID, Zone: v.Zone, SizeGiB: v.SizeGiB, SizeBytes: v.SizeGiB << 30, Group: group, Key: v.Key,
				KMSKey: v.KMSKey, Description: "Created by eucad backup; the next backup replaces it", Created: tx.Now(),
				Service: v.Service}
			if err := Snapshots.Put(ctx, tx, s); err != nil {
				return out, err
			}
			out.Added = append(out.Added, s)
		}
	}
	return out, nil
}

var snapshotsOfBackups = Snapshots.Where(`body ->> 'Group' LIKE '` + backupGroup + `%'`)

// backupSnapshots returns each volume's newest completed backup snapshot, and all other backup snapshots.
func backupSnapshots(
	ctx context.Context, rx store.Rx,
) (newest map[string]cloud.Snapshot, others []cloud.Snapshot, err error) {
	all, err := Snapshots.Query(ctx, rx, snapshotsOfBackups)
	slices.SortFunc(all, func(a, b cloud.Snapshot) int { return b.Created.Compare(a.Created) })
	newest = map[string]cloud.Snapshot{}
	for _, s := range all {
		if _, ok := newest[s.VolumeID]; ok || s.State != cloud.SnapshotCompleted {
			others = append(others, s)
		} else {
			newest[s.VolumeID] = s
		}
	}
	return newest, others, err
}

// ExpireBackupSnapshots deletes the backup snapshots that failed, were superseded, or whose
// volume is gone. Each volume keeps one, which makes its next snapshot incremental. fresh
// holds those just completed, by volume, in case the clock was set back. A snapshot that
// its owner has shared, locked or made an image of becomes an ordinary one. That of a volume in the
// Recycle Bin follows it there, where it is free and expires with the volume.
func ExpireBackupSnapshots(ctx context.Context, tx store.Tx, fresh map[string]string) error {
	newest, all, err := backupSnapshots(ctx, tx.Rx)
	if err != nil {
		return err
	}
	keep := map[string]string{}
	for volume, s := range newest {
		keep[volume], all = cmp.Or(fresh[volume], s.ID), append(all, s)
	}
	excluded, err1 := ExcludedVolumes(ctx, tx.Rx)
	images, err2 := Images.All(ctx, tx)
	if err := cmp.Or(err1, err2); err != nil {
		return err
	}
	inImage := map[string]bool{}
	for _, m := range images {
		for _, mapping := range m.Mappings {
			inImage[mapping.SnapshotID] = true
		}
	}
	for _, s := range all {
		v, exists, err := Volumes.Find(ctx, tx, s.VolumeID)
		kept := exists && v.State != cloud.VolumeDeleting && keep[v.ID] == s.ID && !excluded[v.ID]
		claimed := inImage[s.ID] || s.Public || len(s.ShareWith) > 0 || s.Lock != nil
		switch {
		case err != nil, s.AtWork():
		case kept && v.Recycled != nil && s.Recycled == nil && !claimed:
			s.Recycled = &cloud.Recycled{Entered: v.Recycled.Entered, Until: v.Recycled.Until,
				Unconfirmed: v.Recycled.Unconfirmed}
			err = Snapshots.Put(ctx, tx, s)
		case kept:
		case claimed:
			s.Group = strings.TrimPrefix(s.Group, backupGroup)
			err = Snapshots.Put(ctx, tx, s)
		default:
			err = Snapshots.Delete(ctx, tx, s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
