package application

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
)

const (
	apiCalls = `"detail-type": ["AWS API Call via CloudTrail"]`
	allCalls = "ENABLED_WITH_ALL_CLOUDTRAIL_MANAGEMENT_EVENTS"
)

func TestCallsAreEvents(t *testing.T) {
	inSite(t, func(me, other user) {
		changes, reads, broad := me.queue("changes"), me.queue("reads"), me.queue("broad")
		me.rule("changes", `{"source": ["aws.ec2"], `+apiCalls+`}`, target(changes))
		me.rule("broad", `{"source": ["aws.ec2"]}`, target(broad))
		me.call("PutRule", "Name", "reads", "State", allCalls,
			"EventPattern", `{"detail": {"eventName": ["DescribeVpcs"]}}`).OK()
		me.putTargets("reads", target(reads)).OK()
		me.call("DescribeRule", "Name", "reads").OK(allCalls)

		vpc := me.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK().Field("vpcId")
		me.Query("ec2:DescribeVpcs").OK()
		me.Query("ec2:DeleteVpc", "VpcId", "vpc-00000000000000000").Fails("InvalidVpcID.NotFound")
		other.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK()
		time.Sleep(time.Second)
		me.expect(changes,
			`"source":"aws.ec2" & "eventName":"CreateVpc" & "vpc":{"vpcId":"`+vpc+`"} & "type":"Root" & "awsRegion":"test-1"`,
			`"eventName":"DeleteVpc" & "errorCode":"InvalidVpcID.NotFound" & "requestParameters":{"vpcId":`)
		me.expect(reads, `"eventName":"DescribeVpcs" & "readOnly":true`)
		me.expect(broad)
	})
}

// The audit trail has the cause of a refusal, which is for operators.
func TestCallEventsHideOperatorsDetails(t *testing.T) {
	inSite(t, func(me, other user) {
		q, theirs := me.queue("q"), other.queue("q")
		me.rule("r", `{"source": ["aws.sts"], `+apiCalls+`}`, target(q))
		other.rule("r", `{"source": ["aws.sts"], `+apiCalls+`}`, target(theirs))
		role := me.Query("iam:CreateRole", "RoleName", "r", "AssumeRolePolicyDocument", servicetest.Policy(
			`"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": "`+me.Account+`"}`)).OK().Field("Arn")
		other.Query("sts:AssumeRole", "RoleArn", role, "RoleSessionName", "try").Fails("AccessDenied")
		time.Sleep(time.Second)
		got := other.receive(theirs)
		if len(got) != 1 || !strings.Contains(got[0], `"errorCode":"AccessDenied"`) ||
			strings.Contains(got[0], "errorMessage") {
			t.Errorf("the caller gets %q", got)
		}
		if got := fmt.Sprint(me.receive(q)); strings.Contains(got, "accessKeyId") || strings.Contains(got, "errorMessage") {
			t.Errorf("the role's owner gets %s", got)
		}
	})
}

// Deliveries assume roles, use keys, create log streams and are denied. None of that may cause further events.
func TestRuleForAllCallsDoesNotTriggerItself(t *testing.T) {
	inSite(t, func(me, _ user) {
		key := me.call("kms:CreateKey").OK().Field("Arn")
		role, closed := me.role("events"), me.arn("sqs", "closed")
		me.call("sqs:CreateQueue", "QueueName", "closed").OK()
		me.call("logs:CreateLogGroup", "logGroupName", "g").OK()
		me.call("PutRule", "Name", "all", "State", allCalls,
			"EventPattern", `{"detail": {"eventName": [{"prefix": ""}]}}`).OK()
		me.putTargets("all", target(me.queue("q", "KmsMasterKeyId", key), "RoleArn", role), target(closed),
			target(me.arn("logs", "log-group:g"))).OK()
		time.Sleep(time.Minute)
		me.expectSum("3", "TriggeredRules", "RuleName", "all") // PutRule, CreateQueue and PutTargets
	})
}

func TestRulesThatCannotFireAreRefused(t *testing.T) {
	inSite(t, func(me, _ user) {
		for pattern, want := range map[string]string{
			`{"source": ["aws.health"]}`:                                         "no events from aws.health",
			`{"source": ["aws.s3"], "detail-type": ["Object Restore Expired"]}`:  "Object Created",
			`{"source": ["aws.iam"]}`:                                            "sends only calls",
			`{"source": ["aws.ec2"], "detail": {"eventName": ["DescribeVpcs"]}}`: allCalls,

			`{"source": ["aws.health", "app"]}`:                                         "",
			`{"source": ["aws.ec2"], "detail-type": [{"prefix": "EBS"}]}`:               "",
			`{"$or": [{"source": ["aws.health"]}, {"detail-type": ["mine"]}]}`:          "",
			`{"source": ["aws.iam"], "detail": {"eventSource": ["iam.amazonaws.com"]}}`: "",
		} {
			if r := me.call("PutRule", "Name", "r", "EventPattern", pattern); want == "" {
				r.OK()
			} else {
				r.Fails(eventsInvalid, want)
			}
		}
	})
}
