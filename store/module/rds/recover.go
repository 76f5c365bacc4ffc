package rds

import (
	"cmp"
	"context"
	"strings"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// recovered returns the manual snapshot that a disk with this content becomes.
func (s Snapshot) recovered(disk *cloud.Snapshot) Snapshot {
	s.Name = s.Source + "-recovered-" + strings.TrimPrefix(disk.ID, "snap-")
	s.ARN, s.Purpose, s.Created, s.Taken = s.ARN+s.Name, Manual, disk.Created, disk.Created
	s.Disk, s.SizeGiB, s.Done = disk.ID, disk.SizeGiB, true
	return s
}

// Recover gives a companion's snapshot to its tenant as a manual one, whatever the quota. content is from ContentOf.
// Repeating it changes nothing.
func Recover(ctx context.Context, tx store.Tx, id string, content Snapshot) (s Snapshot, _ error) {
	disk, ok, err := ec2.Snapshots.Find(ctx, tx, id)
	tenant, _, tenantErr := store.Accounts.Find(ctx, tx, content.AccountID)
	switch err = cmp.Or(err, tenantErr); {
	case err != nil || !ok:
		return s, cmp.Or(err, cloud.NotFound(id))
	case disk.State != cloud.SnapshotCompleted:
		return s, cloud.Faultf("IncorrectState", "The snapshot %s is not complete: %s.", id, cmp.Or(disk.Why, disk.State))
	case tenant.State != cloud.AccountActive:
		return s, cloud.Faultf("IncorrectState", "The owner of %s is being deleted.", id)
	}
	s = content.recovered(&disk)
	if other, exists, err := Snapshots.Find(ctx, tx, s.ARN); exists || err != nil {
		return other, err
	}
	disk.Recycled, disk.Group, disk.Service = nil, "", Service // the next backup would delete one of its own group
	return s, cmp.Or(ec2.Snapshots.Put(ctx, tx, disk), Snapshots.Add(ctx, tx, s))
}

// recoveryText is the description of the snapshots that BeginRecovery takes.
const recoveryText = "Created by eucad rds recover"

// BeginRecovery returns a snapshot of a volume that no database uses, for Recover. It may be pending, or be from an
// earlier call.
func BeginRecovery(ctx context.Context, tx store.Tx, v cloud.Volume, content Snapshot) (s cloud.Snapshot, _ error) {
	databases, err := Databases.List(ctx, tx, content.AccountID)
	for _, d := range databases {
		for _, server := range d.Servers {
			if server.Volume == v.ID {
				return s, cloud.Faultf("IncorrectState", "%s is in use by %s, whose owner can take a snapshot.", v.ID, d.ARN())
			}
		}
	}
	if err != nil {
		return s, err
	}
	earlier, err := ec2.Snapshots.Query(ctx, tx, ec2.Snapshots.Where("account_id = ?"), v.AccountID)
	for _, s := range earlier {
		if s.VolumeID == v.ID && s.Description == recoveryText && s.State != cloud.SnapshotError {
			return s, nil
		}
	}
	if err != nil || !v.Missing.IsZero() {
		return s, cmp.Or(err, cloud.Faultf("IncorrectState", "The data of %s is missing.", v.ID))
	}
	return ec2.AddSnapshot(ctx, tx, v, recoveryText, "")
}
