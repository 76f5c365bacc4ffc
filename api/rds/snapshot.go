package rds

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/api/service/tags"
	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

// isHidden reports whether a snapshot concerns only the controller.
func isHidden(s *rds.Snapshot) bool { return s.Purpose == rds.Seed || !s.IsManual() && s.Failure != "" }

func snapshotState(s *rds.Snapshot, format string, args ...any) error {
	if s.OfCluster {
		return cloud.Faultf("InvalidDBClusterSnapshotStateFault", format, args...)
	}
	return cloud.Faultf("InvalidDBSnapshotState", format, args...)
}

func checkUsable(s *rds.Snapshot) error {
	switch {
	case s.Failure != "":
		return snapshotState(s, "The snapshot %s has failed: %s", s.Name, s.Failure)
	case !s.Done:
		return snapshotState(s, "The snapshot %s is still being created. Wait until it is available.", s.Name)
	}
	return nil
}

// addSnapshot asks the controller for a snapshot of the instance or the cluster source. The caller saves d. The
// permission to delete or stop a database covers the snapshot that goes with that.
func (s *server) addSnapshot(
	ctx context.Context, tx store.Tx, d *rds.Database, source, name string, p rds.Purpose, list []wire.Tag,
) (*rds.Snapshot, error) {
	target, fault := s.refer(ctx, rds.TypeSnapshot, name), instanceState
	if d.Cluster != nil {
		target, fault = s.refer(ctx, rds.TypeClusterSnapshot, name), clusterState
	}
	var own map[string]string
	var err error
	if p == rds.Manual {
		own, err = s.admit(ctx, tx.Rx, target, list)
	} else {
		err = cmp.Or(s.checkFree(ctx, tx.Rx, target), tx.Allow(ctx, d.AccountID, rds.QuotaSnapshots, 1))
	}
	switch {
	case err != nil:
		return nil, err
	case d.Source != nil && !d.Source.Until.IsZero():
		return nil, fault("%s has no data yet, because its restore has not finished. A cluster's begins with its first "+
			"instance. To delete it now, skip the final snapshot.", source)
	}
	snapshot, err := d.NewSnapshot(ctx, tx.Rx, target.name, p)
	if err != nil {
		return nil, err
	}
	snapshot.Source = source
	if own != nil { // as on AWS, they replace the database's
		snapshot.Tags = own
	}
	return &snapshot, rds.Snapshots.Add(ctx, tx, snapshot)
}

func (s *server) createSnapshot(
	ctx context.Context, tx store.Tx, in *wire.CreateDBSnapshotInput,
) (*wire.CreateDBSnapshotOutput, error) {
	d, m, err := s.openInstance(ctx, tx.Rx, *in.DBInstanceIdentifier, requestTagKeys(tags.From(in.Tags)))
	switch {
	case err != nil:
		return nil, err
	case d.Cluster != nil:
		return nil, invalid("The specified instance is a member of a cluster. Use CreateDBClusterSnapshot instead.")
	case isDeleting(d, m) || m.Status == rds.Creating:
		return nil, instanceUnavailable(m)
	}
	snapshot, err := s.addSnapshot(ctx, tx, d, m.Name, *in.DBSnapshotIdentifier, rds.Manual, in.Tags)
	if err != nil {
		return nil, err
	}
	return &wire.CreateDBSnapshotOutput{DBSnapshot: new(describeSnapshot(snapshot))}, d.Save(ctx, tx)
}

func (s *server) createClusterSnapshot(
	ctx context.Context, tx store.Tx, in *wire.CreateDBClusterSnapshotInput,
) (*wire.CreateDBClusterSnapshotOutput, error) {
	d, err := s.openCluster(ctx, tx.Rx, *in.DBClusterIdentifier, requestTagKeys(tags.From(in.Tags)))
	switch {
	case err != nil:
		return nil, err
	case d.Deleting || d.Cluster.Status == rds.Creating:
		return nil, clusterUnavailable(d.Cluster)
	}
	snapshot, err := s.addSnapshot(ctx, tx, d, d.Cluster.Name, *in.DBClusterSnapshotIdentifier, rds.Manual, in.Tags)
	if err != nil {
		return nil, err
	}
	out := describeClusterSnapshot(snapshot)
	return &wire.CreateDBClusterSnapshotOutput{DBClusterSnapshot: &out}, d.Save(ctx, tx)
}

// duplicate adds a manual snapshot that shares the disk of another.
func (s *server) duplicate(
	ctx context.Context, tx store.Tx, resourceType, from, to string, key *string, copyTags *bool, list []wire.Tag,
) (*rds.Snapshot, error) {
	snapshot, err := open[rds.Snapshot](ctx, s, tx.Rx, resourceType, from, requestTagKeys(tags.From(list)))
	if err != nil {
		return nil, err
	}
	target := s.refer(ctx, resourceType, to)
	own, err := s.admit(ctx, tx.Rx, target, list)
	err = cmp.Or(err, checkUsable(snapshot), s.useKey(ctx, tx.Rx, key, &snapshot.Data, snapshot.Database))
	if err != nil {
		return nil, err
	}
	if own == nil && query.Val(copyTags) {
		own = maps.Clone(snapshot.Tags)
	}
	snapshot.CopyOf, snapshot.ARN, snapshot.Name, snapshot.Tags = snapshot.ARN, target.arn, target.name, own
	snapshot.Purpose, snapshot.Created, snapshot.Chain, snapshot.Piece = rds.Manual, tx.Now(), "", 0
	return snapshot, cmp.Or(rds.Snapshots.Add(ctx, tx, *snapshot), rds.Event{AccountID: snapshot.AccountID,
		ARN: snapshot.ARN, Category: "creation", Message: "Finished copy of snapshot " + cloud.Clip(from)}.Add(ctx, tx))
}

func (s *server) copySnapshot(
	ctx context.Context, tx store.Tx, in *wire.CopyDBSnapshotInput,
) (*wire.CopyDBSnapshotOutput, error) {
	snapshot, err := s.duplicate(ctx, tx, rds.TypeSnapshot, *in.SourceDBSnapshotIdentifier,
		*in.TargetDBSnapshotIdentifier, in.KmsKeyId, in.CopyTags, in.Tags)
	if err != nil {
		return nil, err
	}
	return &wire.CopyDBSnapshotOutput{DBSnapshot: new(describeSnapshot(snapshot))}, nil
}

func (s *server) copyClusterSnapshot(
	ctx context.Context, tx store.Tx, in *wire.CopyDBClusterSnapshotInput,
) (*wire.CopyDBClusterSnapshotOutput, error) {
	snapshot, err := s.duplicate(ctx, tx, rds.TypeClusterSnapshot, *in.SourceDBClusterSnapshotIdentifier,
		*in.TargetDBClusterSnapshotIdentifier, in.KmsKeyId, in.CopyTags, in.Tags)
	if err != nil {
		return nil, err
	}
	return &wire.CopyDBClusterSnapshotOutput{DBClusterSnapshot: new(describeClusterSnapshot(snapshot))}, nil
}

func (s *server) removeSnapshot(ctx context.Context, tx store.Tx, resourceType, name string) (*rds.Snapshot, error) {
	snapshot, err := open[rds.Snapshot](ctx, s, tx.Rx, resourceType, name)
	if err != nil {
		return nil, err
	}
	switch sources, err := rds.Restoring(ctx, tx.Rx, snapshot.AccountID); {
	case err != nil:
		return nil, err
	case !snapshot.IsManual():
		return nil, snapshotState(snapshot, "Automated snapshots cannot be deleted. Shorten the BackupRetentionPeriod.")
	case !snapshot.Done && snapshot.Failure == "":
		return nil, checkUsable(snapshot)
	case slices.ContainsFunc(sources, func(o rds.Source) bool { return o.Snapshot == snapshot.ARN }):
		return nil, snapshotState(snapshot, "A database is being restored from %s. Wait until it has an available "+
			"instance, or delete it.", snapshot.Name)
	}
	disk, err := snapshot.Delete(ctx, tx)
	event := rds.Event{AccountID: snapshot.AccountID, ARN: snapshot.ARN, Category: "deletion", Number: 41,
		Message: "Deleted manual snapshot"}
	return snapshot, cmp.Or(err, serviceguest.DeleteSnapshot(ctx, tx, disk, false), event.Add(ctx, tx))
}

func (s *server) deleteSnapshot(
	ctx context.Context, tx store.Tx, in *wire.DeleteDBSnapshotInput,
) (*wire.DeleteDBSnapshotOutput, error) {
	snapshot, err := s.removeSnapshot(ctx, tx, rds.TypeSnapshot, *in.DBSnapshotIdentifier)
	if err != nil {
		return nil, err
	}
	out := describeSnapshot(snapshot)
	out.Status = new("deleted")
	return &wire.DeleteDBSnapshotOutput{DBSnapshot: &out}, nil
}

func (s *server) deleteClusterSnapshot(
	ctx context.Context, tx store.Tx, in *wire.DeleteDBClusterSnapshotInput,
) (*wire.DeleteDBClusterSnapshotOutput, error) {
	snapshot, err := s.removeSnapshot(ctx, tx, rds.TypeClusterSnapshot, *in.DBClusterSnapshotIdentifier)
	if err != nil {
		return nil, err
	}
	out := describeClusterSnapshot(snapshot)
	out.Status = new("deleted")
	return &wire.DeleteDBClusterSnapshotOutput{DBClusterSnapshot: &out}, nil
}
