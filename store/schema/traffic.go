package schema

import (
	"eucad/store/module/dedup"
	"eucad/store/module/delivery"
	"eucad/store/module/logs"
	"eucad/store/module/series"
	"eucad/store/module/series/gaplog"
	"eucad/store/module/sqs"
	"eucad/store/traffic"
)

// Messages returns the layout of the messages database.
func Messages() traffic.Layout {
	return traffic.Layout{Name: traffic.Messages, Modules: []traffic.Module{delivery.Module, sqs.Traffic, dedup.Traffic}}
}

// Telemetry returns the layout of the telemetry database.
func Telemetry() traffic.Layout {
	return traffic.Layout{Name: traffic.Telemetry, Modules: []traffic.Module{series.Traffic, gaplog.Module, logs.Traffic}}
}

// Traffic returns the layouts of all traffic databases.
func Traffic() []traffic.Layout { return []traffic.Layout{Messages(), Telemetry()} }

// A MessageKey is a data key in the messages database, wrapped by a KMS key.
type MessageKey = sqs.DataKey

// MessageKeys returns those that stored messages need.
func MessageKeys(rx traffic.Rx) ([]MessageKey, error) { return sqs.DataKeys(rx) }
