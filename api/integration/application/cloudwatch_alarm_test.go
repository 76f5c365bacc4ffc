package application

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/cloudwatch/wire"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
	"eucad/store/cloud"
	"eucad/store/module/cloudwatch"
	"eucad/store/module/deletion"
)

const manual = `"TreatMissingData": "ignore"` // so that only SetAlarmState changes the state

func TestAlarmNotifies(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		topic := s.subscribe()
		putAlarm(s.Root, "busy", `"EvaluationPeriods": 3, "DatapointsToAlarm": 2, "AlarmActions": ["`+topic+`"],
			"InsufficientDataActions": ["`+topic+`-gone"]`).OK()
		s.expect("busy", "INSUFFICIENT_DATA", "Unchecked: Initial alarm creation", `"OKActions":[]`)
		s.play("1", "9", "1")
		s.expect("busy", "OK")
		s.play("8")
		s.restart(0)
		s.receive(`"AlarmName":"busy"`, `"NewStateValue":"ALARM"`, `"OldStateValue":"OK"`, `"Statistic":"SUM"`,
			`"Unit":null`, `"AlarmDescription":null`, "2 out of the last 3 datapoints [8.0 (")
		rev := s.FrontEnd().DB().RevOf(cloudwatch.KindAlarm)
		if s.play("9", "9", "9"); s.FrontEnd().DB().RevOf(cloudwatch.KindAlarm) != rev {
			t.Error("an alarm was written although its state did not change")
		}
		time.Sleep(5 * time.Minute)
		s.expectHistory("busy", "StateUpdate", "to OK", "from OK to ALARM", "to INSUFFICIENT_DATA")
		s.expectHistory("busy", "Action", "Successfully executed action "+topic, "Failed to execute action "+topic+"-gone")

		// Events do not depend on actions.
		s.Root.Query("cloudwatch:DisableAlarmActions", "AlarmNames.member.1", "busy").OK()
		s.Root.JSON("events:PutRule", `{"Name": "r", "EventPattern": "{\"source\": [\"aws.cloudwatch\"]}"}`).OK()
		s.Root.JSON("events:PutTargets", `{"Rule": "r", "Targets": [{"Id": "q", "Arn": "`+s.queue+`"}]}`).OK()
		setState(s.Root, "busy", "ALARM").OK()
		s.receive("CloudWatch Alarm State Change", s.alarmARN("busy"), `"reason":"test"`, `"namespace":"app"`)
		time.Sleep(time.Minute)
		s.expect("busy", "INSUFFICIENT_DATA")
	})
}

func mathOf(expression string) string {
	const metric = `{"Id": "%s", "ReturnData": false,
		"MetricStat": {"Metric": {"Namespace": "app", "MetricName": "%[1]s"}, "Period": 60, "Stat": "Sum"}}, `
	return `"Metrics": [` + fmt.Sprintf(metric, "errors") + fmt.Sprintf(metric, "load") +
		`{"Id": "e", "Expression": "` + expression + `"}]`
}

func TestAlarmKinds(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		putAlarm(s.Root, "fast", `"Period": 10`).OK()
		putAlarm(s.Root, "sliding", `"Period": 3600`).OK()
		putAlarm(s.Root, "median", `"Statistic": null, "ExtendedStatistic": "p50"`).OK()
		putAlarm(s.Root, "tail", `"Statistic": null, "ExtendedStatistic": "p99"`).OK()
		putAlarm(s.Root, "ratio", mathOf("100 * errors / load")).OK()
		putAlarm(s.Root, "weekly", `"Period": 86400, "EvaluationPeriods": 7, "DatapointsToAlarm": 1`).OK()
		putAlarm(s.Other, "fast", `"Period": 10`).OK()
		s.publish("load", "1, 2, 3, 94")
		s.publish("errors", "7")
		time.Sleep(16 * time.Second)
		s.expect("fast", "ALARM")
		s.Other.Query("cloudwatch:DescribeAlarms").OK("INSUFFICIENT_DATA")
		time.Sleep(30 * time.Second)
		s.expect("sliding", "ALARM")
		s.expect("median", "OK")
		s.expect("tail", "ALARM", `"ExtendedStatistic":"p99"`)
		s.expect("ratio", "ALARM", "[7.0 (", "100 * errors / load")
		time.Sleep(time.Hour)
		s.expect("weekly", "ALARM")
	})
}

func TestOutageFiresNoAlarm(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		s.play("9", "9")
		const low = `"ComparisonOperator": "LessThanThreshold", "TreatMissingData": "breaching", `
		alarms := map[string]string{"heartbeat": low + `"Period": 60`, "sum": low + `"Period": 180, "Threshold": 20`,
			"filled": low + mathOf("FILL(load, 0)"), "plain": `"Threshold": 10`}
		for name, members := range alarms {
			putAlarm(s.Root, name, members).OK()
		}
		s.play("9", "9")
		s.restart(20 * time.Minute)
		time.Sleep(50 * time.Second)
		s.play("9", "9", "9", "9")
		for name := range alarms {
			s.expectHistory(name, "StateUpdate", "to OK")
		}
		time.Sleep(4 * time.Minute) // now the application is silent
		s.expect("heartbeat", "ALARM", "treated as [Breaching]")
		s.expect("filled", "ALARM")
	})
}

func TestDamagedTelemetryFiresNoAlarm(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		putAlarm(s.Root, "heartbeat", `"TreatMissingData": "breaching"`).OK()
		s.play("1", "1")
		s.Must(s.Stop())
		s.Must(os.WriteFile(filepath.Join(filepath.Dir(s.StoreFile()), "telemetry.db"), []byte("not a database"), 0o600))
		s.Must(s.Start(s.t.Context()))
		time.Sleep(10 * time.Minute)
		s.expectHistory("heartbeat", "StateUpdate", "to OK")
	}, func(o *sim.Options) { o.Config.Database = "" })
}

// This is the state after a restore of the store alone.
func TestStartWithoutTelemetryFiresNoAlarm(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		putAlarm(s.Root, "heartbeat", `"TreatMissingData": "breaching"`).OK()
		setState(s.Root, "heartbeat", "OK").OK()
		s.restart(time.Hour)
		time.Sleep(2 * time.Minute)
		s.expect("heartbeat", "OK")
		time.Sleep(3 * time.Minute)
		s.expect("heartbeat", "ALARM")
	})
}

func TestCompositeAlarms(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		topic := s.subscribe()
		putAlarm(s.Root, "a", manual).OK()
		putAlarm(s.Root, "b", manual).OK()
		s.composite("either", `ALARM(a) OR ALARM("`+s.alarmARN("b")+`")`, "AlarmActions.member.1", topic).OK()
		s.composite("copy", "ALARM(either)").OK()
		s.composite("never", "ALARM(a) AND NOT ALARM(copy)").OK()
		setState(s.Root, "a", "ALARM").OK()
		s.receive(`"TriggeringChildren":[{"Arn":"`+s.alarmARN("a")+`","State":{"Value":"ALARM"`, "transitioned to ALARM")
		s.expect("copy", "ALARM")
		s.expectHistory("never", "StateUpdate", "to OK")

		setState(s.Root, "either", "OK").OK()
		s.restart(time.Minute)
		time.Sleep(time.Minute)
		s.expect("either", "OK")
		setState(s.Root, "b", "OK").OK()
		s.expect("either", "ALARM")

		s.composite("either", "ALARM(never)").Fails("ValidationError", "cycle")
		s.composite("either", "ALARM(either)").Fails("ValidationError", "cycle")
		s.composite("a", "TRUE").Fails("ValidationError", "type")
		s.Other.Query("cloudwatch:PutCompositeAlarm", "AlarmName", "x", "AlarmRule", "ALARM("+s.alarmARN("a")+")").
			Fails("ValidationError", "do not exist")
		s.list(`"ParentsOfAlarmName": "a"`, "either never")
		s.list(`"ChildrenOfAlarmName": "never"`, "a copy")
		s.Root.JSON("cloudwatch:DeleteAlarms", `{"AlarmNames": ["a"]}`).Fails("ValidationError", "depending on it")
		s.composite("either", "FALSE").OK()
		s.Root.JSON("cloudwatch:DeleteAlarms", `{"AlarmNames": ["a", "b", "never", "unknown"]}`).OK()
		s.list(bothTypes, "copy either")
	})
}

func TestSuppressor(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		putAlarm(s.Root, "a", manual).OK()
		putAlarm(s.Root, "deploying", manual).OK()
		s.composite("page", "ALARM(a)", "AlarmActions.member.1", s.subscribe(), "ActionsSuppressor", "deploying",
			"ActionsSuppressorWaitPeriod", "20", "ActionsSuppressorExtensionPeriod", "100").OK()
		setState(s.Root, "a", "ALARM").OK()
		s.expect("page", "ALARM", `"ActionsSuppressedBy":"WaitPeriod"`)
		s.receive()
		time.Sleep(20 * time.Second)
		s.receive(`"OldStateValue":"OK"`)

		setState(s.Root, "a", "OK").OK()
		setState(s.Root, "a", "ALARM").OK()
		setState(s.Root, "deploying", "ALARM").OK()
		time.Sleep(5 * time.Minute)
		s.expect("page", "ALARM", `"ActionsSuppressedBy":"Alarm"`)
		setState(s.Root, "deploying", "OK").OK()
		s.restart(90 * time.Second)
		s.receive()
		s.expect("page", "ALARM", `"ActionsSuppressedBy":"ExtensionPeriod"`)
		time.Sleep(10 * time.Second)
		s.receive(`"NewStateValue":"ALARM"`)
	})
}

// list compares the names of the alarms that match a filter, which it reads one per page.
func (s *alarmSite) list(filter, want string) {
	s.t.Helper()
	if got := strings.Join(s.pages("DescribeAlarms", filter, "AlarmName"), " "); got != want {
		s.t.Errorf("%s lists %q, want %q", filter, got, want)
	}
}

func (s *alarmSite) pages(action, filter, field string) (all []string) {
	for token := ""; ; {
		r := s.Root.JSON("cloudwatch:"+action, `{"MaxRecords": 1, `+token+filter+`}`).OK()
		if all = append(all, r.Field(field)); r.Field("NextToken") == "" {
			return all
		}
		token = `"NextToken": "` + r.Field("NextToken") + `", `
	}
}

func TestDescribeAlarms(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		putAlarm(s.Root, "db", `"OKActions": ["arn:aws:sns:test-1:111122223333:t"]`).OK()
		putAlarm(s.Root, "web", `"Dimensions": [{"Name": "a", "Value": "1"}, {"Name": "b", "Value": "2"}]`).OK()
		putAlarm(s.Root, "web-2", "").OK()
		putAlarm(s.Other, "web-3", "").OK()
		setState(s.Root, "web-2", "ALARM").OK()
		putAlarm(s.Root, "web-2", `"Threshold": 1`).OK()
		s.list(`"AlarmNamePrefix": "web"`, "web web-2")
		s.list(`"AlarmNamePrefix": "d"`, "db")
		s.list(`"StateValue": "ALARM"`, "web-2")
		s.list(`"ActionPrefix": "arn:aws:sns"`, "db")
		s.list(`"AlarmNames": ["web", "db", "db", "web-3"]`, "db web")
		var out wire.DescribeAlarmsForMetricOutput
		s.Root.JSON("cloudwatch:DescribeAlarmsForMetric", `{"Namespace": "app", "MetricName": "load",
			"Dimensions": [{"Name": "b", "Value": "2"}, {"Name": "a", "Value": "1"}]}`).Decode(&out)
		if len(out.MetricAlarms) != 1 || *out.MetricAlarms[0].AlarmName != "web" {
			t.Errorf("the metric has %d alarms, want only web", len(out.MetricAlarms))
		}

		s.changeAccount(func(a *cloud.Account) { a.Limits.Set = map[string]int64{"alarms": 3, "alarm-history": 7} })
		putAlarm(s.Root, "fourth", "").Fails("LimitExceeded")
		s.Root.JSON("cloudwatch:DeleteAlarms", `{"AlarmNames": ["db", "web", "web-2"]}`).OK()
		got := s.pages("DescribeAlarmHistory", `"HistoryItemType": "ConfigurationUpdate"`, "AlarmName")
		if want := []string{"web-2", "web", "db", "web-2", "web-2"}; !slices.Equal(got, want) {
			t.Errorf("the history is of %v, want %v", got, want)
		}
		s.restart(29 * 24 * time.Hour)
		s.expectHistory("web-2", "ConfigurationUpdate", "created", "updated", "deleted")
		s.restart(2 * 24 * time.Hour)
		s.Must(s.Write(t.Context(), deletion.Disable)) // so much downtime looks like a wrong clock
		s.restart(0)
		s.expectHistory("web-2", "ConfigurationUpdate")
	})
}

func TestInvalidAlarms(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		for _, members := range []string{
			`"AlarmName": "a\tb"`, `"Period": 45`, `"Period": null`, `"Threshold": null`, `"DatapointsToAlarm": 2`,
			`"EvaluationPeriods": 1441`, `"ExtendedStatistic": "p99"`, `"Statistic": null, "ExtendedStatistic": "p101"`,
			`"TreatMissingData": "bad"`, `"ComparisonOperator": "LessThanLowerThreshold"`, `"ThresholdMetricId": "band"`,
			`"Namespace": "AWS/EC2", "Period": 10`, mathOf("METRICS()"), mathOf("load +"), mathOf("load") + `, "Period": 60`,
			`"OKActions": ["x"]`, `"OKActions": ["arn:aws:lambda:test-1:111122223333:layer:l"]`,
			`"OKActions": ["arn:aws:sns:other-1:111122223333:t"]`, `"OKActions": ["arn:aws:automate:test-1:ec2:stop"]`,
			`"OKActions": ["arn:aws:autoscaling:test-1:111122223333:scalingPolicy:1:autoScalingGroupName/g:policyName/p"]`,
			onInstance("i-1", "recover"),
		} {
			putAlarm(s.Root, "a", members).Fails("ValidationError")
		}
		s.composite("c", "TRUE", "ActionsSuppressor", "a").Fails("ValidationError", "wait")
		setState(s.Root, "a", "OK").Fails("ResourceNotFound")
		s.Root.Query("cloudwatch:SetAlarmState", "AlarmName", "a", "StateValue", "OK", "StateReason", "r",
			"StateReasonData", "{").Fails("InvalidFormat")
	})
}

func TestAlarmTagsAndPermissions(t *testing.T) {
	withAlarms(t, func(s *alarmSite) {
		user := s.Root.AddUser("user", servicetest.Policy(
			`"Effect": "Allow", "Action": "cloudwatch:*", "Resource": "`+s.alarmARN("team-*")+`"`,
			`"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {"Null": {"aws:ResourceTag/locked": "false"}}`,
			`"Effect": "Deny", "Action": "*", "Resource": "*",
				"Condition": {"ForAnyValue:StringLike": {"cloudwatch:AlarmActions": "*:pager"}}`))
		putAlarm(user, "other", "").Fails("AccessDenied")
		putAlarm(user, "team-a", `"OKActions": ["arn:aws:sns:test-1:111122223333:pager"]`).Fails("AccessDenied")
		putAlarm(user, "team-a", `"Tags": [{"Key": "locked", "Value": "yes"}]`).OK()
		user.Query("cloudwatch:DescribeAlarms").Fails("AccessDenied")
		user.Query("cloudwatch:PutCompositeAlarm", "AlarmName", "team-c", "AlarmRule", "TRUE").Fails("AccessDenied")
		setState(user, "team-a", "OK").Fails("AccessDenied")

		s.Root.Query("cloudwatch:PutDashboard", "DashboardName", "d", "DashboardBody", `{"widgets": []}`).OK()
		for _, arn := range []string{s.alarmARN("team-a"), "arn:aws:cloudwatch::" + s.Root.Account + ":dashboard/d"} {
			resource, tags := `{"ResourceARN": "`+arn+`"`, `"Tags":[{"Key":"k","Value":""}]`
			s.Root.JSON("cloudwatch:TagResource", resource+", "+tags+"}").OK()
			s.Root.JSON("cloudwatch:UntagResource", resource+`, "TagKeys": ["locked"]}`).OK()
			s.Root.JSON("cloudwatch:ListTagsForResource", resource+"}").OK(tags)
			s.Other.JSON("cloudwatch:ListTagsForResource", resource+"}").OK(`"Tags":[]`)
			s.Other.JSON("cloudwatch:TagResource", resource+", "+tags+"}").Fails("ResourceNotFoundException")
		}
		setState(user, "team-a", "OK").OK()
	})
}
