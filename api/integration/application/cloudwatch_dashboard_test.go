package application

import (
	"fmt"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
)

func (c protocolClient) putDashboard(name, widgets string, more ...string) reply {
	c.t.Helper()
	return c.call("PutDashboard", strings.Join(more, "")+
		fmt.Sprintf(`"DashboardName": %q, "DashboardBody": %q`, name, `{"widgets": [`+widgets+`]}`))
}

func TestDashboards(t *testing.T) {
	inAllProtocols(t, func(c protocolClient) {
		const widgets = `{"type": "text", "x": 0, "y": 0, "properties": {"markdown": "<b>"}},
			{"properties": {"region": "test-1", "stat": "p99", "metrics": [
				["AWS/EC2", "CPUUtilization", "InstanceId", "i-1"], ["...", {"period": 60}], [{"expression": "1"}]]}}`
		arn := "arn:aws:cloudwatch::" + c.Account + ":dashboard/"
		c.limit("dashboards", 2)
		c.putDashboard("web", "", `"Tags": [{"Key": "team", "Value": "web"}],`).has()
		c.call("ListDashboards", "").has("DashboardArn="+arn+"web", "Size=15")
		c.putDashboard("logs", `{"type": "log", "properties": {}}`).has("DataPath=/widgets/0/type")
		c.putDashboard("third", "").fails("LimitExceeded", "dashboards")
		c.putDashboard("web", widgets).has("DataPath=")
		c.call("GetDashboard", `"DashboardName": "web"`).has(`DashboardBody={"widgets": [` + widgets + `]}`)
		c.call("ListDashboards", `"DashboardNamePrefix": "l"`).has("DashboardName=logs")

		user := c
		user.Client = c.AddUser("web", servicetest.Policy(`"Effect": "Allow", "Action": "cloudwatch:*",
			"Resource": "`+arn+`*", "Condition": {"StringEquals": {"aws:ResourceTag/team": "web"}}`))
		user.call("DeleteDashboards", `"DashboardNames": ["web", "logs"]`).fails("AccessDenied", arn+"logs")
		user.call("GetDashboard", `"DashboardName": "web"`).has("DashboardName=web")
		c.call("DeleteDashboards", `"DashboardNames": ["web", "logs"]`).has()
		c.call("GetDashboard", `"DashboardName": "web"`).fails("ResourceNotFound", "Dashboard web does not exist")

		c.putDashboard("a:b", "").fails("InvalidParameterValue", "DashboardName contains invalid characters")
		for widget, text := range map[string]string{
			"{": "valid JSON", "1": "/widgets/0 should", strings.Repeat(" ", 256<<10): "256 KiB",
			`{"type": [], "properties": {}}`:                     "/type should",
			`{"width": 25, "properties": {}}`:                    "/width should be an integer from 1 to 24",
			`{"x": 1, "properties": {}}`:                         "both x and y",
			`{"type": "text", "properties": {}}`:                 "/markdown should",
			`{"type": "alarm", "properties": {"alarms": ["a"]}}`: "/alarms/0 should",
			`{"properties": {"metrics": []}}`:                    "/region should",
			`{"properties": {"metrics": [["a", [], "c"]]}}`:      "/metrics/0 should",
			`{"properties": {"metrics": [[{"stat": "Mean"}]]}}`:  "/metrics/0/0/stat should",
		} {
			c.putDashboard("bad", widget).fails("InvalidParameterInput", text)
		}
	})
}
