package rds

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/rds"
)

func (s *server) describeClusters(
	ctx context.Context, in *wire.DescribeDBClustersInput,
) (*wire.DescribeDBClustersOutput, error) {
	f, err := parseFilters(in.Filters, "clone-group-id", "db-cluster-id", "db-cluster-resource-id", "domain", "engine")
	if err != nil {
		return nil, err
	}
	var ids []string
	out := &wire.DescribeDBClustersOutput{DBClusters: []wire.DBCluster{}}
	return out, s.readFresh(ctx, func(rx store.Rx) ([]string, error) {
		all, err := choose(ctx, s, rx, rds.Clusters, rds.TypeCluster, in.DBClusterIdentifier)
		if err != nil {
			return nil, err
		}
		all.Keep(func(n *rds.Name) bool { return f.match("db-cluster-resource-id", n.ResourceID) })
		page, err := pageOfNames(ctx, rx, all, f)
		ids = databasesOf(page)
		return ids, err
	}, func(rx store.Rx) error {
		databases, err := rds.Databases.Among(ctx, rx, ids)
		for _, id := range ids {
			if d := databases[id]; err == nil && d != nil && d.Deleted.IsZero() {
				var cluster *wire.DBCluster
				cluster, err = s.describeCluster(ctx, rx, d)
				out.DBClusters = append(out.DBClusters, *cluster)
			}
		}
		return err
	})
}

// describeCluster returns a description even with an error.
func (s *server) describeCluster(ctx context.Context, rx store.Rx, d *rds.Database) (*wire.DBCluster, error) {
	c, extras := d.Cluster, monitoringOf(&d.Cluster.Settings)
	name, _, nameErr := rds.Clusters.Find(ctx, rx, d.ARN())
	secret, secretErr := describeSecret(ctx, rx, d)
	window, timeErr := s.restoreWindow(ctx, rx, d)
	zones, zoneErr := s.zonesOf(ctx, rx, c)
	out := &wire.DBCluster{DBClusterIdentifier: &c.Name, DBClusterArn: new(d.ARN()), DbClusterResourceId: &d.ID,
		Status: new(string(c.Status)), ClusterCreateTime: &d.Created, TagList: tags.To[wire.Tag](name.Tags),

		Engine: &d.Engine, EngineVersion: new(versionOf(&d.Data)), EngineMode: new(provisioned),
		MasterUsername: &d.MasterUser, MasterUserSecret: secret, DatabaseName: service.Optional(d.Name),
		DBClusterParameterGroup: &c.ParameterGroup,
		AutoMinorVersionUpgrade: new(c.Recorded["AutoMinorVersionUpgrade"] != "false"),

		Endpoint: new(d.WriterHostname()), ReaderEndpoint: new(d.ReaderHostname()), Port: new(int64(c.Port)),
		HostedZoneId: new(hostedZone), NetworkType: new("IPV4"), DBSubnetGroup: &c.SubnetGroup, AvailabilityZones: zones,
		VpcSecurityGroups: describeGroups(c.Groups), MultiAZ: new(false),

		AllocatedStorage: new(int64(1)), StorageType: recordedText(&c.Settings, recordedStorageType, ""),
		StorageEncrypted: new(d.KMSKey != ""), KmsKeyId: service.Optional(d.KMSKey),

		BackupRetentionPeriod: new(int64(d.RetentionDays)), DeletionProtection: &c.Protected,
		EarliestRestorableTime: window.EarliestTime, LatestRestorableTime: window.LatestTime,
		PreferredBackupWindow:      new(formatWindow(d.BackupWindow, rds.Day)),
		PreferredMaintenanceWindow: new(formatWindow(d.Maintenance, rds.Week)), CopyTagsToSnapshot: &d.CopyTags,

		EnabledCloudwatchLogsExports: c.LogExports, MonitoringInterval: extras.interval, MonitoringRoleArn: extras.role,
		PerformanceInsightsEnabled: extras.insights, PerformanceInsightsKMSKeyId: extras.key,
		PerformanceInsightsRetentionPeriod: extras.days, DatabaseInsightsMode: extras.mode,
		EngineLifecycleSupport: extras.support,

		IAMDatabaseAuthenticationEnabled: new(false), HttpEndpointEnabled: new(false), CrossAccountClone: new(false),
		ClusterScalabilityType: new("standard"), ReadReplicaIdentifiers: []string{},
		AssociatedRoles: []wire.DBClusterRole{}, DomainMemberships: []wire.DomainMembership{},
	}
	out.DBClusterMembers = service.Convert(d.Members, func(m *rds.Member) wire.DBClusterMember {
		*out.MultiAZ = *out.MultiAZ || zoneOf(d, m) != "" && zoneOf(d, m) != zoneOf(d, d.Writer())
		return wire.DBClusterMember{DBInstanceIdentifier: &m.Name, IsClusterWriter: new(m == d.Writer()),
			PromotionTier: new(int64(m.Tier)), DBClusterParameterGroupStatus: new(parameterStatus(m))}
	})
	if writer := d.Writer(); writer != nil && writer.Problem != "" {
		out.StatusInfos = []wire.DBClusterStatusInfo{
			{StatusType: new("instance"), Status: new("error"), Normal: new(false), Message: &writer.Problem}}
	}
	if version := pendingVersion(d); version != nil {
		out.PendingModifiedValues = &wire.ClusterPendingModifiedValues{EngineVersion: version}
	}
	if c.MaxACU > 0 {
		pause := recordedNumber(&c.Settings, "SecondsUntilAutoPause")
		out.ServerlessV2ScalingConfiguration = &wire.ServerlessV2ScalingConfigurationInfo{MinCapacity: &c.MinACU,
			MaxCapacity: &c.MaxACU, SecondsUntilAutoPause: service.Optional(pause)}
	}
	return out, cmp.Or(nameErr, secretErr, timeErr, zoneErr)
}

// zonesOf returns the zones that a cluster's owner has listed, or else up to three of its subnet group's.
func (s *server) zonesOf(ctx context.Context, rx store.Rx, c *rds.Cluster) (zones []string, _ error) {
	if len(c.Zones) > 0 {
		return c.Zones, nil
	}
	group, err := s.subnetGroupNamed(ctx, rx, c.SubnetGroup)
	for _, subnet := range group.Subnets {
		zones = append(zones, *subnet.SubnetAvailabilityZone.Name)
	}
	slices.Sort(zones)
	zones = slices.Compact(zones)
	return zones[:min(len(zones), 3)], err
}

func (s *server) describeClusterEndpoints(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBClusterEndpointsInput,
) (*wire.DescribeDBClusterEndpointsOutput, error) {
	f, filterErr := parseFilters(in.Filters, "db-cluster-endpoint-custom-type", "db-cluster-endpoint-id",
		"db-cluster-endpoint-status", "db-cluster-endpoint-type")
	clusters, err := choose(ctx, s, rx, rds.Clusters, rds.TypeCluster, in.DBClusterIdentifier)
	if err := cmp.Or(err, filterErr); err != nil {
		return nil, err
	}
	if in.DBClusterEndpointIdentifier != nil || !f.match("db-cluster-endpoint-id") ||
		!f.match("db-cluster-endpoint-custom-type") { // only custom endpoints have these
		clusters.Nothing()
	}
	names, err := clusters.All(ctx, rx)
	databases, databaseErr := rds.Databases.Among(ctx, rx, databasesOf(names))
	var all []wire.DBClusterEndpoint
	for _, d := range databases {
		status := "available"
		if len(d.Members) == 0 || d.Stopped {
			status = "inactive"
		}
		for kind, host := range map[string]string{"WRITER": d.WriterHostname(), "READER": d.ReaderHostname()} {
			if f.match("db-cluster-endpoint-type", kind) && f.match("db-cluster-endpoint-status", status) {
				all = append(all, wire.DBClusterEndpoint{DBClusterIdentifier: &d.Cluster.Name, Endpoint: &host,
					EndpointType: &kind, Status: &status})
			}
		}
	}
	page, pageErr := service.PageOf(ctx, all, func(e *wire.DBClusterEndpoint) string {
		if *e.EndpointType == "READER" {
			return *e.DBClusterIdentifier + " reader" // after its writer
		}
		return *e.DBClusterIdentifier
	})
	return &wire.DescribeDBClusterEndpointsOutput{DBClusterEndpoints: page}, cmp.Or(err, databaseErr, pageErr)
}
