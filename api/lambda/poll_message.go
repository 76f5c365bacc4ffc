package lambda

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"eucad/api/messaging"
	"eucad/api/pattern"
	sqs "eucad/api/sqs/wire"
	"eucad/store/base/budget"
)

// A message has been received from a queue.
type message struct {
	id, handle, group, trace string
	record                   string // its JSON in the function's event
}

func newMessage(m *sqs.Message, queueARN, region string) message {
	type members = map[string]any
	attributes := members{}
	for name, a := range m.MessageAttributes {
		value := members{"dataType": a.DataType, "stringListValues": []string{}, "binaryListValues": []string{}}
		if a.StringValue != nil {
			value["stringValue"] = a.StringValue
		} else {
			value["binaryValue"] = a.BinaryValue
		}
		attributes[name] = value
	}
	record := members{"messageId": m.MessageId, "receiptHandle": m.ReceiptHandle, "body": m.Body,
		"attributes": m.Attributes, "messageAttributes": attributes, "md5OfBody": m.MD5OfBody,
		"md5OfMessageAttributes": m.MD5OfMessageAttributes, "eventSource": "aws:sqs", "eventSourceARN": queueARN,
		"awsRegion": region}
	return message{*m.MessageId, *m.ReceiptHandle, m.Attributes["MessageGroupId"], m.Attributes["AWSTraceHeader"],
		messaging.JSON(record)}
}

// passes reports whether one of the filters matches, or there is none. They see into a body that is a JSON object.
func (m *message) passes(ctx context.Context, filters []*pattern.Pattern) (bool, error) {
	if len(filters) == 0 {
		return true, nil
	}
	if err := budget.Admit(ctx, len(m.record)); err != nil {
		return false, err
	}
	record, _ := pattern.Decode(m.record) // newMessage has made it
	text, _ := record["body"].(string)
	if body, ok := pattern.Decode(text); ok {
		record["body"] = body
	}
	meter := pattern.NewMeter(ctx)
	matches := slices.ContainsFunc(filters, func(f *pattern.Pattern) bool { return f.Match(record, meter) })
	return matches, meter.Err
}

// firstEvent returns the event with as many messages as fit into a payload, and their number.
func firstEvent(all []message) (payload []byte, n int) {
	const opening, closing = `{"Records":[`, `]}`
	payload = append([]byte(opening), all[0].record...)
	for n = 1; n < len(all) && len(payload)+len(",")+len(all[n].record)+len(closing) <= maxPayload; n++ {
		payload = append(append(payload, ','), all[n].record...)
	}
	return append(payload, closing...), n
}

// withoutFailures returns the messages that a response does not list in batchItemFailures. As on AWS, all have failed
// if it is malformed.
func withoutFailures(all []message, response []byte) (done []message, ok bool) {
	var report struct {
		BatchItemFailures []struct{ ItemIdentifier string }
	}
	if strings.TrimSpace(string(response)) != "" && json.Unmarshal(response, &report) != nil {
		return nil, false
	}
	failed := map[string]bool{}
	for _, f := range report.BatchItemFailures {
		failed[f.ItemIdentifier] = true
	}
	done = slices.DeleteFunc(slices.Clone(all), func(m message) bool { return failed[m.id] })
	return done, len(done)+len(failed) == len(all)
}
