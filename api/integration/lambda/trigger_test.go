package lambda

import (
	"strings"
	"testing"

	"eucad/api/lambda/wire"
)

func TestTriggerSettings(t *testing.T) {
	inSite(t, func(s *site) {
		arn, f := s.create("f"), new("f")
		queue := "arn:aws:sqs:test-1:" + s.Root.Account + ":q"
		mapping := &wire.CreateEventSourceMappingInput{FunctionName: f, EventSourceArn: &queue,
			FunctionResponseTypes: []string{"ReportBatchItemFailures"}, Tags: map[string]string{"team": "a"},
			FilterCriteria: &wire.FilterCriteria{Filters: []wire.Filter{{Pattern: new(`{"body": "x"}`)}}}}
		s.send(mapping).Fails(invalid, "Invalid filter pattern")
		mapping.FilterCriteria.Filters[0].Pattern = new(`{"body": ["x"]}`)
		s.Root.JSON("sqs:CreateQueue", `{"QueueName": "q", "Attributes": {"VisibilityTimeout": "2"}}`).OK()
		s.send(mapping).Fails(invalid, "execution role does not have permissions")
		s.attach("AWSLambdaSQSQueueExecutionRole")
		s.send(mapping).Fails(invalid, "Queue visibility timeout: 2 seconds")
		s.send(&wire.UpdateFunctionConfigurationInput{FunctionName: f, Timeout: new(int64(2))}).OK()
		created := s.send(mapping).OK(`"State":"Creating"`)
		id := new(created.Field("UUID"))
		s.send(mapping).Fails(conflict, *id)
		s.send(&wire.UpdateEventSourceMappingInput{UUID: id, BatchSize: new(int64(11))}).Fails(invalid, "window")
		s.send(&wire.UpdateEventSourceMappingInput{UUID: id, Enabled: new(false)}).OK(`"State":"Disabling"`)
		s.send(&wire.ListEventSourceMappingsInput{FunctionName: f, EventSourceArn: &queue}).
			OK(`"State":"Disabled"`, "ReportBatchItemFailures", `[\"x\"]`)
		s.send(&wire.ListEventSourceMappingsInput{FunctionName: new("g")}).OK(`"EventSourceMappings":[]`)
		s.send(&wire.ListTagsInput{Resource: new(created.Field("EventSourceMappingArn"))}).OK(`{"team":"a"}`)
		send(s.Other, &wire.GetEventSourceMappingInput{UUID: id}).Fails(notFound)
		s.send(&wire.DeleteEventSourceMappingInput{UUID: id}).OK()
		s.send(&wire.GetEventSourceMappingInput{UUID: id}).Fails(notFound)

		events := &wire.PutFunctionEventInvokeConfigInput{FunctionName: f, MaximumRetryAttempts: new(int64(0)),
			DestinationConfig: &wire.DestinationConfig{OnFailure: &wire.OnFailure{Destination: &arn}}}
		s.send(events).Fails(invalid, "destination for itself")
		other := s.create("g")
		events.DestinationConfig.OnFailure.Destination = &other
		s.send(events).Fails(invalid, "InvokeFunction")
		s.attach("AWSLambdaRole")
		s.send(events).OK()
		s.send(&wire.UpdateFunctionEventInvokeConfigInput{FunctionName: f, MaximumEventAgeInSeconds: new(int64(60))}).OK()
		s.send(&wire.ListFunctionEventInvokeConfigsInput{FunctionName: f}).
			OK(other, `"MaximumRetryAttempts":0`, `"MaximumEventAgeInSeconds":60`)
		s.send(&wire.PutFunctionRecursionConfigInput{FunctionName: f, RecursiveLoop: new("Allow")}).OK()
		s.send(&wire.GetFunctionRecursionConfigInput{FunctionName: f}).OK("Allow")
		s.send(&wire.ListProvisionedConcurrencyConfigsInput{FunctionName: f}).OK("[]")

		url := &wire.CreateFunctionUrlConfigInput{FunctionName: &arn, AuthType: new("NONE"),
			Cors: &wire.Cors{AllowOrigins: []string{"https://example.com"}}, InvokeMode: new("RESPONSE_STREAM")}
		s.send(url).Fails(invalid, "InvokeMode")
		url.InvokeMode = nil
		text := s.send(url).OK("example.com").Field("FunctionUrl")
		s.send(url).Fails(conflict)
		s.send(&wire.UpdateFunctionUrlConfigInput{FunctionName: f, AuthType: new("AWS_IAM"), Cors: &wire.Cors{}}).OK()
		if got := s.send(&wire.ListFunctionUrlConfigsInput{FunctionName: f}).OK(text, "AWS_IAM").Body; strings.Contains(got,
			"Cors") {
			t.Errorf("the URL has kept its CORS settings: %s", got)
		}

		s.send(&wire.DeleteFunctionInput{FunctionName: f}).OK()
		s.create("f")
		s.send(&wire.GetFunctionUrlConfigInput{FunctionName: f}).Fails(notFound)
		s.send(&wire.GetFunctionEventInvokeConfigInput{FunctionName: f}).Fails(notFound)
	})
}
