package application

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/series"
)

const statisticSet = `"StatisticValues": {"SampleCount": 10, "Sum": 55, "Minimum": 1, "Maximum": 10}`

// The expected values, labels and messages are those that LocalStack's tests recorded from AWS.
func TestMetricsAnswerAsAWS(t *testing.T) {
	inAllProtocols(t, func(c protocolClient) {
		const combination, value = "InvalidParameterCombination", "InvalidParameterValue"
		c.put(`"Value": 1.5, "Values": [1, 10]`).fails(combination, "The parameters MetricData.member.1.Value and "+
			"MetricData.member.1.Values are mutually exclusive and you have specified both.")
		c.put(`"Value": 1.5, `+statisticSet).fails(combination, "MetricData.member.1.StatisticValues are mutually")
		c.put(`"Values": [1, 10], "Counts": [2, 4, 5]`).fails(value,
			"The parameters MetricData.member.1.Values and MetricData.member.1.Counts must be of the same size.")
		c.put(`"MetricName": "both", "Values": [1, 10], ` + statisticSet).has()
		c.statistics(`"Statistics": ["Sum"], "Period": 1, "EndTime": "@86400"`).fails(combination,
			"You have requested up to 86400 datapoints, which exceeds the limit of 1440.")
		c.statistics(`"Statistics": ["Sum"], "EndTime": "@0"`).fails(value, "StartTime must be less than the parameter")
		c.statistics(`"Statistics": ["Sum"], "StartTime": "@7", "EndTime": "@86407"`).has("Label=m", "Timestamp=")

		c.put(`"Values": [1, 10], "Counts": [2, 4], "Unit": "Count"`).has()
		c.statistics(`"Statistics": ["SampleCount", "Sum", "Maximum"]`).
			has("SampleCount=6", "Sum=42", "Maximum=10", "Average=", "Unit=Count", "Timestamp=@0")
		c.put(`"Value": 1, "Unit": "Seconds"`, `"Value": 10`).has()
		c.statistics(`"Statistics": ["Average"]`).has("Average=7|10|1", "Unit=Count|None|Seconds")
		c.data("", metricStat("m", "Sum", 60)).has("Values=42", "StatusCode=Complete", "Code=MultipleUnits",
			"Value=Multiple units returned: '[Count, None, Seconds]'")
		c.data("", metricStat("m", "Sum", 60, `"Unit": "Seconds",`), metricStat("m", "Sum", 60, `"Unit": "Bits",`)).
			has("Values=1", "Label=m|m", "Id=q0|q1")

		c.put(`"MetricName": "a", "Values": [0, 2, 4, 3.5, 7, 100]`, `"MetricName": "b", "Value": 11`,
			`"MetricName": "b", `+statisticSet).has()
		c.data("", metricStat("a", "Average", 60), metricStat("a", "Minimum", 60)).
			has("Values=19.416666666666668|0", "Label=a Average|a Minimum")
		c.data("", metricStat("a", "Sum", 60), metricStat("a", "Minimum", 30)).has("Label=a Sum 60|a Minimum 30")
		c.data("", metricStat("a", "Sum", 60), metricStat("a", "Sum", 30)).has("Label=a 60|a 30", "Values=116.5|116.5")
		c.data("", metricStat("a", "Sum", 60), metricStat("b", "Sum", 60)).has("Label=a|b", "Values=116.5|66")
	})
}

func TestMetricRefusals(t *testing.T) {
	inAllProtocols(t, func(c protocolClient) {
		for datum, text := range map[string]string{
			`"Value": 1e200`: "2^360", `"Value": 1, "Timestamp": "@-1209600"`: "two weeks",
			`"Value": 1, "Timestamp": "@18000"`: "two hours", `"Value": 1, "StorageResolution": 5`: "1 or 60",
			`"Values": [1], "Counts": [-1]`: "negative", `"Values": [1], "Counts": [0]`: "greater than 0",
			`"Value": 1, "MetricName": "é"`: "ASCII",
			`"Value": 1, "Dimensions": [{"Name": "a", "Value": "1"}, {"Name": "a", "Value": "2"}]`: "twice",
		} {
			c.put(`"Value": 1`, datum).fails("InvalidParameterValue", text)
		}
		c.put(`"Unit": "Count"`).fails("InvalidParameterCombination", "needs one of")
		c.put(slices.Repeat([]string{`"Value": 1`}, 1001)...).fails("InvalidParameterValue", "1000")
		c.call("PutMetricData", `"Namespace": "AWS/EC2"`).fails("InvalidParameterValue", "AWS/")
		c.call("ListMetrics", "").has("MetricName=")
		c.call("ListMetrics", `"NextToken": "x"`).fails("InvalidNextToken", "token")
		c.statistics(`"ExtendedStatistics": ["Sum"]`).fails("InvalidParameterValue", "ExtendedStatistics")
		c.statistics(`"Statistics": ["Sum"], "Period": 90`).fails("InvalidParameterValue", "Period")
		for query, text := range map[string]string{
			`"Label": "x"`: "exactly one", `"Expression": "1", "Id": "Q"`: "pattern", `"Expression": "1", "Id": "q0"`: "unique",
			`"Expression": "LAMBDA('f')"`: "Error in expression 'q1'", `"Expression": "SEARCH('x', 'Mean')"`: "Mean",
			`"Expression": "1", "AccountId": "123456789012"`: "another account", metricStat("m", "Sum", 7): "period",
		} {
			c.data("", metricStat("m", "Sum", 60), query).fails("ValidationError", text)
		}
		c.data(`"StartTime": "@-900000000",`, `"Expression": "TIME_SERIES(1)"`).fails("LimitExceeded", "longer period")
	})
}

func TestMetricQueries(t *testing.T) {
	inAllProtocols(t, func(c protocolClient) {
		c.put(`"Values": [1, 2, 3, 4, 90]`, `"Timestamp": "@75", "Value": 40, "StorageResolution": 1`,
			`"Timestamp": "@195", "Value": 160`, `"Timestamp": "@300", "Value": 1000`).has()
		c.statistics(`"ExtendedStatistics": ["p50", "tm80"]`).has("p50=3|40|160", "tm80=2.5|40|160")
		c.statistics(`"Statistics": ["Sum"], "Period": 10, "StartTime": "@17"`).has("Timestamp=@70|@180")
		c.statistics(`"Statistics": ["Sum"], "Period": 180, "StartTime": "@77"`).has("Timestamp=@60", "Sum=200")
		c.statistics(`"Statistics": ["Sum"], "Unit": "Bits"`).has("Sum=")

		sum := metricStat("m", "Sum", 60)
		c.data("", sum+`, "ReturnData": false`, `"Expression": "RATE(q0)"`, `"Expression": "q0", "Period": 300`).
			has("Label=q1|q2", "Values=1|-1|300", "Timestamps=@180|@60|@0")
		c.data(`"LabelOptions": {"Timezone": "+0130"},`, sum+`, "Label": "${LABEL} ${MIN} ${MIN_TIME}"`).
			has("Label=m 40 " + c.start.UTC().Add(91*time.Minute).Format(time.DateTime))

		for _, host := range []string{"1", "2"} {
			c.call("PutMetricData", `"Namespace": "App", "StrictEntityValidation": false, "EntityMetricData": [{
				"Entity": {}, "MetricData": [{"MetricName": "m", "Timestamp": "@0", "Value": `+host+`,
				"Dimensions": [{"Name": "Zone", "Value": "z"}, {"Name": "Host", "Value": "web`+host+`"}]}]}]`).has()
		}
		c.statistics(`"Statistics": ["Sum"],
			"Dimensions": [{"Name": "Host", "Value": "web2"}, {"Name": "Zone", "Value": "z"}]`).has("Sum=2")
		c.statistics(`"Statistics": ["Sum"], "Dimensions": [{"Name": "Host", "Value": "web2"}]`).has("Sum=")
		search := `"Expression": "SORT(SEARCH('{App,Host,Zone} web', 'Sum', 60), MAX, DESC)"`
		c.data("", search, `"Expression": "q0*2", "Label": "${PROP('Dim.Host')}!"`, `"Expression": "SUM(q0)"`).
			has("Label=web2|web1|web2!|web1!|q2", "Values=2|1|4|2|3")
		c.call("ListMetrics", `"Dimensions": [{"Name": "Host"}], "RecentlyActive": "PT3H"`).has("MetricName=m|m")
		c.call("ListMetrics", `"Dimensions": [{"Name": "Host", "Value": "web1"}]`).has("Name=Host|Zone", "Value=web1|z")
		c.call("ListMetrics", `"MetricName": "other"`).has("MetricName=")

		for order, want := range map[string]string{"Ascending": "[[100 40] [160 100] [140 300] [2 1]]",
			"Descending": "[[160 40] [100 300] [140 100] [2 1]]"} {
			var pages [][]string
			for token := []string{""}; token != nil && len(pages) < 10; {
				r := c.data(fmt.Sprintf(`"ScanBy": "Timestamp%s", "MaxDatapoints": 2, "NextToken": %q,`, order, token[0]),
					sum, `"Expression": "RUNNING_SUM(q0)"`, search).has()
				if token[0] == "" {
					r.has("StatusCode=PartialData")
				}
				pages, token = append(pages, r.leaves["Values"]), r.leaves["NextToken"]
			}
			if fmt.Sprint(pages) != want {
				c.t.Errorf("%s pages = %v, want %s", order, pages, want)
			}
		}
	})
}

func TestManyMetrics(t *testing.T) {
	inAllProtocols(t, func(c protocolClient) {
		var data []string
		for i := range 501 {
			data = append(data, fmt.Sprintf(`"MetricName": "m%d", "Value": 1`, i))
		}
		c.put(data...).has()
		first := c.call("ListMetrics", `"Namespace": "App"`).has().leaves
		rest := c.call("ListMetrics", `"Namespace": "App", "NextToken": "`+first["NextToken"][0]+`"`).has("NextToken=").leaves
		if a, b := first["MetricName"], rest["MetricName"]; len(a) != 500 || len(b) != 1 || slices.Contains(a, b[0]) {
			c.t.Errorf("%d metrics are followed by %v", len(a), b)
		}
		c.data("", `"Expression": "SUM(SEARCH('{App}', 'Sum'))"`).has("Values=500", "Code=MaxMetricsExceeded")
	})
}

func (c protocolClient) limit(quota string, n int64) {
	c.Site.Must(c.Site.Write(c.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, c.Account)
		if a.Limits = (cloud.Limits{Set: map[string]int64{quota: n}}); err != nil {
			return err
		}
		return store.Accounts.Put(ctx, tx, a)
	}))
}

func TestMetricPermissionsAndQuota(t *testing.T) {
	inAllProtocols(t, func(c protocolClient) {
		c.Client = c.AddUser("agent", servicetest.Policy(`"Effect": "Allow", "Action": "cloudwatch:PutMetricData",
			"Resource": "*", "Condition": {"StringEquals": {"cloudwatch:namespace": "App"}}`))
		c.limit("custom-metrics", 1)
		c.put(`"Value": 1`).has()
		c.put(`"Value": 1, "MetricName": "second"`).fails("LimitExceeded", "custom-metrics")
		c.call("PutMetricData", `"Namespace": "Other"`).fails("AccessDenied", "cloudwatch:PutMetricData")
		c.statistics(`"Statistics": ["Sum"]`).fails("AccessDenied", "cloudwatch:GetMetricStatistics")
	})
}

func TestMetricsSurviveRestart(t *testing.T) {
	t.Parallel()
	site := servicetest.New(t)
	c := protocolClient{site.Root, t, "json", time.Now()}
	c.put(`"Value": 1`).has()
	site.FrontEnd().Series.Record(series.Key{Account: c.Account, Namespace: "AWS/SQS", Name: "m"}, "", c.start,
		series.Value(2))
	site.Must(site.Stop())
	site.Must(site.Start(t.Context()))
	c.statistics(`"Statistics": ["Sum"]`).has("Sum=1")
	c.statistics(`"Statistics": ["Sum"], "Namespace": "AWS/SQS"`).has("Sum=2")
	c.JSON("ce:GetCostAndUsage", fmt.Sprintf(`{"Granularity": "DAILY", "Metrics": ["UsageQuantity"],
		"GroupBy": [{"Type": "DIMENSION", "Key": "USAGE_TYPE"}], "TimePeriod": {"Start": %q, "End": %q}}`,
		c.start.AddDate(0, 0, -1).Format(time.DateOnly), c.start.AddDate(0, 0, 2).Format(time.DateOnly))).
		OK("CW:MetricMonitorUsage", "CW:Requests")
	c.Client = site.Other
	c.statistics(`"Statistics": ["Sum"]`).has("Sum=")
	c.call("ListMetrics", "").has("MetricName=")
}
