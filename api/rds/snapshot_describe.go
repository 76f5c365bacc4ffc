package rds

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/rds"
)

func snapshotType(s *rds.Snapshot) string {
	if s.IsManual() {
		return string(rds.Manual)
	}
	return string(rds.Automated)
}

func snapshotStatus(s *rds.Snapshot) (status *string, percent *int64) {
	switch {
	case s.Failure != "":
		return new("failed"), new(int64(0))
	case s.Done:
		return new("available"), new(int64(100))
	}
	return new("creating"), new(int64(0))
}

func describeSnapshot(s *rds.Snapshot) wire.DBSnapshot {
	status, percent := snapshotStatus(s)
	out := wire.DBSnapshot{DBSnapshotIdentifier: &s.Name, DBSnapshotArn: &s.ARN, Status: status, PercentProgress: percent,
		SnapshotType: new(snapshotType(s)), SnapshotCreateTime: &s.Created, TagList: tags.To[wire.Tag](s.Tags),
		OriginalSnapshotCreateTime: service.Optional(s.Taken), SourceDBSnapshotIdentifier: service.Optional(s.CopyOf),
		DBInstanceIdentifier: &s.Source, DbiResourceId: &s.Database, InstanceCreateTime: &s.SourceCreated,
		Engine: &s.Engine, EngineVersion: new(versionOf(&s.Data)), LicenseModel: new(licenseOf(s.Engine)),
		MasterUsername: &s.MasterUser, OptionGroupName: new(familyOf(&s.Data).defaultOptionGroup()),
		Port: new(int64(s.Port)), AvailabilityZone: service.Optional(s.Zone), VpcId: service.Optional(s.VpcID),
		AllocatedStorage: &s.StorageGiB, StorageType: &s.StorageType, SnapshotTarget: new("region"),
		Encrypted: new(s.KMSKey != ""), KmsKeyId: service.Optional(s.KMSKey), IAMDatabaseAuthenticationEnabled: new(false)}
	if s.CopyOf == "" && !s.Taken.IsZero() {
		out.SnapshotCreateTime = &s.Taken
	}
	return out
}

func describeClusterSnapshot(s *rds.Snapshot) wire.DBClusterSnapshot {
	o := describeSnapshot(s)
	out := wire.DBClusterSnapshot{DBClusterSnapshotIdentifier: &s.Name, DBClusterSnapshotArn: &s.ARN, Status: o.Status,
		PercentProgress: o.PercentProgress, SnapshotType: o.SnapshotType, SnapshotCreateTime: o.SnapshotCreateTime,
		TagList: o.TagList, SourceDBClusterSnapshotArn: o.SourceDBSnapshotIdentifier, DBClusterIdentifier: &s.Source,
		DbClusterResourceId: &s.Database, ClusterCreateTime: &s.SourceCreated, Engine: &s.Engine,
		EngineVersion: o.EngineVersion, EngineMode: new(provisioned), LicenseModel: o.LicenseModel,
		MasterUsername: &s.MasterUser, Port: o.Port, VpcId: o.VpcId, AllocatedStorage: &s.SizeGiB,
		StorageEncrypted: o.Encrypted, KmsKeyId: o.KmsKeyId, IAMDatabaseAuthenticationEnabled: new(false)}
	if s.Zone != "" {
		out.AvailabilityZones = []string{s.Zone}
	}
	return out
}

// A snapshotQuery has the parameters of both listings of snapshots, and the names of their filters.
type snapshotQuery struct {
	resourceType, sourceType            string
	name, source, database, kind        *string
	filters                             []wire.Filter
	nameFilter, sourceFilter, idsFilter string
}

func (s *server) listSnapshots(ctx context.Context, rx store.Rx, q snapshotQuery) ([]rds.Snapshot, error) {
	all, err := choose(ctx, s, rx, rds.Snapshots, q.resourceType, q.name)
	f, filterErr := parseFilters(q.filters, q.nameFilter, q.sourceFilter, q.idsFilter, "engine", "snapshot-type")
	if err := cmp.Or(err, filterErr); err != nil {
		return nil, err
	}
	if !slices.Contains([]string{"", "automated", "awsbackup", "manual", "public", "shared"}, query.Val(q.kind)) {
		return nil, invalid("Invalid snapshot type. Use automated, manual, shared, public or awsbackup.")
	}
	if q.source != nil {
		q.source = new(s.refer(ctx, q.sourceType, *q.source).name)
		all.Is(store.Index{Column: "source"}, *q.source)
	}
	if q.database != nil {
		all.Is(store.Index{Column: "database_id"}, *q.database)
	}
	sourcePrefix := s.refer(ctx, q.sourceType, "").arn
	all.Keep(func(o *rds.Snapshot) bool {
		return !isHidden(o) && is(q.source, o.Source) && is(q.database, o.Database) && is(q.kind, snapshotType(o)) &&
			f.match(q.nameFilter, o.Name, o.ARN) && f.match(q.sourceFilter, o.Source, sourcePrefix+o.Source) &&
			f.match(q.idsFilter, o.Database) && f.match("engine", o.Engine) && f.match("snapshot-type", snapshotType(o))
	})
	return service.PageFrom(ctx, rx, all)
}

func (s *server) describeSnapshots(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBSnapshotsInput,
) (*wire.DescribeDBSnapshotsOutput, error) {
	page, err := s.listSnapshots(ctx, rx, snapshotQuery{rds.TypeSnapshot, rds.TypeInstance, in.DBSnapshotIdentifier,
		in.DBInstanceIdentifier, in.DbiResourceId, in.SnapshotType, in.Filters,
		"db-snapshot-id", "db-instance-id", "dbi-resource-id"})
	return &wire.DescribeDBSnapshotsOutput{DBSnapshots: service.Convert(page, describeSnapshot)}, err
}

func (s *server) describeClusterSnapshots(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBClusterSnapshotsInput,
) (*wire.DescribeDBClusterSnapshotsOutput, error) {
	page, err := s.listSnapshots(ctx, rx, snapshotQuery{rds.TypeClusterSnapshot, rds.TypeCluster,
		in.DBClusterSnapshotIdentifier, in.DBClusterIdentifier, in.DbClusterResourceId, in.SnapshotType, in.Filters,
		"db-cluster-snapshot-id", "db-cluster-id", "db-cluster-resource-id"})
	return &wire.DescribeDBClusterSnapshotsOutput{DBClusterSnapshots: service.Convert(page, describeClusterSnapshot)}, err
}

// openUnshared returns the name of a snapshot. It refuses accounts to share that with.
func (s *server) openUnshared(
	ctx context.Context, rx store.Rx, resourceType, name string, add []string,
) (*string, error) {
	snapshot, err := open[rds.Snapshot](ctx, s, rx, resourceType, name)
	switch {
	case err != nil:
		return nil, err
	case len(add) > 0:
		return nil, conflicting("This cloud does not share snapshots of databases. Give the other account a dump.")
	}
	return &snapshot.Name, nil
}

func attributes(name *string) *wire.DBSnapshotAttributesResult {
	return &wire.DBSnapshotAttributesResult{DBSnapshotIdentifier: name,
		DBSnapshotAttributes: []wire.DBSnapshotAttribute{{AttributeName: new("restore"), AttributeValues: []string{}}}}
}

func clusterAttributes(name *string) *wire.DBClusterSnapshotAttributesResult {
	restore := wire.DBClusterSnapshotAttribute{AttributeName: new("restore"), AttributeValues: []string{}}
	return &wire.DBClusterSnapshotAttributesResult{DBClusterSnapshotIdentifier: name,
		DBClusterSnapshotAttributes: []wire.DBClusterSnapshotAttribute{restore}}
}

func (s *server) describeSnapshotAttributes(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBSnapshotAttributesInput,
) (*wire.DescribeDBSnapshotAttributesOutput, error) {
	name, err := s.openUnshared(ctx, rx, rds.TypeSnapshot, *in.DBSnapshotIdentifier, nil)
	return &wire.DescribeDBSnapshotAttributesOutput{DBSnapshotAttributesResult: attributes(name)}, err
}

func (s *server) modifySnapshotAttribute(
	ctx context.Context, tx store.Tx, in *wire.ModifyDBSnapshotAttributeInput,
) (*wire.ModifyDBSnapshotAttributeOutput, error) {
	name, err := s.openUnshared(ctx, tx.Rx, rds.TypeSnapshot, *in.DBSnapshotIdentifier, in.ValuesToAdd)
	return &wire.ModifyDBSnapshotAttributeOutput{DBSnapshotAttributesResult: attributes(name)}, err
}

func (s *server) describeClusterSnapshotAttributes(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBClusterSnapshotAttributesInput,
) (*wire.DescribeDBClusterSnapshotAttributesOutput, error) {
	name, err := s.openUnshared(ctx, rx, rds.TypeClusterSnapshot, *in.DBClusterSnapshotIdentifier, nil)
	return &wire.DescribeDBClusterSnapshotAttributesOutput{
		DBClusterSnapshotAttributesResult: clusterAttributes(name)}, err
}

func (s *server) modifyClusterSnapshotAttribute(
	ctx context.Context, tx store.Tx, in *wire.ModifyDBClusterSnapshotAttributeInput,
) (*wire.ModifyDBClusterSnapshotAttributeOutput, error) {
	name, err := s.openUnshared(ctx, tx.Rx, rds.TypeClusterSnapshot, *in.DBClusterSnapshotIdentifier, in.ValuesToAdd)
	return &wire.ModifyDBClusterSnapshotAttributeOutput{DBClusterSnapshotAttributesResult: clusterAttributes(name)}, err
}
