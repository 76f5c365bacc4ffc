package rds

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/rds"
)

const minPort, maxPort = 1150, 65535

// The names in rds.Settings.Recorded that several files use.
const (
	recordedCA          = "CACertificateIdentifier"
	recordedOptionGroup = "OptionGroupName"
	recordedStorageType = "StorageType" // Aurora's own

	// A replica or a cluster's member shares these with its database.
	recordedRetention    = "BackupRetentionPeriod"
	recordedBackupWindow = "PreferredBackupWindow"
	recordedMaintenance  = "PreferredMaintenanceWindow"
	recordedCopyTags     = "CopyTagsToSnapshot"
)

func defaultPort(engine string) int {
	if isMySQL(engine) {
		return 3306
	}
	return 5432
}

func licenseOf(engine string) string {
	if isMySQL(engine) {
		return "general-public-license"
	}
	return "postgresql-license"
}

// logTypes returns the names by which an engine's logs are exported.
func logTypes(engine string) []string {
	if isMySQL(engine) {
		return []string{"audit", "error", "general", "iam-db-auth-error", "instance", "slowquery"}
	}
	return []string{"iam-db-auth-error", "instance", "postgresql", "upgrade"}
}

// setSettings applies a request to what a cluster shares with its members, and another instance has for itself.
func (s *server) setSettings(ctx context.Context, tx store.Tx, d *rds.Database, to *rds.Settings, r *request) error {
	if r.Port != nil && (*r.Port < minPort || *r.Port > maxPort) {
		return invalid("Invalid endpoint port %d. Valid range is %d-%d.", *r.Port, minPort, maxPort)
	}
	to.Port = cmp.Or(int(query.Val(r.Port)), to.Port, defaultPort(d.Engine))
	return cmp.Or(s.setNetwork(ctx, tx, to, r), setLogExports(d, to, r))
}

func setLogExports(d *rds.Database, to *rds.Settings, r *request) error {
	change := query.Val(r.CloudwatchLogsExportConfiguration)
	all := slices.Concat(to.LogExports, r.EnableCloudwatchLogsExports, change.EnableLogTypes)
	for _, name := range slices.Concat(all, change.DisableLogTypes) {
		if !slices.Contains(logTypes(d.Engine), name) {
			return conflicting("You cannot use the log type '%s' with the engine %s. It has %s.", cloud.Clip(name),
				d.Engine, strings.Join(logTypes(d.Engine), ", "))
		}
	}
	slices.Sort(all)
	to.LogExports = slices.DeleteFunc(slices.Compact(all), func(name string) bool {
		return slices.Contains(change.DisableLogTypes, name)
	})
	return nil
}

// setRecorded checks and keeps the options of an instance or a cluster that have no effect.
func setRecorded(d *rds.Database, to *rds.Settings, r *request) error {
	switch ca := r.CACertificateIdentifier; {
	case !is(r.Engine, d.Engine):
		return conflicting("The engine name requested (%s) doesn't match the engine name of the data (%s).",
			cloud.Clip(*r.Engine), d.Engine)
	case !is(r.LicenseModel, licenseOf(d.Engine)):
		return conflicting("Invalid license model '%s' for engine '%s'. Valid license models are: %s",
			cloud.Clip(*r.LicenseModel), d.Engine, licenseOf(d.Engine))
	case ca != nil && !slices.Contains(certificateNames, *ca):
		return certificateNotFound(*ca)
	}
	for name, member := range map[string]any{recordedCA: r.CACertificateIdentifier,
		"DatabaseInsightsMode": r.DatabaseInsightsMode, "EngineLifecycleSupport": r.EngineLifecycleSupport,
		"MonitoringInterval": r.MonitoringInterval, "MonitoringRoleArn": r.MonitoringRoleArn,
		"Insights": r.EnablePerformanceInsights, "InsightsKey": r.PerformanceInsightsKMSKeyId,
		"InsightsDays": r.PerformanceInsightsRetentionPeriod} {
		record(to, name, member)
	}
	if recordedNumber(to, "MonitoringInterval") == 0 {
		delete(to.Recorded, "MonitoringRoleArn")
	}
	return r.refuseUnserved()
}

// monitoring is what setRecorded has kept, as responses have it.
type monitoring struct {
	mode, support, role, key *string
	interval, days           *int64
	insights                 *bool
}

func monitoringOf(s *rds.Settings) monitoring {
	m := monitoring{mode: recordedText(s, "DatabaseInsightsMode", "standard"),
		support: recordedText(s, "EngineLifecycleSupport", "open-source-rds-extended-support"),
		role:    recordedText(s, "MonitoringRoleArn", ""), interval: new(recordedNumber(s, "MonitoringInterval")),
		insights: recordedFlag(s, "Insights")}
	if *m.insights {
		m.key, m.days = recordedText(s, "InsightsKey", ""), new(cmp.Or(recordedNumber(s, "InsightsDays"), 7))
	}
	return m
}
