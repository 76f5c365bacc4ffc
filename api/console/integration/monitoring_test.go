package integration

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

// hasCharts checks the summaries that screen readers get of a page's charts.
func hasCharts(t *testing.T, b *consoletest.Browser, path string, summaries ...string) {
	t.Helper()
	body := b.Send(http.MethodGet, path, nil).Body.String()
	for _, want := range summaries {
		if !strings.Contains(body, want) {
			t.Fatalf("%s lacks %q:\n%s", path, want, body)
		}
	}
}

func TestChartsSurviveRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := consoletest.New(t)
		id := s.RunningInstance(s.Equip())
		for _, load := range []float64{80, 30} {
			s.SetLoad(id, load)
			time.Sleep(65 * time.Second)
		}
		s.Must(s.Hosts()[0].Kill())
		s.Must(s.Stop())
		s.Must(s.Start(t.Context()))
		const cpu = "Used: latest 30.00 %, highest 80.00 %, last measured 2000-01-01 00:0"
		user := s.Root.AddUser("ann", servicetest.Policy(`"Effect": "Allow", "Action": "ec2:Describe*", "Resource": "*"`))
		hasCharts(t, s.Login(user), "/instances/"+id, cpu, "Written: latest", "Out: latest")
		hasCharts(t, s.Operator(), "/operator/instances/"+id, cpu)
		s.Login(s.Other).Get("/instances/" + id).Lacks("Last hour")
		volume := "/volumes/" + s.Root.Query("ec2:DescribeVolumes").Field("volumeId")
		hasCharts(t, s.Login(s.Root), volume, "Throughput. Read: latest")
		s.Login(user).Get(volume).Is(http.StatusOK).Lacks("Last hour")
	})
}

func TestMetricsAlarmsAndDashboards(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const hostile = consoletest.Hostile
		s := consoletest.New(t)
		s.Root.JSON("cloudwatch:PutMetricData", fmt.Sprintf(`{"Namespace": "App", "MetricData":
			[{"MetricName": "Jobs", "Values": [3, 5], "Dimensions": [{"Name": %q, "Value": %[1]q}]}]}`, hostile)).OK()
		topic := s.Root.Query("sns:CreateTopic", "Name", "ops").OK().Field("TopicArn")
		b := s.Login(s.Root)
		b.Get("/metrics?with=a=b").Has("No metrics found")
		metric := b.Get("/alarms").Has("No alarms yet").Click("Create alarm").Click("Choose a metric").Click("Jobs").
			Click("Sum").Click("1d").Has(hostile, "Last day")
		hasCharts(t, b, metric.URL, "latest 8.00")
		create := func() *consoletest.Page {
			return metric.Click("Create alarm").Fill("Name", hostile).Fill("Threshold", "7").
				Fill("Consecutive periods", "1").Fill("Topic to notify", "ops").Press("Create")
		}
		alarm := create().Has("Sum of Jobs > 7 in 1 of 1 periods of 60 s", topic).URL
		create().Refused("Name", "already exists")
		time.Sleep(100 * time.Second)
		b.Get(alarm).Has("StateUpdate", "to ALARM")
		hasCharts(t, b, alarm, "latest 8.00", "Threshold: latest 7.00")
		s.Root.Query("cloudwatch:PutCompositeAlarm", "AlarmName", "all", "AlarmRule", "TRUE").OK()
		b.Get("/alarms").Has(hostile+" In alarm").Click("all").Has("Condition TRUE", "ConfigurationUpdate")

		newDashboard := func() *consoletest.Page { return b.Get("/dashboards/create").Fill("Name", "main").Press("Save") }
		dashboard := newDashboard().Has("CPU", "No data")
		newDashboard().Refused("Name", "already exists")
		dashboard.Click("Edit").Fill("Source", "{").Press("Save").Refused("Source", "JSON").
			Fill("Source", fmt.Sprintf(`{"start": "-PT3H", "widgets": [
			{"type": "text", "properties": {"markdown": %[1]q}},
			{"type": "metric", "properties": {"region": "r", "view": "singleValue", "metrics":
				[["App", "Jobs", %[1]q, %[1]q, {"label": "Mean"}], ["...", {"stat": "Maximum", "label": "Most"}]]}},
			{"type": "metric", "properties": {"region": "r", "annotations": {"horizontal": [{"value": 9}]}, "metrics":
				[[{"expression": "m*10", "label": "Tenfold"}], ["App", "Jobs", %[1]q, %[1]q, {"id": "m", "visible": false}]]}},
			{"type": "metric", "properties": {"region": "r", "annotations": {"alarms": [%[2]q]}}},
			{"type": "alarm", "properties": {"alarms": [%[2]q]}}]}`,
				hostile, "arn:aws:cloudwatch:test-1:"+s.Root.Account+":alarm:"+hostile)).
			Press("Save").Has("Last 6 hours", "Mean 4 Most 5", hostile+" In alarm")
		hasCharts(t, b, dashboard.URL, "Tenfold: latest 40.00", "Annotation: latest 9.00", "Threshold: latest 7.00")

		s.Login(s.ReadOnlyUser()).Get(dashboard.URL).Has("Mean 4").Disabled("Edit", "Delete")
		b.Get("/search?q=cloudwatch").Has("main").Click("all").Has("Condition TRUE")
		s.Login(s.Other).Get(alarm).Is(http.StatusNotFound)
		b.Get(alarm).Click("Delete").Press("Delete").Lacks("Sum of Jobs")
		b.Get(dashboard.URL).Has("No matching alarms").Click("Delete").Press("Delete").Has("No dashboards yet")
	})
}
