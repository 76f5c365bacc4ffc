package cloudwatch

import (
	"testing"

	"eucad/store/module/series"
)

func TestExistingAlarmKeepsItsAbsentMetric(t *testing.T) {
	old := &Metric{Queries: []series.Query{{Namespace: "AWS/NATGateway", Name: "PacketsDropCount"}}}
	if err := checkNewMetrics(old, &Metric{Queries: old.Queries, Threshold: 2}); err != nil {
		t.Errorf("a new threshold: %v", err)
	}
	other := &Metric{Queries: []series.Query{{Namespace: "AWS/NATGateway", Name: "IdleTimeoutCount"}}}
	if checkNewMetrics(old, other) == nil {
		t.Error("another absent metric is accepted")
	}
}
