package rds

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/rds"
)

// The classes that are listed. parseClass accepts more.
var (
	listedFamilies = []string{"t3", "t4g", "m5", "m6g", "m6i", "m7g", "r5", "r6g", "r6i", "r7g"}
	listedSizes    = []string{"micro", "small", "medium", "large", "xlarge", "2xlarge", "4xlarge", "8xlarge"}
)

// An offer is a version of an engine that can be created.
type offer struct {
	family
	version string
}

// listOffers returns one for each installed pack of an engine, or of all. A version selects the packs that report it.
func (s *server) listOffers(ctx context.Context, rx store.Rx, engine, version *string) (all []offer, _ error) {
	for _, f := range families {
		if !is(engine, f.engine) || version != nil && !f.has(*version) {
			continue
		}
		running, err := s.installed(ctx, rx, f, query.Val(version))
		if isMissingPack(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		reported := versionOf(&rds.Data{Engine: f.engine, Pack: f.pack(), Requested: query.Val(version), Running: running})
		if is(version, reported) || is(version, f.major) {
			all = append(all, offer{f, reported})
		}
	}
	return all, nil
}

func engineModes(engine string) []string {
	if isAurora(engine) {
		return []string{provisioned}
	}
	return nil
}

func (s *server) describeEngineVersions(
	ctx context.Context, rx store.Rx, in *wire.DescribeDBEngineVersionsInput,
) (*wire.DescribeDBEngineVersionsOutput, error) {
	f, filterErr := parseFilters(in.Filters, "db-parameter-group-family", "engine", "engine-mode", "engine-version",
		"status")
	offers, err := s.listOffers(ctx, rx, in.Engine, in.EngineVersion)
	if err := cmp.Or(filterErr, err); err != nil {
		return nil, err
	}
	offers = slices.DeleteFunc(offers, func(o offer) bool {
		return !is(in.DBParameterGroupFamily, o.name()) || !f.match("db-parameter-group-family", o.name()) ||
			!f.match("engine", o.engine) || !f.match("engine-mode", engineModes(o.engine)...) ||
			!f.match("engine-version", o.version) || !f.match("status", "available")
	})
	var all []wire.DBEngineVersion
	for n, o := range offers {
		if query.Val(in.DefaultOnly) && n+1 < len(offers) && offers[n+1].engine == o.engine {
			continue
		}
		title := "PostgreSQL"
		if isMySQL(o.engine) {
			title = "MySQL Community Edition"
		}
		all = append(all, wire.DBEngineVersion{Engine: &o.engine, EngineVersion: &o.version, MajorEngineVersion: &o.major,
			DBParameterGroupFamily: new(o.name()), DBEngineDescription: &title, Status: new("available"),
			DBEngineVersionDescription: new(title + " " + o.major), SupportedEngineModes: engineModes(o.engine),
			ExportableLogTypes: logTypes(o.engine), SupportsLogExportsToCloudwatchLogs: new(true),
			SupportsReadReplica: new(!isAurora(o.engine)), SupportedCACertificateIdentifiers: certificateNames,
			SupportsCertificateRotationWithoutRestart: new(true), SupportsGlobalDatabases: new(false),
			SupportsParallelQuery: new(false), ValidUpgradeTarget: []wire.UpgradeTarget{}})
	}
	page, err := service.PageOf(ctx, all, func(v *wire.DBEngineVersion) string { return *v.DBParameterGroupFamily })
	return &wire.DescribeDBEngineVersionsOutput{DBEngineVersions: page}, err
}

// listClasses returns the valid one that a request names, or else the listed ones.
func listClasses(engine string, named *string) (all []string) {
	for _, family := range listedFamilies {
		for _, size := range listedSizes {
			all = append(all, "db."+family+"."+size)
		}
	}
	all = append(all, serverless)
	if named != nil {
		all = []string{strings.ToLower(*named)}
	}
	return slices.DeleteFunc(all, func(name string) bool {
		_, err := parseClass(name, nil)
		return err != nil && (name != serverless || !isAurora(engine))
	})
}

func (s *server) describeOrderable(
	ctx context.Context, rx store.Rx, in *wire.DescribeOrderableDBInstanceOptionsInput,
) (*wire.DescribeOrderableDBInstanceOptionsOutput, error) {
	engine := strings.ToLower(*in.Engine)
	offers, err := s.listOffers(ctx, rx, &engine, in.EngineVersion)
	if err := cmp.Or(checkEngine(engine), err); err != nil {
		return nil, err
	}
	if !is(in.LicenseModel, licenseOf(engine)) || !*cmp.Or(in.Vpc, new(true)) {
		offers = nil
	}
	kinds, aurora := storageTypes, isAurora(engine)
	if aurora {
		kinds = auroraStorageTypes
	}
	var keys [][3]string
	for _, o := range offers {
		for _, class := range listClasses(engine, in.DBInstanceClass) {
			for _, kind := range kinds {
				keys = append(keys, [3]string{o.version, class, kind})
			}
		}
	}
	page, err := service.PageOf(ctx, keys, func(key *[3]string) string { return strings.Join(key[:], " ") })
	zones := service.Convert(s.Guests.Zones(), func(name *string) wire.AvailabilityZone {
		return wire.AvailabilityZone{Name: name}
	})
	all := service.Convert(page, func(key *[3]string) wire.OrderableDBInstanceOption {
		return wire.OrderableDBInstanceOption{Engine: &engine, EngineVersion: &key[0], DBInstanceClass: &key[1],
			StorageType: &key[2], LicenseModel: new(licenseOf(engine)), AvailabilityZones: zones, Vpc: new(true),
			MultiAZCapable: new(!aurora), ReadReplicaCapable: new(!aurora), SupportsClusters: &aurora,
			SupportedEngineModes: engineModes(engine), SupportedNetworkTypes: []string{"IPV4"},
			MinStorageSize: new(int64(minStorageGiB)), MaxStorageSize: new(int64(maxStorageGiB)),
			SupportsIops: new(takesIOPS(key[2])), SupportsStorageThroughput: new(key[2] == "gp3"),
			SupportsStorageAutoscaling: new(!aurora), SupportsStorageEncryption: new(true),
			SupportsEnhancedMonitoring: new(false), SupportsPerformanceInsights: new(false),
			SupportsIAMDatabaseAuthentication: new(false), SupportsGlobalDatabases: new(false)}
	})
	return &wire.DescribeOrderableDBInstanceOptionsOutput{OrderableDBInstanceOptions: all}, err
}
