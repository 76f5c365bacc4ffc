package rds

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/rds"
)

// hostedZone stands for the Route 53 zone of the endpoints, which Terraform's modules pass on.
const hostedZone = "Z2R2ITUGPM61AM"

func (s *server) describeInstances(
	ctx context.Context, in *wire.DescribeDBInstancesInput,
) (*wire.DescribeDBInstancesOutput, error) {
	f, err := parseFilters(in.Filters, "db-cluster-id", "db-instance-id", "dbi-resource-id", "domain", "engine")
	if err != nil {
		return nil, err
	}
	var page []rds.Name
	out := &wire.DescribeDBInstancesOutput{DBInstances: []wire.DBInstance{}}
	return out, s.readFresh(ctx, func(rx store.Rx) ([]string, error) {
		all, err := choose(ctx, s, rx, rds.Instances, rds.TypeInstance, in.DBInstanceIdentifier)
		if err != nil {
			return nil, err
		}
		all.Is(store.Index{Column: "resource_id"}, service.Convert(f["dbi-resource-id"], func(id *string) string {
			return "db-" + strings.ToUpper(strings.TrimPrefix(*id, "db-"))
		})...)
		all.Keep(func(n *rds.Name) bool {
			return f.match("db-instance-id", n.Name, n.ARN) && f.match("dbi-resource-id", n.ResourceID)
		})
		page, err = pageOfNames(ctx, rx, all, f)
		return databasesOf(page), err
	}, func(rx store.Rx) error {
		databases, err := rds.Databases.Among(ctx, rx, databasesOf(page))
		for _, n := range page {
			d := databases[n.Database]
			if err != nil || d == nil || d.Member(n.ResourceID) == nil {
				continue
			}
			var instance *wire.DBInstance
			instance, err = s.describeInstance(ctx, rx, d, d.Member(n.ResourceID))
			out.DBInstances = append(out.DBInstances, *instance)
		}
		return err
	})
}

func databasesOf(names []rds.Name) []string {
	return service.Convert(names, func(n *rds.Name) string { return n.Database })
}

// pageOfNames returns the page of instances or clusters, with the filters on their databases applied.
func pageOfNames(ctx context.Context, rx store.Rx, all *store.Selection[rds.Name], f filters) ([]rds.Name, error) {
	if f["domain"] != nil || f["clone-group-id"] != nil {
		all.Nothing()
	}
	if f["engine"] != nil || f["db-cluster-id"] != nil {
		databases, err := rds.Databases.List(ctx, rx, service.Account(ctx))
		if err != nil {
			return nil, err
		}
		matches := map[string]bool{}
		for _, d := range databases {
			matches[d.ID] = f.match("engine", d.Engine) &&
				(f["db-cluster-id"] == nil || d.Cluster != nil && f.match("db-cluster-id", d.Cluster.Name, d.ARN()))
		}
		all.Keep(func(n *rds.Name) bool { return matches[n.Database] })
	}
	return service.PageFrom(ctx, rx, all)
}

// describeInstance returns a description even with an error.
func (s *server) describeInstance(
	ctx context.Context, rx store.Rx, d *rds.Database, m *rds.Member,
) (*wire.DBInstance, error) {
	arn, f, recorded, extras := d.MemberARN(m), familyOf(&d.Data), &m.Settings, monitoringOf(&m.Settings)
	name, _, nameErr := rds.Instances.Find(ctx, rx, arn)
	out := &wire.DBInstance{DBInstanceIdentifier: &m.Name, DBInstanceArn: &arn, DbiResourceId: &m.ID,
		DBInstanceStatus: new(string(m.Status)), InstanceCreateTime: &m.Created, DBInstanceClass: &m.Class.Class,
		TagList: tags.To[wire.Tag](name.Tags), PendingModifiedValues: describePending(d, m),

		Engine: &d.Engine, EngineVersion: new(versionOf(&d.Data)), LicenseModel: new(licenseOf(d.Engine)),
		MasterUsername: &d.MasterUser, DBName: service.Optional(d.Name), AutoMinorVersionUpgrade: &m.AutoUpgrade,
		DBParameterGroups: []wire.DBParameterGroupStatus{
			{DBParameterGroupName: &m.ParameterGroup, ParameterApplyStatus: new(parameterStatus(m))}},
		OptionGroupMemberships: []wire.OptionGroupMembership{
			{OptionGroupName: recordedText(recorded, recordedOptionGroup, f.defaultOptionGroup()), Status: new("in-sync")}},

		Endpoint: &wire.Endpoint{Address: new(d.Hostname(m)), Port: new(int64(m.Port)),
			HostedZoneId: new(hostedZone)},
		DbInstancePort: new(int64(0)), NetworkType: new("IPV4"), PubliclyAccessible: &m.Public,
		AvailabilityZone: service.Optional(zoneOf(d, m)), MultiAZ: &m.MultiAZ, VpcSecurityGroups: describeGroups(m.Groups),
		CACertificateIdentifier: recordedText(recorded, recordedCA, certificateNames[0]),

		AllocatedStorage: &m.StorageGiB, MaxAllocatedStorage: service.Optional(m.MaxStorageGiB),
		StorageType: &m.StorageType, Iops: service.Optional(m.IOPS), StorageThroughput: &m.Throughput,
		StorageEncrypted: new(d.KMSKey != ""), KmsKeyId: service.Optional(d.KMSKey),

		BackupRetentionPeriod: new(int64(d.RetentionDays)), BackupTarget: new("region"), DeletionProtection: &m.Protected,
		PreferredBackupWindow:      new(formatWindow(d.BackupWindow, rds.Day)),
		PreferredMaintenanceWindow: new(formatWindow(d.Maintenance, rds.Week)), CopyTagsToSnapshot: &d.CopyTags,

		EnabledCloudwatchLogsExports: m.LogExports, MonitoringInterval: extras.interval, MonitoringRoleArn: extras.role,
		PerformanceInsightsEnabled: extras.insights, PerformanceInsightsKMSKeyId: extras.key,
		PerformanceInsightsRetentionPeriod: extras.days, DatabaseInsightsMode: extras.mode,
		EngineLifecycleSupport: extras.support,

		IAMDatabaseAuthenticationEnabled: new(false), CustomerOwnedIpEnabled: new(false), DedicatedLogVolume: new(false),
		ReadReplicaDBInstanceIdentifiers: []string{}, DBSecurityGroups: []wire.DBSecurityGroupMembership{},
		DomainMemberships: []wire.DomainMembership{}, AssociatedRoles: []wire.DBInstanceRole{},
	}
	out.CertificateDetails = &wire.CertificateDetails{CAIdentifier: out.CACertificateIdentifier}
	describeRole(out, d, m)
	var secretErr, timeErr error
	if ownsData(d, m) {
		out.MasterUserSecret, secretErr = describeSecret(ctx, rx, d)
	}
	if d.Cluster == nil && *out.BackupRetentionPeriod > 0 {
		var window *wire.RestoreWindow
		window, timeErr = s.restoreWindow(ctx, rx, d)
		out.LatestRestorableTime = window.LatestTime
	}
	group, groupErr := s.subnetGroupNamed(ctx, rx, m.SubnetGroup)
	out.DBSubnetGroup = group
	return out, cmp.Or(nameErr, secretErr, timeErr, groupErr)
}

// describeRole sets what differs between a source, a replica and a cluster's member.
func describeRole(out *wire.DBInstance, d *rds.Database, m *rds.Member) {
	if m.Problem != "" {
		out.StatusInfos = []wire.DBInstanceStatusInfo{
			{StatusType: new("instance"), Status: new("error"), Normal: new(false), Message: &m.Problem}}
	}
	if ownsData(d, m) {
		for _, replica := range d.Members[1:] {
			out.ReadReplicaDBInstanceIdentifiers = append(out.ReadReplicaDBInstanceIdentifiers, replica.Name)
		}
		if servers := d.ServersOf(m.ID); m.MultiAZ && len(servers) > 1 {
			out.SecondaryAvailabilityZone = service.Optional(servers[1].Zone)
		}
		return
	}
	out.PreferredBackupWindow = recordedText(&m.Settings, recordedBackupWindow, *out.PreferredBackupWindow)
	out.PreferredMaintenanceWindow = recordedText(&m.Settings, recordedMaintenance, *out.PreferredMaintenanceWindow)
	out.CopyTagsToSnapshot = recordedFlag(&m.Settings, recordedCopyTags)
	if c := d.Cluster; c != nil {
		out.DBClusterIdentifier, out.PromotionTier = &c.Name, new(int64(m.Tier))
		out.StorageType, out.AllocatedStorage = recordedText(&c.Settings, recordedStorageType, "aurora"), new(int64(1))
		out.Iops, out.StorageThroughput = nil, new(int64(0))
		return
	}
	out.ReadReplicaSourceDBInstanceIdentifier = new(d.Identifier())
	out.BackupRetentionPeriod = new(min(recordedNumber(&m.Settings, recordedRetention), int64(d.RetentionDays)))
	if m.Problem == "" && m.Status == rds.Available {
		out.StatusInfos = []wire.DBInstanceStatusInfo{{Status: new("replicating"), Normal: new(true)}}
	}
	if len(out.StatusInfos) > 0 {
		out.StatusInfos[0].StatusType = new("read replication")
	}
}

func describePending(d *rds.Database, m *rds.Member) *wire.PendingModifiedValues {
	p := &m.Pending
	out := &wire.PendingModifiedValues{DBInstanceClass: service.Optional(p.Class.Class),
		AllocatedStorage: service.Optional(p.StorageGiB), MultiAZ: p.MultiAZ, EngineVersion: pendingVersion(d)}
	if p.RetentionDays != nil {
		out.BackupRetentionPeriod = new(int64(*p.RetentionDays))
	}
	if d.Password != nil && ownsData(d, m) {
		out.MasterUserPassword = new("****")
	}
	return out
}

// pendingVersion returns the requested version, if that waits for the maintenance window.
func pendingVersion(d *rds.Database) *string {
	if !optedIn(d) || d.Requested == versionOf(&d.Data) || d.Requested == familyOf(&d.Data).major {
		return nil
	}
	return service.Optional(d.Requested)
}

func parameterStatus(m *rds.Member) string {
	switch {
	case m.NeedsReboot:
		return pendingReboot
	case len(m.Rejected) > 0:
		return "failed-to-apply"
	}
	return "in-sync"
}

func describeGroups(ids []string) []wire.VpcSecurityGroupMembership {
	return service.Convert(ids, func(id *string) wire.VpcSecurityGroupMembership {
		return wire.VpcSecurityGroupMembership{VpcSecurityGroupId: id, Status: new("active")}
	})
}
