package application

import (
	"bytes"
	"fmt"
	"testing"
	"time"

	"eucad/api/service/servicetest"
)

func TestIdentityPolicies(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		user := s.Root.AddUser("agent", servicetest.Policy(
			`"Effect": "Allow", "Action": "logs:CreateLogStream", "Resource": "`+s.arn+`:log-stream:own"`,
			`"Effect": "Allow", "Action": "logs:CreateLogGroup", "Resource": "`+s.arn+`2:*"`,
			`"Effect": "Allow", "Action": "logs:FilterLogEvents", "Resource": "`+s.arn+`:*",
				"Condition": {"StringEquals": {"aws:ResourceTag/team": "blue"}}`))
		logsCall(user, "CreateLogStream", "logGroupName", "app", "logStreamName", "own").OK()
		logsCall(user, "CreateLogStream", "logGroupName", "app", "logStreamName", "other").Fails(logsDenied)
		logsCall(user, "CreateLogGroup", "logGroupName", "app2", "tags", object{"a": "b"}).
			Fails(logsDenied, "logs:TagResource")
		logsCall(user, "CreateLogGroup", "logGroupName", "app2").OK()
		logsCall(user, "FilterLogEvents", "logGroupName", "app").Fails(logsDenied)
		logsCall(s.Root, "TagResource", "resourceArn", s.arn, "tags", object{"team": "blue"}).OK()
		logsCall(user, "FilterLogEvents", "logGroupName", "app").OK()
	})
}

func TestResourcePolicies(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		rule := s.Root.JSON("events:PutRule", `{"Name": "all", "EventPattern": "{\"source\": [\"test\"]}"}`).OK().
			Field("RuleArn")
		s.Root.JSON("events:PutTargets", `{"Rule": "all", "Targets": [{"Id": "log", "Arn": "`+s.arn+`"}]}`).OK()
		arrives := func(name string, want bool) {
			t.Helper()
			s.Root.JSON("events:PutEvents", `{"Entries": [{"Source": "test", "DetailType": "`+name+`", "Detail": "{}"}]}`).OK()
			time.Sleep(5 * time.Second)
			if got := s.app("FilterLogEvents", "filterPattern", name).OK().Field("message") != ""; got != want {
				t.Errorf("the event %s arrives: %t", name, got)
			}
		}
		put := func(effect, source string, members ...any) *servicetest.Response {
			return logsCall(s.Root, "PutResourcePolicy", append(members, "policyDocument", servicetest.Policy(fmt.Sprintf(
				`"Effect": %q, "Principal": {"Service": "events.amazonaws.com"}, "Action": "logs:*", "Resource": "%s:*",
				"Condition": {"ArnEquals": {"aws:SourceArn": %q}}`, effect, s.arn, source)))...)
		}
		arrives("withoutPolicy", false)
		put("Allow", rule+"2", "policyName", "events").OK()
		arrives("ofAnotherRule", false)
		put("Allow", rule, "policyName", "events").OK()
		arrives("allowed", true)
		revision := put("Deny", rule, "resourceArn", s.arn).OK().Field("revisionId")
		arrives("deniedByGroup", false)
		put("Allow", rule, "resourceArn", s.arn).Fails("OperationAbortedException")
		put("Allow", rule, "resourceArn", s.arn, "expectedRevisionId", revision).OK()
		logsCall(s.Root, "DeleteResourcePolicy", "policyName", "events").OK()
		arrives("allowedByGroup", true)

		logsCall(s.Root, "DescribeResourcePolicies").OK(`[]`)
		logsCall(s.Root, "DescribeResourcePolicies", "policyScope", "RESOURCE").OK(s.arn)
		s.app("DeleteLogGroup").OK()
		logsCall(s.Root, "DescribeResourcePolicies", "policyScope", "RESOURCE").OK(`[]`)
		for i := range 10 {
			put("Allow", rule, "policyName", fmt.Sprint(i)).OK()
		}
		put("Allow", rule, "policyName", "eleventh").Fails("LimitExceededException")
	})
}

// addKey returns a KMS key that only the group app can use.
func (s *logsSite) addKey() string {
	return s.Root.JSON("kms:CreateKey", fmt.Sprintf(`{"Policy": %q}`, servicetest.Policy(
		`"Effect": "Allow", "Action": "kms:*", "Resource": "*", "Principal": {"AWS": "`+s.Root.Account+`"}`,
		`"Effect": "Allow", "Action": "kms:*", "Resource": "*", "Principal": {"Service": "logs.test-1.amazonaws.com"},
			"Condition": {"ArnEquals": {"kms:EncryptionContext:aws:logs:arn": "`+s.arn+`"}}`))).OK().Field("Arn")
}

func TestEncryption(t *testing.T) {
	run(t, func(t *testing.T, s *logsSite) {
		key := s.addKey()
		logsCall(s.Root, "CreateLogGroup", "logGroupName", "other", "kmsKeyId", key).Fails(logsDenied)
		s.put(event(time.Second, "plain")).OK()
		s.app("AssociateKmsKey", "kmsKeyId", key).OK()
		s.put(event(0, "secret")).OK()
		data := bytes.Join(s.stored("data"), nil)
		if len(data) == 0 || bytes.Contains(data, []byte("plain")) || bytes.Contains(data, []byte("secret")) {
			t.Errorf("stored: %q", data)
		}
		s.Root.JSON("kms:DisableKey", `{"KeyId": "`+key+`"}`).OK()
		s.put(event(0, "lost")).Fails(logsDenied)
		s.app("DisassociateKmsKey").OK()
		s.put(event(0, "again")).OK()
		s.app("FilterLogEvents").Fails(logsDenied)
		s.filter("plain", "endTime", time.Now().UnixMilli()-1)
		s.Root.JSON("kms:EnableKey", `{"KeyId": "`+key+`"}`).OK()
		s.filter("plainsecretagain")
	})
}
