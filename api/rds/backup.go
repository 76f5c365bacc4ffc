package rds

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

// restoreWindow returns one without times if there is no backup yet.
func (s *server) restoreWindow(ctx context.Context, rx store.Rx, d *rds.Database) (*wire.RestoreWindow, error) {
	earliest, latest, err := s.Databases.Restorable(ctx, rx, d)
	return &wire.RestoreWindow{EarliestTime: service.Optional(earliest), LatestTime: service.Optional(latest)}, err
}

// backupType returns the resource type of a database's automated backups, or "" if it has none.
func backupType(d *rds.Database) string {
	switch {
	case d.RetentionDays == 0 || !d.Deleted.IsZero() && !d.KeepBackups:
		return ""
	case d.Cluster != nil:
		return typeClusterBackup
	}
	return typeBackup
}

// referToBackup returns the ref of automated backups, for their ARN or their database's resource ID, and that ID.
func (s *server) referToBackup(ctx context.Context, resourceType, text string) (_ ref, database string) {
	own, theirs := "ab-", "db-"
	if resourceType == typeClusterBackup {
		own, theirs = "cab-", "cluster-"
	}
	unique := strings.TrimPrefix(strings.TrimPrefix(s.refer(ctx, resourceType, text).name, own), theirs)
	return s.refer(ctx, resourceType, own+unique), theirs + strings.ToUpper(unique)
}

// openBackup returns the database of automated backups, if the caller may perform the current action on those.
func (s *server) openBackup(
	ctx context.Context, rx store.Rx, resourceType string, id *string, keys authz.Keys,
) (*rds.Database, error) {
	r, database := s.referToBackup(ctx, resourceType, query.Val(id))
	d, _, err := rds.Databases.Find(ctx, rx, database)
	switch err := cmp.Or(err, authorize(ctx, r.arn, keys)); {
	case err != nil:
		return nil, err
	case id == nil:
		return nil, conflicting("Specify the database by its identifier, by its resource ID, or by the ARN of its backups.")
	case d.AccountID != service.Account(ctx) || backupType(&d) != resourceType:
		return nil, r.notFound()
	case !d.Deleted.IsZero():
		return &d, nil
	}
	// Otherwise the resource ID would be a way around the policies on the database.
	if r, err = s.referToARN(ctx, d.ARN()); err == nil {
		_, _, err = s.openRow(ctx, rx, r, keys)
	}
	return &d, err
}

func backupStatus(d *rds.Database) string {
	switch {
	case !d.Deleted.IsZero():
		return "retained"
	case !d.Initialized:
		return "creating"
	}
	return "active"
}

// listBackups describes a page of automated backups, which id, name and the filters select.
func (s *server) listBackups(
	ctx context.Context, resourceType string, id, name *string, list []wire.Filter, nameFilter, idFilter string,
) (all []wire.DBInstanceAutomatedBackup, _ error) {
	f, err := parseFilters(list, nameFilter, idFilter, "status")
	if err != nil {
		return nil, err
	}
	r, database := s.referToBackup(ctx, resourceType, query.Val(id))
	if id == nil {
		r = s.refer(ctx, resourceType, "*")
	}
	var ids []string
	err = s.readFresh(ctx, func(rx store.Rx) ([]string, error) {
		if err := authorize(ctx, r.arn); err != nil {
			return nil, err
		}
		databases := store.Select(rds.Databases, service.Account(ctx), "id")
		databases.Keep(func(d *rds.Database) bool {
			return backupType(d) == resourceType && (id == nil || d.ID == database) && is(name, d.Identifier()) &&
				f.match(nameFilter, d.Identifier(), d.ARN()) && f.match(idFilter, d.ID) && f.match("status", backupStatus(d))
		})
		page, err := service.PageFrom(ctx, rx, databases)
		ids = service.Convert(page, func(d *rds.Database) string { return d.ID })
		if named := cmp.Or(id, name); err == nil && len(page) == 0 && named != nil {
			err = s.refer(ctx, resourceType, *named).notFound()
		}
		return ids, err
	}, func(rx store.Rx) error {
		databases, err := rds.Databases.Among(ctx, rx, ids)
		for _, id := range ids {
			if d := databases[id]; err == nil && d != nil {
				var backup wire.DBInstanceAutomatedBackup
				backup, err = s.describeBackup(ctx, rx, resourceType, d)
				all = append(all, backup)
			}
		}
		return err
	})
	return all, err
}

func (s *server) describeBackup(
	ctx context.Context, rx store.Rx, resourceType string, d *rds.Database,
) (wire.DBInstanceAutomatedBackup, error) {
	r, _ := s.referToBackup(ctx, resourceType, d.ID)
	window, err := s.restoreWindow(ctx, rx, d)
	out := wire.DBInstanceAutomatedBackup{DBInstanceAutomatedBackupsArn: &r.arn, Status: new(backupStatus(d)),
		DBInstanceIdentifier: new(d.Identifier()), DBInstanceArn: new(d.ARN()), DbiResourceId: &d.ID, Region: &d.Region,
		InstanceCreateTime: &d.Created, RestoreWindow: window, BackupRetentionPeriod: new(int64(d.RetentionDays)),
		Engine: &d.Engine, EngineVersion: new(versionOf(&d.Data)), LicenseModel: new(licenseOf(d.Engine)),
		MasterUsername: &d.MasterUser, Encrypted: new(d.KMSKey != ""), KmsKeyId: service.Optional(d.KMSKey)}
	snapshots := rds.SnapshotsOf(d.AccountID, d.ID)
	snapshots.Descending() // the names of automated ones end in their time
	snapshots.Keep(func(o *rds.Snapshot) bool { return o.Purpose == rds.Automated && o.Usable() })
	last, lastErr := snapshots.First(ctx, rx)
	if last != nil {
		o := describeSnapshot(last)
		out.AllocatedStorage, out.StorageType, out.Port = o.AllocatedStorage, o.StorageType, o.Port
		out.AvailabilityZone, out.VpcId = o.AvailabilityZone, o.VpcId
	}
	return out, cmp.Or(err, lastErr)
}

func asClusterBackup(b *wire.DBInstanceAutomatedBackup) wire.DBClusterAutomatedBackup {
	return wire.DBClusterAutomatedBackup{DBClusterAutomatedBackupsArn: b.DBInstanceAutomatedBackupsArn, Status: b.Status,
		DBClusterIdentifier: b.DBInstanceIdentifier, DBClusterArn: b.DBInstanceArn, DbClusterResourceId: b.DbiResourceId,
		Region: b.Region, ClusterCreateTime: b.InstanceCreateTime, RestoreWindow: b.RestoreWindow,
		BackupRetentionPeriod: b.BackupRetentionPeriod, Engine: b.Engine, EngineVersion: b.EngineVersion,
		EngineMode: new(provisioned), LicenseModel: b.LicenseModel, MasterUsername: b.MasterUsername,
		StorageEncrypted: b.Encrypted, KmsKeyId: b.KmsKeyId, Port: b.Port, VpcId: b.VpcId}
}

func (s *server) describeBackups(
	ctx context.Context, in *wire.DescribeDBInstanceAutomatedBackupsInput,
) (*wire.DescribeDBInstanceAutomatedBackupsOutput, error) {
	all, err := s.listBackups(ctx, typeBackup, cmp.Or(in.DbiResourceId, in.DBInstanceAutomatedBackupsArn),
		in.DBInstanceIdentifier, in.Filters, "db-instance-id", "dbi-resource-id")
	return &wire.DescribeDBInstanceAutomatedBackupsOutput{
		DBInstanceAutomatedBackups: append([]wire.DBInstanceAutomatedBackup{}, all...)}, err
}

func (s *server) describeClusterBackups(
	ctx context.Context, in *wire.DescribeDBClusterAutomatedBackupsInput,
) (*wire.DescribeDBClusterAutomatedBackupsOutput, error) {
	all, err := s.listBackups(ctx, typeClusterBackup, in.DbClusterResourceId, in.DBClusterIdentifier, in.Filters,
		"db-cluster-id", "db-cluster-resource-id")
	return &wire.DescribeDBClusterAutomatedBackupsOutput{
		DBClusterAutomatedBackups: service.Convert(all, asClusterBackup)}, err
}

func (s *server) removeBackup(
	ctx context.Context, tx store.Tx, resourceType string, id *string,
) (out wire.DBInstanceAutomatedBackup, _ error) {
	d, err := s.openBackup(ctx, tx.Rx, resourceType, id, nil)
	if err != nil {
		return out, err
	}
	const active = "The automated backups of %s are not retained ones. Delete the database, or turn its backups off."
	switch {
	case d.Deleted.IsZero() && d.Cluster != nil:
		return out, cloud.Faultf("InvalidDBClusterAutomatedBackupStateFault", active, d.Identifier())
	case d.Deleted.IsZero():
		return out, cloud.Faultf("InvalidDBInstanceAutomatedBackupState", active, d.Identifier())
	}
	out, err = s.describeBackup(ctx, tx.Rx, resourceType, d)
	out.Status, d.KeepBackups = new("deleting"), false
	return out, cmp.Or(err, d.Save(ctx, tx))
}

func (s *server) deleteBackup(
	ctx context.Context, tx store.Tx, in *wire.DeleteDBInstanceAutomatedBackupInput,
) (*wire.DeleteDBInstanceAutomatedBackupOutput, error) {
	out, err := s.removeBackup(ctx, tx, typeBackup, cmp.Or(in.DbiResourceId, in.DBInstanceAutomatedBackupsArn))
	return &wire.DeleteDBInstanceAutomatedBackupOutput{DBInstanceAutomatedBackup: &out}, err
}

func (s *server) deleteClusterBackup(
	ctx context.Context, tx store.Tx, in *wire.DeleteDBClusterAutomatedBackupInput,
) (*wire.DeleteDBClusterAutomatedBackupOutput, error) {
	out, err := s.removeBackup(ctx, tx, typeClusterBackup, in.DbClusterResourceId)
	return &wire.DeleteDBClusterAutomatedBackupOutput{DBClusterAutomatedBackup: new(asClusterBackup(&out))}, err
}
