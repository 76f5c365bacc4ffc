package rds

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"

	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const provisioned = "provisioned"

var auroraStorageTypes = []string{"aurora", "aurora-iopt1"}

func (s *server) createCluster(
	ctx context.Context, tx store.Tx, in *wire.CreateDBClusterInput,
) (*wire.CreateDBClusterOutput, error) {
	r := requestOf(in)
	d := s.newDatabase(ctx, tx.Rx, rds.TypeCluster, rds.Data{Engine: query.Val(r.Engine)})
	out, err := s.addCluster(ctx, tx, d, *in.DBClusterIdentifier, r, func() error {
		if !isAurora(d.Engine) && checkEngine(d.Engine) == nil {
			return conflicting("This cloud has no Multi-AZ DB clusters. Use aurora-mysql or aurora-postgresql, or an " +
				"instance with MultiAZ.")
		}
		return s.initialize(ctx, tx, d, r)
	})
	return &wire.CreateDBClusterOutput{DBCluster: out}, err
}

// addCluster stores a new database as a cluster without members. It calls prepare once that is authorized.
func (s *server) addCluster(
	ctx context.Context, tx store.Tx, d *rds.Database, name string, r *request, prepare func() error,
) (*wire.DBCluster, error) {
	target := s.refer(ctx, rds.TypeCluster, name)
	r.creates = true
	tags, err := s.admit(ctx, tx.Rx, target, r.Tags, newKeys(d, nil, r))
	if err != nil {
		return nil, err
	}
	if err := prepare(); err != nil {
		return nil, err
	}
	for _, zone := range r.AvailabilityZones {
		if !slices.Contains(s.Guests.Zones(), zone) {
			return nil, cloud.Faultf(invalidNetwork, "The availability zone %s does not exist.", cloud.Clip(zone))
		}
	}
	d.Cluster = &rds.Cluster{Name: target.name, Status: rds.Creating, Zones: r.AvailabilityZones}
	if err := s.configureCluster(ctx, tx, d, r); err != nil {
		return nil, err
	}
	if err := s.saveNew(ctx, tx, d, target, tags); err != nil {
		return nil, err
	}
	return s.describeCluster(ctx, tx.Rx, d)
}

// configureCluster applies a request to a new or an existing cluster, and to its members.
func (s *server) configureCluster(ctx context.Context, tx store.Tx, d *rds.Database, r *request) error {
	c, password := d.Cluster, d.Password
	switch {
	case r.BackupRetentionPeriod != nil && *r.BackupRetentionPeriod == 0:
		return invalid("Invalid backup retention period: 0. Retention period must be between 1 and 35.")
	case r.BackupRetentionPeriod != nil:
		d.RetentionDays = int(*r.BackupRetentionPeriod)
	}
	if r.StorageType != nil && !slices.Contains(auroraStorageTypes, *r.StorageType) {
		return cloud.Faultf("StorageTypeNotSupported", "A cluster's storage type is aurora or aurora-iopt1.")
	}
	update(&c.Protected, r.DeletionProtection)
	update(&d.CopyTags, r.CopyTagsToSnapshot)
	record(&c.Settings, recordedStorageType, r.StorageType)
	record(&c.Settings, "AutoMinorVersionUpgrade", r.AutoMinorVersionUpgrade)
	upgrade, err := s.requestVersion(ctx, tx.Rx, &d.Data, query.Val(r.EngineVersion))
	err = cmp.Or(err, setRecorded(d, &c.Settings, r), setScaling(c, r), setWindows(d, r),
		s.setSettings(ctx, tx, d, &c.Settings, r), s.setPassword(ctx, tx, d, r),
		s.chooseParameterGroup(ctx, tx.Rx, d, rds.TypeClusterParameterGroup, &c.ParameterGroup,
			r.DBClusterParameterGroupName, r))
	if err != nil {
		return err
	}
	if writer := d.Writer(); writer != nil && upgrade {
		writer.Pending.Upgrade = true
	}
	for _, m := range staying(d) {
		if err := s.follow(ctx, tx, d, m, r); err != nil {
			return err
		}
		if m.Status == rds.Modifying {
			begin(&c.Status, rds.Modifying)
		}
	}
	if !bytes.Equal(password, d.Password) {
		begin(&c.Status, rds.Modifying)
	}
	return nil
}

// follow brings a member into line with its cluster.
func (s *server) follow(ctx context.Context, tx store.Tx, d *rds.Database, m *rds.Member, r *request) error {
	before := *m
	share(d.Cluster, m)
	own := &request{ApplyImmediately: r.ApplyImmediately, DBParameterGroupName: r.DBInstanceParameterGroupName}
	if cmp.Or(m.Pending.Class, m.Class).Class == serverless {
		own.DBInstanceClass = new(serverless)
	} else { // the member's own change keeps waiting
		m.Pending.Class = rds.Class{}
		defer func() { m.Pending.Class = before.Pending.Class }()
	}
	if differs(&before, m) {
		begin(&m.Status, rds.Modifying)
	}
	return s.configure(ctx, tx, d, m, own)
}

func share(c *rds.Cluster, m *rds.Member) {
	m.SubnetGroup, m.Groups, m.Port, m.LogExports = c.SubnetGroup, c.Groups, c.Port, c.LogExports
}

func setScaling(c *rds.Cluster, r *request) error {
	given := r.ServerlessV2ScalingConfiguration
	if given == nil {
		return nil
	}
	update(&c.MinACU, given.MinCapacity)
	update(&c.MaxACU, given.MaxCapacity)
	record(&c.Settings, "SecondsUntilAutoPause", given.SecondsUntilAutoPause)
	if c.MaxACU < 1 || c.MinACU > c.MaxACU || math.Mod(c.MinACU, 0.5) != 0 || math.Mod(c.MaxACU, 0.5) != 0 {
		return invalid("Serverless v2 capacities must be multiples of 0.5. The maximum must be at least 1, and no less " +
			"than the minimum.")
	}
	return nil
}

func (s *server) modifyCluster(
	ctx context.Context, tx store.Tx, in *wire.ModifyDBClusterInput,
) (*wire.ModifyDBClusterOutput, error) {
	r := requestOf(in)
	d, err := s.openCluster(ctx, tx.Rx, *in.DBClusterIdentifier, r.keys())
	switch {
	case err != nil:
		return nil, err
	case d.Deleting || d.Stopped:
		return nil, clusterUnavailable(d.Cluster)
	}
	err = s.rename(ctx, tx.Rx, rds.TypeCluster, &d.Cluster.Name, &d.Cluster.Status, in.NewDBClusterIdentifier,
		r.keys(), databaseKeys(d, nil))
	if err != nil {
		return nil, err
	}
	if err := s.configureCluster(ctx, tx, d, r); err != nil {
		return nil, err
	}
	out, err := s.saveCluster(ctx, tx, d)
	return &wire.ModifyDBClusterOutput{DBCluster: out}, err
}

// saveCluster stores a change, and describes the cluster.
func (s *server) saveCluster(ctx context.Context, tx store.Tx, d *rds.Database) (*wire.DBCluster, error) {
	if err := save(ctx, tx, d); err != nil {
		return nil, err
	}
	return s.describeCluster(ctx, tx.Rx, d)
}

func (s *server) deleteCluster(
	ctx context.Context, tx store.Tx, in *wire.DeleteDBClusterInput,
) (*wire.DeleteDBClusterOutput, error) {
	d, err := s.openCluster(ctx, tx.Rx, *in.DBClusterIdentifier)
	switch {
	case err != nil:
		return nil, err
	case d.Deleting:
		return nil, clusterUnavailable(d.Cluster)
	case d.Cluster.Protected:
		return nil, conflicting("Cannot delete protected Cluster, please disable deletion protection and try again.")
	case len(staying(d)) > 0:
		return nil, clusterState("Cluster cannot be deleted, it still contains DB instances in non-deleting state.")
	}
	err = s.deleteDatabase(ctx, tx, d, in.SkipFinalSnapshot, in.FinalDBSnapshotIdentifier, in.DeleteAutomatedBackups)
	if err != nil {
		return nil, err
	}
	d.Cluster.Status = rds.Deleting
	out, err := s.saveCluster(ctx, tx, d)
	return &wire.DeleteDBClusterOutput{DBCluster: out}, err
}
