package lambda

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"strconv"
	"strings"

	"eucad/api/delivery"
	events "eucad/api/events/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/base/arn"
	"eucad/store/cloud"
)

// succeeded is the condition of an event whose function has returned.
const succeeded = "Success"

// busKind is that of a result on its way to an event bus. Its Subject is the detail type.
const busKind = "lambda result"

// The Notes of results, which name the metric of their failure.
const (
	destinationFailed = "DestinationDeliveryFailures"
	deadLetterFailed  = "DeadLetterErrors"
)

// finish ends an event, and sends its result to the destination and the dead-letter queue. out is nil unless it ran.
func (s *server) finish(ctx context.Context, a *attempt, condition string, out *outcome) error {
	trace := query.Val(out).trace
	if out == nil { // its result may lead back to the function, which must not go on forever either
		var runs int
		if trace, runs = s.extendTrace(a.snapshot, a.trace); runs > maxRecursion {
			s.record(a.snapshot, "AsyncEventsDropped", "Count", 1)
			return nil
		}
	}
	var results []delivery.Delivery
	add := func(target, body, metric string) *delivery.Delivery {
		results = append(results, delivery.Delivery{Account: a.AccountID, Service: principal, SourceARN: a.function.ARN,
			RoleARN: a.Role, Origin: a.Origin, Target: target, Body: body, Note: []byte(metric), TraceHeader: trace})
		return &results[len(results)-1]
	}
	destination, word := a.config.OnSuccess, "Success"
	if condition != succeeded {
		destination, word = a.config.OnFailure, "Failure"
		s.record(a.snapshot, "AsyncEventsDropped", "Count", 1)
	}
	if destination != "" {
		d := add(destination, s.describeResult(a, condition, out), destinationFailed)
		d.Origin = cmp.Or(a.config.Origin, a.Origin)
		if arn.Parse(destination).Service == "events" {
			d.Kind, d.Subject = busKind, "Lambda Function Invocation Result - "+word
		}
	}
	if condition != succeeded && a.DeadLetter != "" {
		d := add(a.DeadLetter, string(a.payload), deadLetterFailed)
		d.Attributes = deadLetterAttributes(a.requestID, condition, out)
	}
	if results == nil {
		return nil
	}
	err := s.enqueue(ctx, results...)
	if err != nil && condition == succeeded && ctx.Err() == nil { // running it again would repeat its effects
		s.record(a.snapshot, destinationFailed, "Count", 1)
		return nil
	}
	return unhurried(err)
}

func deadLetterAttributes(requestID, condition string, out *outcome) map[string]delivery.Attribute {
	status, failure := http.StatusTooManyRequests, struct{ ErrorMessage string }{condition}
	if out != nil {
		status = http.StatusOK
		json.Unmarshal(out.Payload, &failure) // a custom runtime may report anything
	}
	const maxMessage = 1 << 10
	message := strings.ToValidUTF8(failure.ErrorMessage[:min(len(failure.ErrorMessage), maxMessage)], "")
	return map[string]delivery.Attribute{"RequestID": {Type: "String", Value: requestID},
		"ErrorCode":    {Type: "Number", Value: strconv.Itoa(status)},
		"ErrorMessage": {Type: "String", Value: cmp.Or(message, condition)}}
}

// describeResult returns AWS's invocation record.
func (s *server) describeResult(a *attempt, condition string, out *outcome) string {
	request := map[string]any{"requestId": a.requestID, "functionArn": a.ARN, "condition": condition,
		"approximateInvokeCount": a.Failures}
	record := map[string]any{"version": "1.0", "timestamp": s.DB.Now().UTC().Format(recordTime),
		"requestContext": request, "requestPayload": asJSON(a.payload)}
	if out != nil {
		response := map[string]any{"statusCode": http.StatusOK, "executedVersion": a.Qualifier()}
		if out.Failed {
			response["functionError"] = unhandled
		}
		request["approximateInvokeCount"] = a.Failures + 1
		record["responseContext"], record["responsePayload"] = response, asJSON(out.Payload)
	}
	text, _ := json.Marshal(record) // asJSON has checked all that can fail
	return string(text)
}

// asJSON makes a string of a payload that is no JSON.
func asJSON(payload []byte) any {
	if json.Valid(payload) {
		return json.RawMessage(payload)
	}
	return string(payload)
}

func (s *server) sendToBus(ctx context.Context, d *delivery.Delivery) error {
	out, err := service.Call[events.PutEventsOutput](ctx, s.Client, &events.PutEventsInput{
		Entries: []events.PutEventsRequestEntry{{EventBusName: &d.Target, Source: new("lambda"), DetailType: &d.Subject,
			Detail: &d.Body, Resources: []string{d.Target, d.SourceARN}, TraceHeader: service.Optional(d.TraceHeader)}}}, "")
	if err == nil && out.Entries[0].ErrorCode != nil {
		err = cloud.Faultf(*out.Entries[0].ErrorCode, "%s", query.Val(out.Entries[0].ErrorMessage))
	}
	return err
}

// observeResult counts the results that could not be delivered.
func (s *server) observeResult(_ context.Context, d *delivery.Delivery, r delivery.Result) {
	if r.Err == nil || d.Kind == eventKind {
		return
	}
	called := &snapshot{invokedARN: d.SourceARN}
	_, called.Name, _ = strings.Cut(d.SourceARN, ":function:")
	called.AccountID = d.Account
	s.record(called, string(d.Note), "Count", 1)
}
