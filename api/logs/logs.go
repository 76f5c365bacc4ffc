// Package logs serves Amazon CloudWatch Logs, without Insights, subscriptions, deliveries and exports.
//
// https://docs.aws.amazon.com/AmazonCloudWatchLogs/latest/APIReference/
package logs

import (
	"eucad/api/logs/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/logs"
	"eucad/store/module/series"
	"eucad/store/traffic"
)

type server struct {
	service.Deps
	telemetry *traffic.DB
	series    *series.Store
	upkeep    upkeep
}

var actions = service.Table[*server]{
	"AssociateKmsKey":               service.Write((*server).associateKMSKey),
	"CreateLogGroup":                service.Write((*server).createLogGroup),
	"CreateLogStream":               service.Handle((*server).createLogStream),
	"DeleteLogGroup":                service.Then(service.Write((*server).deleteLogGroup), (*server).sweepSoon),
	"DeleteLogStream":               service.Handle((*server).deleteLogStream),
	"DeleteMetricFilter":            service.Write((*server).deleteMetricFilter),
	"DeleteResourcePolicy":          service.Write((*server).deleteResourcePolicy),
	"DeleteRetentionPolicy":         service.Write((*server).deleteRetentionPolicy),
	"DescribeLogGroups":             service.Handle((*server).describeLogGroups),
	"DescribeLogStreams":            service.Handle((*server).describeLogStreams),
	"DescribeMetricFilters":         service.Read((*server).describeMetricFilters),
	"DescribeResourcePolicies":      service.Read((*server).describeResourcePolicies),
	"DisassociateKmsKey":            service.Write((*server).disassociateKMSKey),
	"FilterLogEvents":               service.Handle((*server).filterLogEvents),
	"GetLogEvents":                  service.Handle((*server).getLogEvents),
	"ListLogGroups":                 service.Handle((*server).listLogGroups),
	"ListTagsForResource":           service.Read((*server).listTagsForResource),
	"ListTagsLogGroup":              service.Read((*server).listTagsLogGroup),
	"PutLogEvents":                  service.Handle((*server).putLogEvents),
	"PutLogGroupDeletionProtection": service.Write((*server).putLogGroupDeletionProtection),
	"PutMetricFilter":               service.Prepare((*server).readMetricFilter, (*server).putMetricFilter),
	"PutResourcePolicy":             service.Write((*server).putResourcePolicy),
	"PutRetentionPolicy":            service.Write((*server).putRetentionPolicy),
	"TagLogGroup":                   service.Write((*server).tagLogGroup),
	"TagResource":                   service.Write((*server).tagResource),
	"TestMetricFilter":              service.Handle((*server).testMetricFilter),
	"UntagLogGroup":                 service.Write((*server).untagLogGroup),
	"UntagResource":                 service.Write((*server).untagResource),
}

// New returns CloudWatch Logs.
func New(d service.Deps, telemetry *traffic.DB, metrics *series.Store) service.Service {
	s := &server{Deps: d, telemetry: telemetry, series: metrics}
	s.upkeep.wake = make(chan struct{}, 1)
	return service.Service{Model: wire.Model, Title: "CloudWatch Logs", Actions: service.Bind(s, actions),
		Taggables: taggables(d), Parent: s.openParent,
		Permissions: permissions(),
		Codes:       service.Codes{Invalid: invalidParameter, Throttled: "ThrottlingException"},
		Options: map[string]service.Options{
			"*":               {PageSize: 50},
			"CreateLogStream": {Rate: 1000},
			"PutLogEvents":    {DataPlane: true, Rate: 5000, MaxBody: query.MaxLargeBody}, // JSON escapes a byte to six
		},
		Loops: []service.Loop{{Name: "logs", Until: s.maintain, Wake: s.upkeep.wake},
			{Name: "encryption of old log events", Until: s.encryptPlaintext, On: []store.Kind{logs.Groups.Kind}}},
	}
}

const invalidParameter = "InvalidParameterException"

func invalid(format string, args ...any) error {
	return cloud.Faultf(invalidParameter, format, args...)
}
