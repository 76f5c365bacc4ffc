package application

import (
	"strings"
	"testing"

	"eucad/api/messaging"
	"eucad/api/service/servicetest"
)

func TestDocumentsNameTheirMistake(t *testing.T) {
	play(t, func(s *messagingSite) {
		q, p := s.queue("q"), s.topic("t")
		call := func(action string, members ...any) *servicetest.Response {
			return s.Root.JSON(action, messaging.JSON(pairs(members...)))
		}
		call("events:PutRule", "Name", "r", "ScheduleExpression", "rate(1 day)\n").OK()
		for text, want := range map[string]string{
			"\ufeff{}": "byte order mark", "{\n“a”: 1}": "“", "{\n\u00a0}": "line 2, column 1: invalid character",
		} {
			for i, r := range []*servicetest.Response{
				q.set("Policy", text), q.set("RedrivePolicy", text), q.set("RedriveAllowPolicy", text),
				p.set("Policy", text), p.set("DeliveryPolicy", text), p.publish(text, "MessageStructure", "json"),
				p.call("Subscribe", append(attributes("FilterPolicy", text), "Protocol", "sqs", "Endpoint", q.arn)...),
				call("events:PutRule", "Name", "r", "EventPattern", text),
				call("events:TestEventPattern", "EventPattern", `{"a": [1]}`, "Event", text),
				call("events:PutEvents", "Entries", []any{pairs("Source", "s", "DetailType", "d", "Detail", text)}),
				call("events:PutTargets", "Rule", "r", "Targets", []any{target(q.arn, "Id", "t", "Input", text)}),
				call("events:PutTargets", "Rule", "r",
					"Targets", []any{target(q.arn, "Id", "t", "InputTransformer", pairs("InputTemplate", text))}),
				s.Root.Query("cloudwatch:PutDashboard", "DashboardName", "d", "DashboardBody", text),
				s.Root.Query("cloudwatch:SetAlarmState", "AlarmName", "a", "StateValue", "OK", "StateReason", "r",
					"StateReasonData", text),
				s.Root.Query("iam:CreatePolicy", "PolicyName", "p", "PolicyDocument", text),
			} {
				if !strings.Contains(r.Body, want) {
					t.Errorf("call %d with %q: got %s, want %s", i, text, r.Body, want)
				}
			}
		}
		s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16\u200b").Fails(badValue, "invisible character U+200B")
		s.Root.Query("iam:CreateUser", "UserName", "ann\n").Fails("ValidationError", "a line break")
	})
}
