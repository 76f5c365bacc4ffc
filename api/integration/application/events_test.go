package application

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/cloud"
)

func (u user) changeAccount(change func(*cloud.Account)) {
	u.Site.Must(u.Site.Write(u.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, u.Account)
		change(&a)
		return errors.Join(err, store.Accounts.Put(ctx, tx, a))
	}))
}

func TestBusesAndRules(t *testing.T) {
	inSite(t, func(me, other user) {
		me.call("CreateEventBus", "Name", "default").Fails("ResourceAlreadyExistsException")
		me.call("DeleteEventBus", "Name", "default").Fails(eventsInvalid)
		me.call("CreateEventBus", "Name", "shop", "LogConfig", object{"Level": "INFO"}).Fails(eventsInvalid)
		bus := me.call("CreateEventBus", "Name", "shop").OK().Field("EventBusArn")
		me.call("UpdateEventBus", "Name", "shop", "Description", "sales").OK()
		next := me.call("ListEventBuses", "Limit", 1).OK("event-bus/default").Field("NextToken")
		me.call("ListEventBuses", "Limit", 1, "NextToken", next).OK(bus, "sales")

		rule := func(action string, members ...any) *servicetest.Response {
			return me.call(action, append(members, "Name", "r", "EventBusName", bus)...)
		}
		rule("PutRule").Fails(eventsInvalid, "must be specified")
		rule("PutRule", "EventPattern", `{"a": 1}`).Fails("InvalidEventPatternException")
		rule("PutRule", "ScheduleExpression", "rate(1 day)").Fails(eventsInvalid, "default event bus")
		arn := me.arn("events", "rule/shop/r")
		rule("PutRule", "EventPattern", fromApp, "Tags", []object{{"Key": "a", "Value": "b"}}).OK(arn)
		q := me.queue("q")
		me.call("PutTargets", "Rule", "r", "EventBusName", "shop", "Targets", []object{target(q, "Id", "x")}).OK()
		rule("PutRule", "EventPattern", fromApp, "State", "DISABLED").OK()
		me.put(`{"n":1}`, "EventBusName", "shop").OK()
		rule("EnableRule").OK()
		me.put(`{"n":2}`, "EventBusName", "shop").OK()
		me.put(`{"n":3}`).OK()
		me.expect(q, `{"n":2}`)
		me.expectSum("1", "Invocations", "EventBusName", "shop", "RuleName", "r")
		me.call("ListRuleNamesByTarget", "TargetArn", q, "EventBusName", "shop").OK(`["r"]`)
		me.call("ListTagsForResource", "ResourceARN", arn).OK(`"b"`)
		other.call("ListTagsForResource", "ResourceARN", arn).Fails(eventsDenied)
		other.call("ListRules", "EventBusName", bus).Fails(eventsDenied)

		me.changeAccount(func(a *cloud.Account) { a.Limits.Set = map[string]int64{"event-rules": 1, "event-buses": 1} })
		me.call("PutRule", "Name", "more", "EventPattern", fromApp).Fails("LimitExceededException")
		me.call("CreateEventBus", "Name", "more").Fails("LimitExceededException")

		me.call("DeleteEventBus", "Name", "shop").Fails(eventsInvalid, "has rules")
		rule("DeleteRule").Fails(eventsInvalid, "has targets")
		me.call("RemoveTargets", "Rule", "r", "EventBusName", "shop", "Ids", []string{"x"}).OK()
		for range 2 {
			rule("DeleteRule").OK()
			rule("DescribeRule").Fails(eventsNotFound)
			me.call("DeleteEventBus", "Name", "shop").OK()
		}
	})
}

func TestRefusedInput(t *testing.T) {
	inSite(t, func(me, other user) {
		q := me.queue("q")
		me.rule("r", `{"version": ["0"]}`, target(q))
		for want, t := range map[string]object{
			"delivers only":       target(me.arn("states", "stateMachine:m")),
			"region":              target(strings.Replace(q, "test-1", "test-2", 1)),
			"SqsParameters":       target(q + ".fifo"),
			"dead-letter":         target(q, "DeadLetterConfig", target(q+".fifo")),
			"Only one of":         target(q, "Input", "1", "InputPath", "$"),
			"JSON syntax":         target(q, "Input", "{"),
			"placeholder x":       target(q, "InputTransformer", object{"InputTemplate": "<x>"}),
			"not be the same":     target(me.arn("events", "event-bus/default")),
			"RoleArn is required": target(other.arn("sqs", "q")),
		} {
			me.putTargets("r", t).Fails(eventsInvalid, want)
		}
		me.putTargets("r", target(q), target(q), target(q), target(q), target(q), target(q)).Fails("LimitExceededException")
		me.put("{}", "Source", "aws.ec2").OK("NotAuthorizedForSourceException", `"FailedEntryCount":1`)
		me.put("{}", "Source", nil).OK("Source is a required argument")
		me.put("{}", "EventBusName", "missing").OK(eventsNotFound)
		me.put("[]").OK("MalformedDetail")
		me.put(strings.Repeat(`{"a":`, 10_000) + "1" + strings.Repeat("}", 10_000)).OK("MalformedDetail")
		me.put(`{"a":"`+strings.Repeat("x", 256<<10)+`"}`).Fails(eventsInvalid, "over the limit")
		me.expect(q)

		me.call("TestEventPattern", "EventPattern", fromApp, "Event", `{"source": "app"}`).Fails(eventsInvalid)
		me.put("{}").OK()
		event := me.receive(q)[0]
		me.call("TestEventPattern", "EventPattern", fromApp, "Event", event).OK("true")
		me.call("TestEventPattern", "EventPattern", `{"source": ["x"]}`, "Event", event).OK("false")
	})
}

func transformer(template string) object {
	return object{"InputTemplate": template, "InputPathsMap": object{"a": "$.detail.a", "time": "$.time"}}
}

func TestTargets(t *testing.T) {
	inSite(t, func(me, _ user) {
		q, group := me.queue("q"), me.arn("logs", "log-group:events:*")
		me.call("logs:CreateLogGroup", "logGroupName", "events").OK()
		me.call("logs:PutResourcePolicy", "policyName", "events", "policyDocument", me.admitting("logs:*", group)).OK()
		me.rule("r", fromApp, target(q), target(q, "Input", `"constant"`), target(me.topic(q), "InputPath", "$.detail.z"),
			target(q, "InputTransformer", transformer(`"<aws.events.rule-name> saw <a>"`)))
		me.rule("log", fromApp, target(group),
			target(group, "InputTransformer", transformer(`{"timestamp": <time>, "message": "logged <a>"}`)))
		id := me.put(`{"z": 1.50, "a": "<b>"}`).OK().Field("EventId")
		me.expect(q, `"constant"`, `"r saw <b>"`, `TopicArn & "1.50"`, `{"version":"0","id":"`+id+`","detail-type":"test",`+
			`"source":"app","account":"`+me.Account+`","time":"2000-01-01T00:00:00Z","region":"test-1","resources":[],`+
			`"detail":{"z":1.50,"a":"<b>"}}`)
		me.call("logs:GetLogEvents", "logGroupName", "events", "logStreamName", "log").OK(id, `"logged `)
	})
}

func TestFIFOOrderAcrossRestarts(t *testing.T) {
	inSite(t, func(me, _ user) {
		q := me.queue("q.fifo", "FifoQueue", "true", "ContentBasedDeduplication", "true")
		me.rule("r", fromApp, target(q, "InputPath", "$.detail.n", "SqsParameters", object{"MessageGroupId": "g"}))
		var want []string
		for n := range 40 {
			want = append(want, fmt.Sprint(n))
			if me.put(`{"n":` + want[n] + "}").OK(); n%16 == 15 {
				me.restart(10 * time.Minute) // longer than SQS deduplicates
			}
		}
		if got := me.receive(q); !slices.Equal(got, want) {
			me.t.Errorf("received %v", got)
		}
	})
}

func TestEventsDeadLetters(t *testing.T) {
	inSite(t, func(me, _ user) {
		me.call("sqs:CreateQueue", "QueueName", "private").OK()
		private, dead, role := me.arn("sqs", "private"), me.queue("dead"), me.role("events")
		to := func(arn string, members ...any) object {
			return target(arn, append(members, "DeadLetterConfig", target(dead))...)
		}
		me.rule("r", fromApp, to(private), to(private, "RoleArn", role), to(private, "RoleArn", me.role("ec2")),
			to(me.arn("sqs", "missing"), "RoleArn", role), target(private, "DeadLetterConfig", target(private)))
		id, rule := me.put("{}").OK().Field("EventId"), me.arn("events", "rule/r")
		me.expect(private, id)
		me.expect(dead, id+" & ERROR_CODE=NO_PERMISSIONS & RULE_ARN="+rule+" & TARGET_ARN="+private,
			"FAILED_TO_ASSUME_ROLE", "NO_RESOURCE")
		for metric, want := range map[string]string{"MatchedEvents": "1", "Invocations": "5", "FailedInvocations": "4",
			"InvocationsSentToDlq": "3", "InvocationsFailedToBeSentToDlq": "1"} {
			me.expectSum(want, metric, "RuleName", "r")
		}
		me.expectSum("2", "FailedDeliveries", "SourceArn", rule, "ErrorCode", "NO_PERMISSIONS")
	})
}

func TestBusesForwardOnce(t *testing.T) {
	inSite(t, func(me, other user) {
		for from, to := range map[user]user{me: other, other: me} {
			from.rule("r", fromApp, target(from.queue("q")), target(to.arn("events", "event-bus/default"),
				"RoleArn", from.role("events"), "DeadLetterConfig", target(from.queue("dead"))))
		}
		bus := other.arn("events", "event-bus/default")
		me.put("{}", "EventBusName", bus).Fails(eventsDenied)
		me.put("{}").OK()
		me.expect(me.arn("sqs", "dead"), "NO_PERMISSIONS")

		me.call("PutPermission", "StatementId", "s", "Action", "events:PutEvents", "Principal", "*").OK()
		other.call("PutPermission", "StatementId", "s", "Action", "events:PutEvents", "Principal", me.Account).OK()
		id := me.put("{}").OK().Field("EventId")
		other.expect(other.arn("sqs", "q"), id+" & "+me.Account)
		other.expect(other.arn("sqs", "dead"), "THIRD_ACCOUNT_HOP_DETECTED")
		me.expect(me.arn("sqs", "q"), id, "")

		me.put("{}", "EventBusName", bus).OK("EventId")
		other.call("RemovePermission", "StatementId", "s").OK()
		other.call("RemovePermission", "StatementId", "s").Fails(eventsNotFound)
		me.put("{}", "EventBusName", bus).Fails(eventsDenied)
	})
}

func TestEventsConditionKeys(t *testing.T) {
	inSite(t, func(me, _ user) {
		q := me.queue("q")
		u := user{me.AddUser("u", servicetest.Policy(
			`"Effect": "Allow", "Action": ["events:PutRule", "events:PutEvents"], "Resource": "*",
			"Condition": {"ForAllValues:StringEquals": {"events:source": "app"}}`,
			`"Effect": "Allow", "Action": "events:PutTargets", "Resource": "*", "Condition": {
			"ForAllValues:ArnEquals": {"events:TargetArn": "`+q+`"}, "StringEquals": {"aws:ResourceTag/a": "b"}}`)), me.t}
		tags := []object{{"Key": "a", "Value": "b"}}
		u.put("{}").OK()
		u.put("{}", "Source", "else").Fails(eventsDenied)
		u.call("PutRule", "Name", "r", "EventPattern", `{"source": ["app", {"prefix": ""}]}`).Fails(eventsDenied)
		u.call("PutRule", "Name", "r", "EventPattern", fromApp, "Tags", tags).Fails(eventsDenied, "TagResource")
		arn := u.call("PutRule", "Name", "r", "EventPattern", fromApp).OK().Field("RuleArn")
		me.call("TagResource", "ResourceARN", arn, "Tags", tags).OK()
		u.putTargets("r", target(q)).OK()
		u.putTargets("r", target(q), target(q+"2")).Fails(eventsDenied)
		role := me.role("events")
		u.putTargets("r", target(q, "RoleArn", role)).Fails(eventsDenied, "iam:PassRole")
		me.call("PutRule", "Name", "passing", "EventPattern", fromApp, "RoleArn", role).OK()
		bus := me.call("CreateEventBus", "Name", "other").OK().Field("EventBusArn")
		all := me.AddUser("all", servicetest.Policy(`"Effect": "Allow", "Action": "events:*", "Resource": "*"`))
		user{all, me.t}.putTargets("passing", target(bus)).Fails(eventsDenied, "iam:PassRole")
		me.call("UntagResource", "ResourceARN", arn, "TagKeys", []string{"a"}).OK()
		u.putTargets("r", target(q)).Fails(eventsDenied)
	})
}

func TestSchedules(t *testing.T) {
	inSite(t, func(me, _ user) {
		q := me.queue("q")
		schedule := func(expression string) *servicetest.Response {
			return me.call("PutRule", "Name", "r", "ScheduleExpression", expression)
		}
		schedule("rate(1 minutes)").Fails(eventsInvalid)
		arn := schedule("rate(2 minutes)").OK().Field("RuleArn")
		me.putTargets("r", target(q)).OK()
		time.Sleep(3 * time.Minute)
		me.expect(q, `T00:02:00Z & "Scheduled Event" & "aws.events" & "detail":{} & `+arn)
		schedule("rate(2 minutes)").OK()
		me.restart(4 * time.Minute)
		me.restart(0)
		me.expect(q, "T00:04:00Z", "T00:06:00Z")

		me.changeAccount(func(a *cloud.Account) { a.Suspended = true })
		time.Sleep(2 * time.Minute)
		me.changeAccount(func(a *cloud.Account) { a.Suspended = false })
		me.call("DisableRule", "Name", "r").OK()
		time.Sleep(2 * time.Minute)
		me.expect(q)

		schedule("cron(0/30 * * * ? *)").OK()
		me.restart(5 * time.Hour)
		me.expect(q, "T00:30:00Z", "T04:30:00Z", "T05:00:00Z")
	})
}
