package access

func (f *fixture) addCloudWatch() {
	f.Root.Query("cloudwatch:PutMetricData", "Namespace", "target", "MetricData.member.1.MetricName", marker,
		"MetricData.member.1.Value", "1").OK()
	f.Root.Query("cloudwatch:PutDashboard", "DashboardName", "target", "DashboardBody",
		`{"widgets": [{"type": "text", "properties": {"markdown": "`+marker+`"}}]}`).OK()
	f.Root.Query("cloudwatch:PutMetricAlarm", "AlarmName", "target", "AlarmDescription", marker, "Namespace", "target",
		"MetricName", "target", "Statistic", "Sum", "Period", "60", "EvaluationPeriods", "1", "Threshold", "1",
		"ComparisonOperator", "GreaterThanThreshold", "TreatMissingData", "ignore",
		"Tags.member.1.Key", "note", "Tags.member.1.Value", marker).OK()
}

// forCloudWatch returns the fixture with values that make CloudWatch's requests valid.
func (f *fixture) forCloudWatch() *fixture {
	return &fixture{f.Site, map[string]string{"DashboardBody": `{"widgets": []}`, "AlarmRule": "TRUE",
		"Namespace": "target", "MetricName": "target", "Statistic": "Sum", "Period": "60", "EvaluationPeriods": "1",
		"Threshold": "1", "ComparisonOperator": "GreaterThanThreshold",
		"ResourceARN": "arn:aws:cloudwatch:test-1:" + f.Root.Account + ":alarm:target"}}
}
