// Package rds serves the actions of Amazon RDS, for PostgreSQL and MySQL. They store what is wanted, and package
// control carries it out. Their tests are in api/integration/rds.
//
// https://docs.aws.amazon.com/AmazonRDS/latest/APIReference/
package rds

import (
	"eucad/api/rds/control"
	"eucad/api/rds/monitor"
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/api/serviceguest"
	"eucad/store/cloud"
)

// Options are what RDS works with.
type Options struct {
	service.Deps
	Databases *control.Manager
	Guests    *serviceguest.Keeper
	Secrets   Secrets
	Monitor   *monitor.Monitor
}

type server struct{ Options }

var actions = service.Table[*server]{
	"AddSourceIdentifierToSubscription":      service.Write((*server).addSubscriptionSource),
	"AddTagsToResource":                      service.Write((*server).addTags),
	"ApplyPendingMaintenanceAction":          service.Write((*server).applyMaintenance),
	"CopyDBClusterSnapshot":                  service.Write((*server).copyClusterSnapshot),
	"CopyDBSnapshot":                         service.Write((*server).copySnapshot),
	"CreateDBCluster":                        service.Write((*server).createCluster),
	"CreateDBClusterParameterGroup":          service.Write((*server).createClusterParameterGroup),
	"CreateDBClusterSnapshot":                service.Write((*server).createClusterSnapshot),
	"CreateDBInstance":                       service.Write((*server).createInstance),
	"CreateDBInstanceReadReplica":            service.Write((*server).createReplica),
	"CreateDBParameterGroup":                 service.Write((*server).createParameterGroup),
	"CreateDBSnapshot":                       service.Write((*server).createSnapshot),
	"CreateDBSubnetGroup":                    service.Write((*server).createSubnetGroup),
	"CreateEventSubscription":                service.Write((*server).createSubscription),
	"CreateOptionGroup":                      service.Write((*server).createOptionGroup),
	"DeleteDBCluster":                        service.Write((*server).deleteCluster),
	"DeleteDBClusterAutomatedBackup":         service.Write((*server).deleteClusterBackup),
	"DeleteDBClusterParameterGroup":          service.Write((*server).deleteClusterParameterGroup),
	"DeleteDBClusterSnapshot":                service.Write((*server).deleteClusterSnapshot),
	"DeleteDBInstance":                       service.Write((*server).deleteInstance),
	"DeleteDBInstanceAutomatedBackup":        service.Write((*server).deleteBackup),
	"DeleteDBParameterGroup":                 service.Write((*server).deleteParameterGroup),
	"DeleteDBSnapshot":                       service.Write((*server).deleteSnapshot),
	"DeleteDBSubnetGroup":                    service.Write((*server).deleteSubnetGroup),
	"DeleteEventSubscription":                service.Write((*server).deleteSubscription),
	"DeleteOptionGroup":                      service.Write((*server).deleteOptionGroup),
	"DescribeAccountAttributes":              service.Read((*server).describeAccountAttributes),
	"DescribeCertificates":                   service.Handle((*server).describeCertificates),
	"DescribeDBClusterAutomatedBackups":      service.Handle((*server).describeClusterBackups),
	"DescribeDBClusterEndpoints":             service.Read((*server).describeClusterEndpoints),
	"DescribeDBClusterParameterGroups":       service.Read((*server).describeClusterParameterGroups),
	"DescribeDBClusterParameters":            service.Read((*server).describeClusterParameters),
	"DescribeDBClusterSnapshotAttributes":    service.Read((*server).describeClusterSnapshotAttributes),
	"DescribeDBClusterSnapshots":             service.Read((*server).describeClusterSnapshots),
	"DescribeDBClusters":                     service.Handle((*server).describeClusters),
	"DescribeDBEngineVersions":               service.Read((*server).describeEngineVersions),
	"DescribeDBInstanceAutomatedBackups":     service.Handle((*server).describeBackups),
	"DescribeDBInstances":                    service.Handle((*server).describeInstances),
	"DescribeDBLogFiles":                     service.Handle((*server).describeLogFiles),
	"DescribeDBParameterGroups":              service.Read((*server).describeParameterGroups),
	"DescribeDBParameters":                   service.Read((*server).describeParameters),
	"DescribeDBSnapshotAttributes":           service.Read((*server).describeSnapshotAttributes),
	"DescribeDBSnapshots":                    service.Read((*server).describeSnapshots),
	"DescribeDBSubnetGroups":                 service.Read((*server).describeSubnetGroups),
	"DescribeEngineDefaultClusterParameters": service.Handle((*server).describeDefaultClusterParameters),
	"DescribeEngineDefaultParameters":        service.Handle((*server).describeDefaultParameters),
	"DescribeEventSubscriptions":             service.Read((*server).describeSubscriptions),
	"DescribeEvents":                         service.Read((*server).describeEvents),
	"DescribeOptionGroups":                   service.Read((*server).describeOptionGroups),
	"DescribeOrderableDBInstanceOptions":     service.Read((*server).describeOrderable),
	"DescribePendingMaintenanceActions":      service.Read((*server).describeMaintenance),
	"DescribeValidDBInstanceModifications":   service.Read((*server).describeValidModifications),
	"DownloadDBLogFilePortion":               service.Handle((*server).downloadLogFile),
	"FailoverDBCluster":                      service.Write((*server).failOverCluster),
	"ListTagsForResource":                    service.Read((*server).listTags),
	"ModifyDBCluster":                        service.Write((*server).modifyCluster),
	"ModifyDBClusterParameterGroup":          service.Write((*server).modifyClusterParameterGroup),
	"ModifyDBClusterSnapshotAttribute":       service.Write((*server).modifyClusterSnapshotAttribute),
	"ModifyDBInstance":                       service.Write((*server).modifyInstance),
	"ModifyDBParameterGroup":                 service.Write((*server).modifyParameterGroup),
	"ModifyDBSnapshotAttribute":              service.Write((*server).modifySnapshotAttribute),
	"ModifyDBSubnetGroup":                    service.Write((*server).modifySubnetGroup),
	"ModifyEventSubscription":                service.Write((*server).modifySubscription),
	"PromoteReadReplica":                     service.Write((*server).promoteReplica),
	"RebootDBInstance":                       service.Write((*server).rebootInstance),
	"RemoveSourceIdentifierFromSubscription": service.Write((*server).removeSubscriptionSource),
	"RemoveTagsFromResource":                 service.Write((*server).removeTags),
	"ResetDBClusterParameterGroup":           service.Write((*server).resetClusterParameterGroup),
	"ResetDBParameterGroup":                  service.Write((*server).resetParameterGroup),
	"RestoreDBClusterFromSnapshot":           service.Write((*server).restoreCluster),
	"RestoreDBClusterToPointInTime": service.Prepare((*server).prepareClusterToTime,
		(*server).restoreClusterToTime),
	"RestoreDBInstanceFromDBSnapshot": service.Write((*server).restoreInstance),
	"RestoreDBInstanceToPointInTime": service.Prepare((*server).prepareInstanceToTime,
		(*server).restoreInstanceToTime),
	"StartDBCluster":  service.Write((*server).startCluster),
	"StartDBInstance": service.Write((*server).startInstance),
	"StopDBCluster":   service.Write((*server).stopCluster),
	"StopDBInstance":  service.Write((*server).stopInstance),
}

// New returns RDS.
func New(o Options) service.Service {
	return service.Service{Model: wire.Model, Title: "RDS", Actions: service.Bind(&server{o}, actions),
		Taggables: taggables(o.Deps), Work: listWork, Permissions: permissions(), Loops: []service.Loop{o.Monitor.Loop()},
		Options: map[string]service.Options{"ModifyEventSubscription": {KeepEmpty: []string{"EventCategories"}}},
		Codes:   service.Codes{Invalid: invalidValue, Unsupported: invalidCombination, Throttled: "Throttling"}}
}

const (
	invalidValue       = "InvalidParameterValue"
	invalidCombination = "InvalidParameterCombination"
)

func invalid(format string, args ...any) error { return cloud.Faultf(invalidValue, format, args...) }

func conflicting(format string, args ...any) error {
	return cloud.Faultf(invalidCombination, format, args...)
}

// update sets *to to a member of a request, unless that is absent.
func update[T any](to, member *T) {
	if member != nil {
		*to = *member
	}
}
