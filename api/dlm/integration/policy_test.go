package integration

import (
	"strings"
	"testing"

	"eucad/api/dlm/wire"
	"eucad/api/service/servicetest"
	"eucad/store/cloud"
	"eucad/store/module/dlm"
)

const invalid, notFound, denied = "InvalidRequestException", "ResourceNotFoundException", "AccessDeniedException"

func TestPolicies(t *testing.T) {
	inSite(t, func(s *site) {
		id := s.create("VOLUME", keepTwo, "")
		arn := s.wantPolicy(id, `"DateCreated":"2000-01-01T00:00:00.000Z"`, `"Times":["00:00"]`).Field("PolicyArn")
		call(s.Root, &wire.TagResourceInput{ResourceArn: &arn,
			Tags: map[string]string{"a": "", "b": "", "team": "blue"}}).OK()
		call(s.Root, &wire.TagResourceInput{ResourceArn: &arn, Tags: map[string]string{"aws:a": ""}}).Fails(invalid)
		call(s.Root, &wire.UntagResourceInput{ResourceArn: &arn, TagKeys: []string{"a", "b"}}).OK()
		call(s.Root, &wire.ListTagsForResourceInput{ResourceArn: &arn}).OK(`{"team":"blue"}`)
		call(s.Root, &wire.GetLifecyclePoliciesInput{TargetTags: []string{"a=b", "backup=yes"}, State: new("ENABLED")}).OK(id)
		for _, in := range []wire.GetLifecyclePoliciesInput{{PolicyIds: []string{"policy-0"}}, {State: new("ERROR")},
			{ResourceTypes: []string{"INSTANCE"}}, {TagsToAdd: []string{"backup=yes"}}, {DefaultPolicyType: new("ALL")}} {
			call(s.Root, &in).OK("[]")
		}
		call(s.Other, &wire.GetLifecyclePoliciesInput{}).OK("[]")
		call(s.Other, &wire.ListTagsForResourceInput{ResourceArn: &arn}).Fails(notFound)
		call(s.Other, &wire.DeleteLifecyclePolicyInput{PolicyId: &id}).Fails(notFound)

		in := s.request("VOLUME", keepTwo, "")
		call(s.Other, in).Fails(invalid, "this account")
		user := s.Root.AddUser("user", servicetest.Policy(`"Effect": "Allow", "Action": "dlm:*", "Resource": "*"`,
			`"Effect": "Deny", "Action": "dlm:Delete*", "Resource": "*",
			"Condition": {"StringEquals": {"aws:ResourceTag/team": "blue"}}`))
		call(user, in).Fails(denied, "iam:PassRole")
		call(user, &wire.UpdateLifecyclePolicyInput{PolicyId: &id, PolicyDetails: in.PolicyDetails}).Fails(denied)
		call(user, &wire.UpdateLifecyclePolicyInput{PolicyId: &id, State: new("DISABLED")}).OK()
		call(user, &wire.DeleteLifecyclePolicyInput{PolicyId: &id}).Fails(denied)

		for _, changed := range []*wire.CreateLifecyclePolicyInput{s.request("INSTANCE", keepTwo, ""),
			s.request("VOLUME", keepADay, "")} {
			call(s.Root, &wire.UpdateLifecyclePolicyInput{PolicyId: &id, PolicyDetails: changed.PolicyDetails}).
				Fails(invalid, "change")
		}
		s.changeAccount(func(a *cloud.Account) { a.Limits.Set = map[string]int64{dlm.QuotaPolicies: 2} })
		call(s.Root, in).OK()
		call(s.Root, in).Fails("LimitExceededException")
	})
}

func TestRefusals(t *testing.T) {
	inSite(t, func(s *site) {
		const interval, count, name = `"Interval": 1`, `"Count": 2`, `"Name": "hourly"`
		for _, tt := range []struct{ old, new, more, want string }{
			{interval, `"Interval": 5`, "", "Interval of"},
			{interval, interval + `, "Times": ["24:00"]`, "", "times"},
			{interval, interval + `, "CronExpression": "cron(0 * * * ? *)"`, "", "combined"},
			{interval, `"CronExpression": "cron(0,1 0 * * ? *)"`, "", "1 hour"},
			{interval, `"CronExpression": "cron(0 0 30 2 ? *)"`, "", "1 year"},
			{interval, `"CronExpression": "cron(0 0 * * * *)"`, "", "not valid"},
			{interval, interval + `, "Scripts": [{"ExecutionHandler": "abc"}]`, "", "not supported"},
			{count, `"Count": 0`, "", "RetainRule"},
			{count, `"Interval": 1`, "", "RetainRule"},
			{count, `"Interval": 101, "IntervalUnit": "YEARS"`, "", "RetainRule"},
			{count, count + `, "Interval": 1, "IntervalUnit": "DAYS"`, "", "RetainRule"},
			{name, `"FastRestoreRule": {}`, "", "not supported"},
			{name, `"TagsToAdd": [{"Key": "aws:dlm:frozen", "Value": "true"}]`, "", "reserved"},
			{name, `"VariableTags": [{"Key": "a", "Value": "$(timestamp)"}]`, "", "instances"},
			{keepTwo, "{}", "", "createRule"},
			{keepTwo, keepTwo + "," + keepTwo, "", "Two schedules"},
			{"", "", `, "ResourceLocations": []`, "resourceLocations"},
			{"", "", `, "PolicyType": "EVENT_BASED_POLICY"`, "not supported"},
			{"", "", `, "PolicyLanguage": "SIMPLIFIED"`, "not supported"},
			{"", "", `, "PolicyType": "IMAGE_MANAGEMENT"`, "INSTANCE"},
			{"", "", `, "Parameters": {"ExcludeBootVolume": true}`, "exclude"},
		} {
			call(s.Root, s.request("VOLUME", strings.Replace(keepTwo, tt.old, tt.new, 1), tt.more)).Fails(invalid, tt.want)
		}
	})
}
