package access

import (
	"fmt"
	"time"
)

func (f *fixture) addLogGroup() {
	const stream = `"logGroupName": "target", "logStreamName": "target"`
	f.Root.JSON("logs:CreateLogGroup", `{"logGroupName": "target", "tags": {"note": "`+marker+`"}}`).OK()
	f.Root.JSON("logs:CreateLogStream", "{"+stream+"}").OK()
	f.Root.JSON("logs:PutLogEvents", fmt.Sprintf(`{%s, "logEvents": [{"timestamp": %d, "message": %q}]}`, stream,
		time.Now().UnixMilli(), marker)).OK()
	f.values["logGroupName"], f.values["metricValue"], f.values["policyDocument"] = "target", "1", "{}"
	f.values["resourceArn"] = f.Root.JSON("logs:ListLogGroups", "{}").OK().Field("logGroupArn")
}
