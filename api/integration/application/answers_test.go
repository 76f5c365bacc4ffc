package application

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"eucad/api/service/servicetest"
)

func TestTraceHeaderReachesQueues(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		const trace = "Root=1-6b36ec80-0123456789abcdef01234567"
		queue, topic := s.addQueue("q"), s.do("sns:CreateTopic Name=t").OK().Field("TopicArn")
		expect := func(body string) {
			s.t.Helper()
			wait(time.Second)
			s.Root.JSON("sqs:ReceiveMessage", `{"QueueUrl": "q", "AttributeNames": ["All"]}`).
				OK(body, `"AWSTraceHeader":"`+trace)
		}
		s.do("sns:Subscribe Protocol=sqs TopicArn=" + topic + " Endpoint=" + queue).OK()
		s.Root.REST("sns", http.MethodPost, "/", "Action=Publish&Version=2010-03-31&Message=published&TopicArn="+
			url.QueryEscape(topic), "Content-Type", "application/x-www-form-urlencoded", "X-Amzn-Trace-Id", trace).OK()
		expect("published")

		s.Root.JSON("events:PutRule", `{"Name": "r", "EventPattern": "{\"source\": [\"shop\"]}"}`).OK()
		s.Root.JSON("events:PutTargets", `{"Rule": "r", "Targets": [{"Id": "q", "Arn": "`+queue+`"}]}`).OK()
		s.Root.JSON("events:PutEvents", `{"Entries": [{"Source": "shop", "DetailType": "sold", "Detail": "{}",
			"TraceHeader": "`+trace+`"}]}`).OK()
		expect("sold")
	})
}

func TestPoliciesShowAnAccountAsItsRoot(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		id, root := s.Other.Account, "arn:aws:iam::"+s.Other.Account+":root"
		policy := func(action, resource string) string {
			return servicetest.Policy(fmt.Sprintf(`"Effect": "Allow", "Principal": {"AWS": %[1]q}, "Action": %q%s,
				"Condition": {"StringEquals": {"aws:PrincipalAccount": %[1]q}}`, id, action, resource))
		}
		const anything = `, "Resource": "*"`
		topic := s.do("sns:CreateTopic Name=t Attributes.entry.1.key=Policy", "Attributes.entry.1.value",
			policy("sns:Publish", anything)).OK().Field("TopicArn")
		s.do("sns:GetTopicAttributes TopicArn=" + topic).OK(root)
		for range 2 { // the second is a repetition
			s.do("sqs:CreateQueue QueueName=q Attribute.1.Name=Policy", "Attribute.1.Value",
				policy("sqs:SendMessage", anything)).OK()
		}
		s.Root.JSON("sqs:GetQueueAttributes", `{"QueueUrl": "q", "AttributeNames": ["Policy"]}`).OK(root)
		s.do("iam:CreateRole RoleName=r", "AssumeRolePolicyDocument", policy("sts:AssumeRole", "")).OK()
		s.do("iam:GetRole RoleName=r").OK(url.QueryEscape(root))
		s.Root.REST("s3", http.MethodPut, "/shared", "").OK()
		s.Root.REST("s3", http.MethodPut, "/shared?policy=",
			policy("s3:ListBucket", `, "Resource": "arn:aws:s3:::shared"`)).OK()
		s.Root.REST("s3", http.MethodGet, "/shared?policy=", "").OK(root, `"aws:PrincipalAccount":"`+id)
	})
}

func TestLogsRefuseWhatShellsAndListingsAdd(t *testing.T) {
	simulate(t, func(s *scalingSite) {
		c, arn := s.Root, "arn:aws:logs:test-1:"+s.Root.Account+":log-group:app"
		logsCall(c, "CreateLogGroup", "logGroupName", "app").OK()
		logsCall(c, "ListTagsForResource", "resourceArn", arn).OK()
		logsCall(c, "ListTagsForResource", "resourceArn", arn+":*").Fails("ValidationException", ":*")
		logsCall(c, "TagResource", "resourceArn", arn+":*", "tags", object{"a": "b"}).Fails("ValidationException")
		logsCall(c, "UntagResource", "resourceArn", arn+":*", "tagKeys", []string{"a"}).Fails("ValidationException")

		for _, pattern := range []string{"'{$.status=500}'", "'[a, b]'", "'ERROR'"} {
			logsCall(c, "FilterLogEvents", "logGroupName", "app", "filterPattern", pattern).
				Fails("InvalidParameterException", "single quotes")
			logsCall(c, "PutMetricFilter", "logGroupName", "app", "filterName", "f", "filterPattern", pattern,
				"metricTransformations", []object{{"metricName": "m", "metricNamespace": "n", "metricValue": "1"}}).
				Fails("InvalidParameterException", "single quotes")
		}
		logsCall(c, "FilterLogEvents", "logGroupName", "app", "filterPattern", `"'ERROR'"`).OK()
	})
}
