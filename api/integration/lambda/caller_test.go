package lambda

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"eucad/api/lambda/lambdatest"
	"eucad/api/lambda/wire"
	"eucad/api/service/servicetest"
)

func TestCallsFromServices(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 4)
		f := s.record("f", nil)
		callFromRules(f)
		callFromBucket(f)
		callFromTopic(f)
		callFromAlarm(f)
	})
}

func callFromRules(f *recorder) {
	dead := f.addQueue("undelivered")
	put := func() { f.Root.JSON("events:PutEvents", eventsOf("shop")).OK() }
	target := members{"Arn": f.arn, "DeadLetterConfig": members{"Arn": dead}}
	rule := f.addRule("default", "shop", target)
	put()
	f.receive(dead).OK("NO_PERMISSIONS", rule)

	target["RoleArn"] = addRole(f.Root, "rule", "events.amazonaws.com")
	f.Root.Query("iam:AttachRolePolicy", "RoleName", "rule",
		"PolicyArn", "arn:aws:iam::aws:policy/service-role/AWSLambdaRole").OK()
	f.addRule("default", "shop", target)
	put()
	f.wantCall(`"detail-type":"order","source":"shop"`, `"detail":{"n":7}`)

	delete(target, "RoleArn")
	f.permit("events", rule)
	transformer := members{"InputPathsMap": members{"n": "$.detail.n"}, "InputTemplate": `{"count":<n>}`}
	target["InputTransformer"] = transformer
	f.addRule("default", "shop", target)
	put()
	f.wantCall(`{"count":7}`)

	target["Arn"] = f.arn + ":missing"
	f.addRule("default", "shop", target)
	put()
	f.receive(dead).OK("NO_RESOURCE")
	target["Arn"] = f.arn + ":a:b"
	f.call("events:PutTargets", members{"Rule": "shop", "Targets": []members{target}}).Fails("ValidationException")
}

func callFromBucket(f *recorder) {
	f.Root.REST("s3", http.MethodPut, "/photos", "").OK()
	images := toFunction(f.arn,
		"<Filter><S3Key><FilterRule><Name>suffix</Name><Value>.jpg</Value></FilterRule></S3Key></Filter>")
	f.notify("photos", images).Fails("InvalidArgument", "Unable to validate", f.arn)
	f.permit("s3", "arn:aws:s3:::photos")
	f.notify("photos", images+toFunction(f.arn, "")).Fails("InvalidArgument", "ambiguously")
	f.notify("photos", toFunction(f.arn+":missing", "")).Fails("InvalidArgument", "Unable to validate")
	f.notify("photos", images).OK()
	f.Root.REST("s3", http.MethodGet, "/photos?notification=", "").OK("<CloudFunction>"+f.arn+"</CloudFunction>", ".jpg")
	f.Root.REST("s3", http.MethodPut, "/photos/a.txt", "text").OK()
	f.Root.REST("s3", http.MethodPut, "/photos/a.jpg", "image").OK()
	f.wantCall(`{"Records":[{`, `"eventName":"ObjectCreated:Put"`, `"key":"a.jpg"`, `"size":5`)
}

func callFromTopic(f *recorder) {
	topic, dead := f.addTopic("news"), f.addQueue("unsent")
	attribute := func(name, value string) []string {
		return []string{"Attributes.entry.1.key", name, "Attributes.entry.1.value", value}
	}
	f.subscribe(topic, "lambda", "f").Fails("InvalidParameter", "ARN")
	f.subscribe(topic, "lambda", strings.Replace(f.arn, f.Root.Account, f.Other.Account, 1)).Fails("AuthorizationError")
	f.subscribe(topic, "lambda", f.arn, attribute("RawMessageDelivery", "true")...).Fails("InvalidParameter", "raw")
	sub := f.subscribe(topic, "lambda", f.arn, attribute("RedrivePolicy", `{"deadLetterTargetArn": "`+dead+`"}`)...).
		OK().Field("SubscriptionArn")
	publish := func(text string, more ...string) {
		f.Root.Query("sns:Publish", append(more, "TopicArn", topic, "Message", text)...).OK()
	}
	publish("refused")
	f.receive(dead).OK("refused")
	f.permit("sns", topic)
	publish("plain")
	f.wantCall(`{"Records":[{"EventSource":"aws:sns","EventSubscriptionArn":"`+sub+`","EventVersion":"1.0","Sns":{`,
		`"Message":"plain","MessageAttributes":{}`, `"Subject":null`, `"SigningCertUrl":"`, `"UnsubscribeUrl":"`)
	f.Root.Query("sns:SetSubscriptionAttributes", "SubscriptionArn", sub, "AttributeName", "FilterPolicy",
		"AttributeValue", `{"colour": ["red"]}`).OK()
	publish("filtered")
	publish("red", "Subject", "Hello", "MessageAttributes.entry.1.Name", "colour",
		"MessageAttributes.entry.1.Value.DataType", "String", "MessageAttributes.entry.1.Value.StringValue", "red")
	f.wantCall(`{"colour":{"Type":"String","Value":"red"}}`, `"Subject":"Hello"`)
}

func callFromAlarm(f *recorder) {
	alarm := f.site.arn("cloudwatch", "alarm:busy")
	f.permit("lambda.alarms.cloudwatch", alarm)
	f.Root.Query("cloudwatch:PutMetricAlarm", "AlarmName", "busy", "Namespace", "shop", "MetricName", "load",
		"Statistic", "Sum", "Period", "60", "EvaluationPeriods", "1", "Threshold", "1",
		"ComparisonOperator", "GreaterThanThreshold", "AlarmActions.member.1", f.arn).OK()
	f.Root.Query("cloudwatch:SetAlarmState", "AlarmName", "busy", "StateValue", "ALARM", "StateReason", "test").OK()
	f.wantCall(`"alarmArn":"`+alarm, `"source":"aws.cloudwatch"`, `"alarmData":{"alarmName":"busy"`, `"value":"ALARM"`,
		`"value":"INSUFFICIENT_DATA"`)
	f.Root.Query("cloudwatch:DescribeAlarmHistory", "AlarmName", "busy").OK("Successfully executed action " + f.arn)
}

// A trigger makes the request that leads to a function.
type trigger func(traceHeader ...string) *servicetest.Response

func (s *site) upload(bucket string) trigger {
	s.Root.REST("s3", http.MethodPut, "/"+bucket, "").OK()
	return func(header ...string) *servicetest.Response {
		return s.Root.REST("s3", http.MethodPut, "/"+bucket+"/key", "x", header...)
	}
}

func (s *site) post(service, target, body string) trigger {
	return func(header ...string) *servicetest.Response {
		return s.Root.REST(service, http.MethodPost, "/", body, append(header, "X-Amz-Target", target)...)
	}
}

func (s *site) publishTo(topic string) trigger {
	return func(header ...string) *servicetest.Response {
		return s.Root.REST("sns", http.MethodPost, "/", "Action=Publish&Message=x&TopicArn="+topic,
			append(header, "Content-Type", "application/x-www-form-urlencoded")...)
	}
}

// chains connect a function to a service.
var chains = map[string]func(f *recorder) trigger{
	"bucket": func(f *recorder) trigger {
		upload := f.upload("direct")
		f.permit("s3", "arn:aws:s3:::direct")
		f.notify("direct", toFunction(f.arn, "")).OK()
		return upload
	},
	"bucket-bus": func(f *recorder) trigger {
		upload := f.upload("routed")
		f.notify("routed", "<EventBridgeConfiguration/>").OK()
		f.permit("events", f.addRule("default", "aws.s3", members{"Arn": f.arn}))
		return upload
	},
	"queue": func(f *recorder) trigger {
		f.mapQueue(f.addQueue("again"), wire.CreateEventSourceMappingInput{})
		return f.post("sqs", "AmazonSQS.SendMessage", `{"QueueUrl": "again", "MessageBody": "x"}`)
	},
	"topic": func(f *recorder) trigger {
		topic := f.addTopic("again")
		f.permit("sns", topic)
		f.subscribe(topic, "lambda", f.arn).OK()
		return f.publishTo(topic)
	},
	"topic-queue": func(f *recorder) trigger {
		topic, queue := f.addTopic("fanned"), f.addQueue("fanned")
		f.subscribe(topic, "sqs", queue).OK()
		f.mapQueue(queue, wire.CreateEventSourceMappingInput{})
		return f.publishTo(topic)
	},
	"bus": func(f *recorder) trigger {
		f.permit("events", f.addRule("default", "again", members{"Arn": f.arn}))
		return f.post("events", "AWSEvents.PutEvents", eventsOf("again"))
	},
	"bus-bus": func(f *recorder) trigger {
		bus := f.call("events:CreateEventBus", members{"Name": "second"}).OK().Field("EventBusArn")
		role := addRole(f.Root, "forward", "events.amazonaws.com")
		f.Root.Query("iam:PutRolePolicy", "RoleName", "forward", "PolicyName", "put", "PolicyDocument",
			allow("events:PutEvents", "*")).OK()
		f.addRule("default", "forwarded", members{"Arn": bus, "RoleArn": role})
		f.permit("events", f.addRule("second", "forwarded", members{"Arn": f.arn}))
		return f.post("events", "AWSEvents.PutEvents", eventsOf("forwarded"))
	},
}

func TestEndlessChainsThroughServicesStop(t *testing.T) {
	inSite(t, func(s *site) {
		s.addNode("n1", 16)
		for name, connect := range chains {
			var again trigger
			calls, ready := 0, make(chan struct{})
			f := s.record(name, func(c lambdatest.Call) ([]byte, error) {
				<-ready
				if calls++; calls < 20 {
					again("X-Amzn-Trace-Id", c.TraceID)
				}
				return nil, nil
			})
			again = connect(f)
			close(ready)
			again().OK()
			if got := len(f.take(15 * time.Second)); got != 16 {
				s.t.Errorf("%s: %d calls, want 16", name, got)
			}
		}
		s.wantBacklog("again", 1)
	})
}
