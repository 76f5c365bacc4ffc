package rds

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

func (s *server) rebootInstance(
	ctx context.Context, tx store.Tx, in *wire.RebootDBInstanceInput,
) (*wire.RebootDBInstanceOutput, error) {
	d, m, err := s.openInstance(ctx, tx.Rx, *in.DBInstanceIdentifier)
	switch {
	case err != nil:
		return nil, err
	case isDeleting(d, m) || d.Stopped || m.Status == rds.Creating:
		return nil, instanceUnavailable(m)
	case query.Val(in.ForceFailover) && !m.MultiAZ:
		return nil, conflicting("ForceFailover cannot be specified since the instance is not configured for MultiAZ.")
	case query.Val(in.ForceFailover):
		d.FailOver = rds.AnyMember
	}
	if !query.Val(in.ForceFailover) || m.NeedsReboot {
		m.Reboots++
	}
	if m.MultiAZ { // the standby restarts first, and must not do so with the old ones
		m.TakeParameters()
	}
	m.Status = rds.Rebooting
	out, err := s.saveInstance(ctx, tx, d, m)
	return &wire.RebootDBInstanceOutput{DBInstance: out}, err
}

func (s *server) failOverCluster(
	ctx context.Context, tx store.Tx, in *wire.FailoverDBClusterInput,
) (*wire.FailoverDBClusterOutput, error) {
	d, err := s.openCluster(ctx, tx.Rx, *in.DBClusterIdentifier)
	if err != nil {
		return nil, err
	}
	name := s.refer(ctx, rds.TypeInstance, query.Val(in.TargetDBInstanceIdentifier)).name
	readers := slices.DeleteFunc(staying(d), func(m *rds.Member) bool {
		return m == d.Writer() || m.Status != rds.Available || cmp.Or(name, m.Name) != m.Name
	})
	switch {
	case !isSettled(d.Cluster.Status):
		return nil, clusterUnavailable(d.Cluster)
	case len(readers) == 0 && name == "":
		return nil, clusterState("The cluster %s has no available reader to fail over to.", d.Cluster.Name)
	case len(readers) == 0:
		return nil, instanceState("%s is not an available reader of the cluster %s.", cloud.Clip(name), d.Cluster.Name)
	case name == "":
		d.FailOver = rds.AnyMember
	default:
		d.FailOver = readers[0].ID
	}
	d.Cluster.Status = rds.FailingOver
	out, err := s.saveCluster(ctx, tx, d)
	return &wire.FailoverDBClusterOutput{DBCluster: out}, err
}

// setPower stops or starts a whole database.
func setPower(ctx context.Context, rx store.Rx, d *rds.Database, to rds.Status) error {
	d.Stopped = to == rds.Stopping
	if d.Cluster != nil {
		d.Cluster.Status = to
	}
	for _, m := range staying(d) {
		m.Status = to
	}
	if d.Stopped {
		return nil
	}
	err := serviceguest.CheckKey(ctx, rx, d.KMSKey)
	if cloud.FaultCode(err) != "" {
		return unusableKey(d.KMSKey)
	}
	return err
}

// canStart reports whether a database in a status is stopped, or has failed to run.
func canStart(status rds.Status) bool {
	return status == rds.Stopped || isSettled(status) && status != rds.Available
}

var errClusterPower = clusterState("A cluster's instances stop and start with it. Use StopDBCluster and " +
	"StartDBCluster.")

func (s *server) stopInstance(
	ctx context.Context, tx store.Tx, in *wire.StopDBInstanceInput,
) (*wire.StopDBInstanceOutput, error) {
	d, m, err := s.openInstance(ctx, tx.Rx, *in.DBInstanceIdentifier)
	switch {
	case err != nil:
		return nil, err
	case d.Cluster != nil:
		return nil, errClusterPower
	case len(d.Members) > 1:
		return nil, instanceState("Cannot stop a read replica, or an instance that has one.")
	case !isSettled(m.Status):
		return nil, instanceUnavailable(m)
	case query.Val(in.DBSnapshotIdentifier) != "":
		_, err = s.addSnapshot(ctx, tx, d, m.Name, *in.DBSnapshotIdentifier, rds.Final, nil)
	}
	if err := cmp.Or(err, setPower(ctx, tx.Rx, d, rds.Stopping)); err != nil {
		return nil, err
	}
	out, err := s.saveInstance(ctx, tx, d, m)
	return &wire.StopDBInstanceOutput{DBInstance: out}, err
}

func (s *server) startInstance(
	ctx context.Context, tx store.Tx, in *wire.StartDBInstanceInput,
) (*wire.StartDBInstanceOutput, error) {
	d, m, err := s.openInstance(ctx, tx.Rx, *in.DBInstanceIdentifier)
	switch {
	case err != nil:
		return nil, err
	case d.Cluster != nil:
		return nil, errClusterPower
	case !canStart(m.Status):
		return nil, instanceState("Instance %s is not stopped, cannot be started. It is %s.", m.Name, m.Status)
	}
	if err := setPower(ctx, tx.Rx, d, rds.Starting); err != nil {
		return nil, err
	}
	out, err := s.saveInstance(ctx, tx, d, m)
	return &wire.StartDBInstanceOutput{DBInstance: out}, err
}

func (s *server) stopCluster(
	ctx context.Context, tx store.Tx, in *wire.StopDBClusterInput,
) (*wire.StopDBClusterOutput, error) {
	d, err := s.openCluster(ctx, tx.Rx, *in.DBClusterIdentifier)
	switch {
	case err != nil:
		return nil, err
	case !isSettled(d.Cluster.Status):
		return nil, clusterUnavailable(d.Cluster)
	}
	for _, m := range staying(d) {
		if !isSettled(m.Status) {
			return nil, instanceUnavailable(m)
		}
	}
	if err := setPower(ctx, tx.Rx, d, rds.Stopping); err != nil {
		return nil, err
	}
	out, err := s.saveCluster(ctx, tx, d)
	return &wire.StopDBClusterOutput{DBCluster: out}, err
}

func (s *server) startCluster(
	ctx context.Context, tx store.Tx, in *wire.StartDBClusterInput,
) (*wire.StartDBClusterOutput, error) {
	d, err := s.openCluster(ctx, tx.Rx, *in.DBClusterIdentifier)
	switch {
	case err != nil:
		return nil, err
	case !canStart(d.Cluster.Status):
		return nil, clusterState("DbCluster %s is in %s state but expected it to be stopped.", d.Cluster.Name,
			d.Cluster.Status)
	}
	if err := setPower(ctx, tx.Rx, d, rds.Starting); err != nil {
		return nil, err
	}
	out, err := s.saveCluster(ctx, tx, d)
	return &wire.StartDBClusterOutput{DBCluster: out}, err
}
