package rds

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

// maxReaders is AWS's limit on the read replicas of an instance, and on the readers of a cluster.
const maxReaders = 15

func (s *server) createReplica(
	ctx context.Context, tx store.Tx, in *wire.CreateDBInstanceReadReplicaInput,
) (*wire.CreateDBInstanceReadReplicaOutput, error) {
	r := requestOf(in)
	d, source, err := s.openInstance(ctx, tx.Rx, query.Val(in.SourceDBInstanceIdentifier), r.keys())
	if err != nil {
		return nil, err
	}
	m := rds.Member{Class: source.Class, StorageGiB: source.StorageGiB, StorageType: source.StorageType,
		IOPS: source.IOPS, Throughput: source.Throughput, Settings: rds.Settings{SubnetGroup: source.SubnetGroup,
			Groups: source.Groups, Port: source.Port, ParameterGroup: source.ParameterGroup}}
	out, err := s.addInstance(ctx, tx, d, m, *in.DBInstanceIdentifier, r, func() error {
		switch {
		case d.Cluster != nil:
			return conflicting("To add a reader to a cluster, call CreateDBInstance with its DBClusterIdentifier.")
		case isReplica(d, source):
			return instanceState("This cloud has no replicas of replicas. Use the source %s.", d.Identifier())
		case d.Deleting || d.Stopped || source.Status == rds.Creating || d.Source != nil:
			return instanceUnavailable(source)
		case len(d.Members) > maxReaders:
			return instanceState("%s already has %d read replicas.", source.Name, maxReaders)
		}
		return s.useKey(ctx, tx.Rx, r.KmsKeyId, &d.Data, d.ID)
	})
	return &wire.CreateDBInstanceReadReplicaOutput{DBInstance: out}, err
}

func (s *server) promoteReplica(
	ctx context.Context, tx store.Tx, in *wire.PromoteReadReplicaInput,
) (*wire.PromoteReadReplicaOutput, error) {
	d, m, err := s.openInstance(ctx, tx.Rx, *in.DBInstanceIdentifier)
	switch {
	case err != nil:
		return nil, err
	case !isReplica(d, m):
		return nil, instanceState("DB Instance is not a read replica.")
	case isDeleting(d, m):
		return nil, instanceUnavailable(m)
	}
	own, err := promote(ctx, tx, d, m, requestOf(in))
	if err != nil {
		return nil, err
	}
	out, err := s.describeInstance(ctx, tx.Rx, own, &own.Members[0])
	return &wire.PromoteReadReplicaOutput{DBInstance: out}, err
}

// promote gives a replica a database of its own, in which the options that it had recorded take effect.
func promote(ctx context.Context, tx store.Tx, d *rds.Database, m *rds.Member, r *request) (*rds.Database, error) {
	if servers := d.ServersOf(m.ID); len(servers) == 0 || !servers[0].Serving {
		return nil, instanceState("The read replica %s is %s, and so cannot be promoted. Wait until it is available, or "+
			"delete it.", m.Name, m.Status)
	}
	own, err := d.Promote(ctx, tx, m.ID)
	if err != nil {
		return nil, err
	}
	own.Members[0].Maintenance = rds.Window{}
	settings := &own.Members[0].Settings
	days := cmp.Or(r.BackupRetentionPeriod, new(cmp.Or(recordedNumber(settings, recordedRetention), 1)))
	own.RetentionDays, own.CopyTags = int(*days), *recordedFlag(settings, recordedCopyTags)
	windows := &request{PreferredBackupWindow: recordedText(settings, recordedBackupWindow, ""),
		PreferredMaintenanceWindow: recordedText(settings, recordedMaintenance, "")}
	windows.PreferredBackupWindow = cmp.Or(r.PreferredBackupWindow, windows.PreferredBackupWindow)
	if windows.PreferredBackupWindow != nil || windows.PreferredMaintenanceWindow != nil {
		own.BackupWindow, own.Maintenance = rds.Window{}, rds.Window{}
	}
	// The recorded windows may overlap, which must not keep a source from being deleted.
	if err := setWindows(own, windows); err != nil && r.PreferredBackupWindow != nil {
		return nil, err
	}
	return own, own.Save(ctx, tx)
}

// promoteAll keeps the replicas of an instance that is deleted.
func promoteAll(ctx context.Context, tx store.Tx, d *rds.Database) error {
	for _, m := range slices.Clone(d.Members[1:]) {
		if m.Deleting {
			continue
		}
		if _, err := promote(ctx, tx, d, &m, &request{}); err != nil {
			return err
		}
	}
	return nil
}

// addToCluster adds the writer of a cluster, or else a reader.
func (s *server) addToCluster(
	ctx context.Context, tx store.Tx, cluster, name string, r *request,
) (*wire.DBInstance, error) {
	d, err := s.openCluster(ctx, tx.Rx, cluster, r.keys())
	if err != nil {
		return nil, err
	}
	m := rds.Member{StorageGiB: auroraStorageGiB, StorageType: "gp3", IOPS: baseIOPS, Throughput: baseThroughput}
	share(d.Cluster, &m)
	if primary := d.Server(d.Primary); primary != nil && len(staying(d)) == 0 {
		m.Zone = primary.Zone
	}
	return s.addInstance(ctx, tx, d, m, name, r, func() error {
		switch {
		case d.Deleting || d.Stopped:
			return clusterUnavailable(d.Cluster)
		case len(d.Members) > maxReaders:
			return cloud.Faultf("InstanceQuotaExceeded", "A cluster can have at most %d readers.", maxReaders)
		case len(d.Members) > 0: // it gets the writer's packs
			return nil
		}
		return explainPack(s.Guests.CheckPack(ctx, tx.Rx, d.Pack))
	})
}
