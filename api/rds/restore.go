package rds

import (
	"cmp"
	"context"
	"time"

	"eucad/api/query"
	"eucad/api/rds/engine"
	"eucad/api/rds/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

// restoredClass is that of a restored instance whose source is gone, unless the request names one.
const restoredClass = "db.t3.micro"

// A restore has the backup from which a database is made.
type restore struct {
	source   rds.Source
	snapshot rds.Snapshot
	original *rds.Database // the zero value if it is gone
}

func (s *server) fromSnapshot(
	ctx context.Context, rx store.Rx, resourceType, name string, r *request,
) (restore, error) {
	snapshot, err := open[rds.Snapshot](ctx, s, rx, resourceType, name, r.keys())
	if err != nil {
		return restore{}, err
	}
	original, _, err := rds.Databases.Find(ctx, rx, snapshot.Database)
	source := rds.Source{Snapshot: snapshot.ARN, SizeGiB: snapshot.SizeGiB}
	return restore{source, *snapshot, &original}, cmp.Or(err, checkUsable(snapshot))
}

func (s *server) fromTime(
	ctx context.Context, rx store.Rx, d *rds.Database, at *time.Time, latest *bool,
) (b restore, err error) {
	if (at != nil) == query.Val(latest) {
		return b, conflicting("Specify either a restore time or UseLatestRestorableTime.")
	}
	b.original = d
	b.source, b.snapshot, err = s.Databases.SourceAt(ctx, rx, d, query.Val(at))
	return b, err
}

// restored returns the new database, and the function that checks whether its data can be used.
func (s *server) restored(
	ctx context.Context, rx store.Rx, resourceType string, b restore, r *request,
) (d *rds.Database, prepare func() error) {
	d = s.newDatabase(ctx, rx, resourceType, b.snapshot.Data)
	d.Source, d.RetentionDays = &b.source, max(b.original.RetentionDays, 1)
	r.Port = cmp.Or(r.Port, new(int64(cmp.Or(b.snapshot.Port, defaultPort(d.Engine)))))
	if b.source.Database != "" && engine.CompareVersions(b.original.Running, d.Running) > 0 {
		d.Running = b.original.Running // it has written a part of the log
	}
	return d, func() error {
		version, err := s.installed(ctx, rx, familyOf(&d.Data), d.Running)
		switch {
		case err != nil:
			return explainPack(err)
		case engine.CompareVersions(version, d.Running) >= 0:
			d.Running = version
		case !s.Guests.Simulated:
			return cloud.Faultf("InvalidRestoreFault", "The backup was written by version %s, and the installed pack %s has "+
				"only %s. Ask the operator to import a newer pack.", d.Running, d.Pack, version)
		}
		if r.DBName != nil && *r.DBName != d.Name {
			return conflicting("A restored database has the names of its backup. Omit the database name.")
		}
		return s.useKey(ctx, rx, r.KmsKeyId, &d.Data, d.ID)
	}
}

func (s *server) addRestoredInstance(
	ctx context.Context, tx store.Tx, b restore, name string, r *request,
) (*wire.DBInstance, error) {
	m := rds.Member{Class: rds.Class{Class: restoredClass}, StorageGiB: b.snapshot.StorageGiB,
		StorageType: b.snapshot.StorageType}
	if source := b.original.Writer(); source != nil {
		m.Class, m.StorageType, m.IOPS, m.Throughput = source.Class, source.StorageType, source.IOPS, source.Throughput
		if b.source.Database != "" { // the log may need the space that was added since the snapshot
			m.StorageGiB = max(m.StorageGiB, min(source.StorageGiB, *cmp.Or(r.AllocatedStorage, &source.StorageGiB)))
		}
	}
	if takesIOPS(m.StorageType) {
		m.IOPS = cmp.Or(m.IOPS, baseIOPS)
	}
	d, prepare := s.restored(ctx, tx.Rx, rds.TypeInstance, b, r)
	return s.addInstance(ctx, tx, d, m, name, r, prepare)
}

func (s *server) addRestoredCluster(
	ctx context.Context, tx store.Tx, b restore, name string, r *request,
) (*wire.DBCluster, error) {
	d, prepare := s.restored(ctx, tx.Rx, rds.TypeCluster, b, r)
	return s.addCluster(ctx, tx, d, name, r, prepare)
}

func (s *server) restoreInstance(
	ctx context.Context, tx store.Tx, in *wire.RestoreDBInstanceFromDBSnapshotInput,
) (*wire.RestoreDBInstanceFromDBSnapshotOutput, error) {
	r := requestOf(in)
	b, err := s.fromSnapshot(ctx, tx.Rx, rds.TypeSnapshot, query.Val(in.DBSnapshotIdentifier), r)
	if err != nil {
		return nil, err
	}
	out, err := s.addRestoredInstance(ctx, tx, b, *in.DBInstanceIdentifier, r)
	return &wire.RestoreDBInstanceFromDBSnapshotOutput{DBInstance: out}, err
}

func (s *server) restoreCluster(
	ctx context.Context, tx store.Tx, in *wire.RestoreDBClusterFromSnapshotInput,
) (*wire.RestoreDBClusterFromSnapshotOutput, error) {
	r := requestOf(in)
	b, err := s.fromSnapshot(ctx, tx.Rx, rds.TypeClusterSnapshot, *in.SnapshotIdentifier, r)
	if err != nil {
		return nil, err
	}
	out, err := s.addRestoredCluster(ctx, tx, b, *in.DBClusterIdentifier, r)
	return &wire.RestoreDBClusterFromSnapshotOutput{DBCluster: out}, err
}

func (s *server) openInstanceSource(
	ctx context.Context, rx store.Rx, in *wire.RestoreDBInstanceToPointInTimeInput,
) (*rds.Database, error) {
	name, keys := query.Val(in.SourceDBInstanceIdentifier), requestOf(in).keys()
	if name == "" {
		id := cmp.Or(in.SourceDbiResourceId, in.SourceDBInstanceAutomatedBackupsArn)
		return s.openBackup(ctx, rx, typeBackup, id, keys)
	}
	d, m, err := s.openInstance(ctx, rx, name, keys)
	switch {
	case err != nil:
	case d.Cluster != nil:
		err = conflicting("%s is a member of a cluster. Use RestoreDBClusterToPointInTime.", name)
	case m.ID != d.ID: // a replica has its source's backups
		_, _, err = s.openInstance(ctx, rx, d.Identifier(), keys)
	}
	return d, err
}

func (s *server) openClusterSource(
	ctx context.Context, rx store.Rx, in *wire.RestoreDBClusterToPointInTimeInput,
) (*rds.Database, error) {
	if name := query.Val(in.SourceDBClusterIdentifier); name != "" {
		return s.openCluster(ctx, rx, name, requestOf(in).keys())
	}
	return s.openBackup(ctx, rx, typeClusterBackup, in.SourceDbClusterResourceId, requestOf(in).keys())
}

// refreshSource archives the last commits of the database that open returns.
func (s *server) refreshSource(ctx context.Context, open func(store.Rx) (*rds.Database, error)) error {
	var d *rds.Database
	err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		d, err = open(rx)
		return err
	})
	if err == nil {
		s.Databases.Refresh(ctx, d.ID)
	}
	return err
}

func (s *server) prepareInstanceToTime(
	ctx context.Context, in *wire.RestoreDBInstanceToPointInTimeInput,
) (*wire.RestoreDBInstanceToPointInTimeInput, error) {
	return in, s.refreshSource(ctx, func(rx store.Rx) (*rds.Database, error) { return s.openInstanceSource(ctx, rx, in) })
}

func (s *server) prepareClusterToTime(
	ctx context.Context, in *wire.RestoreDBClusterToPointInTimeInput,
) (*wire.RestoreDBClusterToPointInTimeInput, error) {
	return in, s.refreshSource(ctx, func(rx store.Rx) (*rds.Database, error) { return s.openClusterSource(ctx, rx, in) })
}

func (s *server) restoreInstanceToTime(
	ctx context.Context, tx store.Tx, in *wire.RestoreDBInstanceToPointInTimeInput,
) (*wire.RestoreDBInstanceToPointInTimeOutput, error) {
	d, err := s.openInstanceSource(ctx, tx.Rx, in)
	if err != nil {
		return nil, err
	}
	b, err := s.fromTime(ctx, tx.Rx, d, in.RestoreTime, in.UseLatestRestorableTime)
	if err != nil {
		return nil, err
	}
	out, err := s.addRestoredInstance(ctx, tx, b, *in.TargetDBInstanceIdentifier, requestOf(in))
	return &wire.RestoreDBInstanceToPointInTimeOutput{DBInstance: out}, err
}

func (s *server) restoreClusterToTime(
	ctx context.Context, tx store.Tx, in *wire.RestoreDBClusterToPointInTimeInput,
) (*wire.RestoreDBClusterToPointInTimeOutput, error) {
	d, err := s.openClusterSource(ctx, tx.Rx, in)
	if err != nil {
		return nil, err
	}
	b, err := s.fromTime(ctx, tx.Rx, d, in.RestoreToTime, in.UseLatestRestorableTime)
	if err != nil {
		return nil, err
	}
	out, err := s.addRestoredCluster(ctx, tx, b, *in.DBClusterIdentifier, requestOf(in))
	return &wire.RestoreDBClusterToPointInTimeOutput{DBCluster: out}, err
}
