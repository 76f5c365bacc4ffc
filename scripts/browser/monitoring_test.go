package browser

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/console/consoletest"
)

// fillMonitoring adds a metric with a gap, its alarm, a dashboard and an Auto Scaling group.
func (s *site) fillMonitoring() {
	const hostile = consoletest.Hostile
	c := s.Root
	var data []string
	for minute := range int64(50) {
		if minute < 20 || minute == 25 || minute > 30 {
			data = append(data, fmt.Sprintf(`{"MetricName": %q, "Timestamp": %d, "Value": %d}`, hostile,
				s.FrontEnd().DB().Now().Unix()-60*minute, minute%13-2))
		}
	}
	c.JSON("cloudwatch:PutMetricData", `{"Namespace": "App", "MetricData": [`+strings.Join(data, ",")+`]}`).OK()
	c.Query("cloudwatch:PutMetricAlarm", "AlarmName", hostile, "AlarmDescription", hostile, "Namespace", "App",
		"MetricName", hostile, "Statistic", "Sum", "Period", "60", "EvaluationPeriods", "3", "Threshold", "8",
		"ComparisonOperator", "GreaterThanThreshold").OK()
	c.Query("cloudwatch:PutDashboard", "DashboardName", "main", "DashboardBody", fmt.Sprintf(`{"widgets": [
		{"type": "text", "width": 12, "properties": {"markdown": %[3]q}},
		{"type": "alarm", "properties": {"title": %[1]q, "alarms": [%[2]q]}},
		{"type": "metric", "properties": {"region": "r", "view": "singleValue", "metrics": [["App", %[1]q]]}},
		{"type": "metric", "width": 12, "properties": {"region": "r", "title": %[1]q, "stacked": true,
			"metrics": [["App", %[1]q], ["...", {"stat": "Maximum"}]]}},
		{"type": "metric", "width": 12, "properties": {"region": "r", "annotations": {"alarms": [%[2]q]}}}]}`,
		hostile, "arn:aws:cloudwatch:test-1:"+c.Account+":alarm:"+hostile,
		"# Notes\n- **Read** the [runbook](https://example.com/)\n- "+hostile)).OK()
	c.Query("ec2:CreateLaunchTemplate", "LaunchTemplateName", "web", "LaunchTemplateData.ImageId", s.image,
		"LaunchTemplateData.InstanceType", "t3.nano").OK()
	c.Query("autoscaling:CreateAutoScalingGroup", "AutoScalingGroupName", hostile, "MinSize", "1", "MaxSize", "4",
		"LaunchTemplate.LaunchTemplateName", "web", "AvailabilityZones.member.1", "test-1a").OK()
}

func TestLegendShowsOneTime(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	now := s.FrontEnd().DB().Now()
	s.Root.JSON("cloudwatch:PutMetricData", fmt.Sprintf(`{"Namespace": "App", "MetricData": [
		{"MetricName": "Errors", "Timestamp": %d, "Value": 777}, {"MetricName": "Requests", "Timestamp": %d, "Value": 555}]}`,
		now.Unix()-900, now.Unix()-120)).OK()
	s.Root.Query("cloudwatch:PutDashboard", "DashboardName", "main", "DashboardBody", `{"widgets": [{"type": "metric",
		"properties": {"region": "r", "period": 60, "metrics": [["App", "Errors"], ["App", "Requests"]]}}]}`).OK()
	s.login(s.Root.Account)
	s.Open("/dashboards/detail?name=main")
	s.Await(".u-legend", "555")
	legend := Eval[string](s.Browser, `document.querySelector(".u-legend").textContent`)
	if when := now.Add(-2 * time.Minute).UTC().Format("15:04"); strings.Contains(legend, "777") ||
		!strings.Contains(legend, when) {
		t.Errorf("the legend is %q, want only the values of %s", legend, when)
	}
}
