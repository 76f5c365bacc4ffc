package rds

import (
	"bytes"
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/query"
	"eucad/store"
	"eucad/store/module/rds"
)

// configure applies a request to a new or an existing instance.
func (s *server) configure(ctx context.Context, tx store.Tx, d *rds.Database, m *rds.Member, r *request) error {
	before, password := *m, d.Password
	update(&m.Public, r.PubliclyAccessible)
	update(&m.AutoUpgrade, r.AutoMinorVersionUpgrade)
	if r.PromotionTier != nil {
		m.Tier = int(*r.PromotionTier)
	}
	err := setRecorded(d, &m.Settings, r)
	switch {
	case err != nil:
	case d.Cluster != nil:
		err = cmp.Or(s.checkClusterMember(ctx, d, r), setDependent(d, m, r))
	case isReplica(d, m):
		err = cmp.Or(setDependent(d, m, r), s.setStandalone(ctx, tx, d, m, r))
	default:
		err = cmp.Or(s.setStandalone(ctx, tx, d, m, r), s.setOwner(ctx, tx, d, m, r))
	}
	if err != nil {
		return err
	}
	err = cmp.Or(s.setOptionGroup(ctx, tx.Rx, d, m, r), s.setParameterGroup(ctx, tx.Rx, d, m, r),
		s.setClass(ctx, tx.Rx, d, m, r))
	if query.Val(r.ApplyImmediately) {
		d.ApplyPending(m)
	}
	if d.Upgrade {
		beginUpgrade(d)
	}
	if differs(&before, m) || !bytes.Equal(password, d.Password) {
		begin(&m.Status, rds.Modifying)
	}
	return err
}

// differs reports whether a change has work for the controller. After a failure, any change is another try.
func differs(a, b *rds.Member) bool {
	return a.Class != b.Class || a.Port != b.Port || !slices.Equal(a.Groups, b.Groups) || a.Public != b.Public ||
		a.MultiAZ != b.MultiAZ || a.StorageGiB != b.StorageGiB || a.StorageType != b.StorageType || a.IOPS != b.IOPS ||
		a.Throughput != b.Throughput || a.Status != rds.Available
}

// setStandalone applies what a cluster decides for its members.
func (s *server) setStandalone(ctx context.Context, tx store.Tx, d *rds.Database, m *rds.Member, r *request) error {
	update(&m.Protected, r.DeletionProtection)
	return cmp.Or(s.setSettings(ctx, tx, d, &m.Settings, r), setStorage(m, r))
}

// setOwner applies what an instance decides for its read replicas too.
func (s *server) setOwner(ctx context.Context, tx store.Tx, d *rds.Database, m *rds.Member, r *request) error {
	update(&d.CopyTags, r.CopyTagsToSnapshot)
	switch {
	case query.Val(r.MultiAZ) && r.AvailabilityZone != nil:
		return conflicting("Requesting a specific availability zone is not valid for Multi-AZ instances.")
	case r.MultiAZ != nil && *r.MultiAZ == m.MultiAZ:
		m.Pending.MultiAZ = nil
	case r.MultiAZ != nil:
		m.Pending.MultiAZ = r.MultiAZ
	}
	switch days := int(query.Val(r.BackupRetentionPeriod)); {
	case r.BackupRetentionPeriod == nil:
	case (days == 0) == (d.RetentionDays == 0): // as on AWS, only turning backups on or off waits
		d.RetentionDays, m.Pending.RetentionDays = days, nil
	default:
		m.Pending.RetentionDays = &days
	}
	upgrade, err := s.requestVersion(ctx, tx.Rx, &d.Data, query.Val(r.EngineVersion))
	m.Pending.Upgrade = m.Pending.Upgrade || upgrade
	return cmp.Or(err, setWindows(d, r), s.setPassword(ctx, tx, d, r))
}

// setDependent records for a replica or a cluster's member what its database decides.
func setDependent(d *rds.Database, m *rds.Member, r *request) error {
	switch {
	case r.changesPassword():
		return conflicting("%s shares the master password of %s. Change it there.", m.Name, d.Identifier())
	case query.Val(r.MultiAZ):
		return conflicting("A read replica or a cluster's instance has no standby of its own. Set MultiAZ on the " +
			"source instance, or add a reader to the cluster.")
	case query.Val(r.BackupRetentionPeriod) > int64(d.RetentionDays):
		return conflicting("A read replica shares the backups of %s, which are kept for %d days. Raise its "+
			"BackupRetentionPeriod first.", d.Identifier(), d.RetentionDays)
	case r.EngineVersion != nil && !familyOf(&d.Data).has(*r.EngineVersion):
		return conflicting("%s runs the engine version of %s, which is %s.", m.Name, d.Identifier(), versionOf(&d.Data))
	}
	var backup, maintenance rds.Window
	err := cmp.Or(parseWindow(&backup, r.PreferredBackupWindow, rds.Day),
		parseWindow(&maintenance, r.PreferredMaintenanceWindow, rds.Week))
	if backup.Length > 0 {
		record(&m.Settings, recordedBackupWindow, new(formatWindow(backup, rds.Day)))
	}
	if maintenance.Length > 0 {
		m.Maintenance = maintenance
		record(&m.Settings, recordedMaintenance, new(formatWindow(maintenance, rds.Week)))
	}
	record(&m.Settings, recordedRetention, r.BackupRetentionPeriod)
	record(&m.Settings, recordedCopyTags, r.CopyTagsToSnapshot)
	return err
}

// checkClusterMember refuses what only a cluster can have.
func (s *server) checkClusterMember(ctx context.Context, d *rds.Database, r *request) error {
	c := d.Cluster
	for _, member := range []struct {
		name  string
		given bool
	}{
		{"the master user", r.MasterUsername != nil},
		{"the database name", r.DBName != nil && *r.DBName != d.Name},
		{"storage encryption", query.Val(r.StorageEncrypted) && d.KMSKey == "" || !is(r.KmsKeyId, d.KMSKey)},
		{"storage", query.Val(r.AllocatedStorage) > 1 || query.Val(r.MaxAllocatedStorage) > 0 || r.Iops != nil ||
			r.StorageThroughput != nil || r.StorageType != nil && !isAurora(*r.StorageType)},
		{"the backup retention period", r.BackupRetentionPeriod != nil},
		{"deletion protection", query.Val(r.DeletionProtection)},
		{"the DB subnet group", r.DBSubnetGroupName != nil &&
			s.refer(ctx, rds.TypeSubnetGroup, *r.DBSubnetGroupName).name != c.SubnetGroup},
		{"the VPC security groups", len(r.VpcSecurityGroupIds) > 0},
		{"the port", r.Port != nil && int(*r.Port) != c.Port},
		{"the log exports", len(r.EnableCloudwatchLogsExports) > 0 || r.CloudwatchLogsExportConfiguration != nil},
	} {
		if member.given {
			return conflicting("The DB instance is a member of a DB cluster. Set %s for the DB cluster.", member.name)
		}
	}
	return nil
}

// setClass makes another class pending, and places a new instance in a zone.
func (s *server) setClass(ctx context.Context, rx store.Rx, d *rds.Database, m *rds.Member, r *request) error {
	if r.DBInstanceClass == nil {
		return nil
	}
	class, err := parseClass(strings.ToLower(*r.DBInstanceClass), d.Cluster)
	if err != nil {
		return err
	}
	m.Pending.Class = class
	if class == m.Class {
		m.Pending.Class = rds.Class{}
	}
	if class.CPUs <= m.CPUs && class.MemoryMiB <= m.MemoryMiB {
		return nil
	}
	if m.Zone != "" && !is(r.AvailabilityZone, m.Zone) {
		return conflicting("The cluster's volume is in %s, so its first instance must be there too.", m.Zone)
	}
	update(&m.Zone, r.AvailabilityZone)
	subnets, err := s.subnetsIn(ctx, rx, m.SubnetGroup, zoneOf(d, m))
	if err != nil {
		return err
	}
	return checkCapacity(ctx, rx, d, class, subnets)
}

// zoneOf returns where an instance runs, or is to.
func zoneOf(d *rds.Database, m *rds.Member) string {
	if all := d.ServersOf(m.ID); len(all) > 0 {
		return cmp.Or(all[0].Zone, m.Zone)
	}
	return m.Zone
}
