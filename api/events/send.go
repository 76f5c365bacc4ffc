package events

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"eucad/api/delivery"
	logs "eucad/api/logs/wire"
	"eucad/api/service"
	"eucad/store/base/arn"
	"eucad/store/cloud"
)

// refused is the Kind of a delivery that fails with the error in its Note.
const refused = "refused event"

func refusal(d delivery.Delivery, body, reason, message string) delivery.Delivery {
	d.Kind, d.RoleARN, d.Body, d.Note = refused, "", body, []byte(reason+" "+message)
	return d
}

func refuse(_ context.Context, d *delivery.Delivery) error {
	reason, message, _ := strings.Cut(string(d.Note), " ")
	return delivery.Reject(reason, message)
}

// sendToBus forwards an event with its envelope, which PutEvents would replace.
func (s *server) sendToBus(ctx context.Context, d *delivery.Delivery) error {
	e := &event{forwarded: true, trace: d.TraceHeader}
	if err := json.Unmarshal([]byte(d.Body), e); err != nil {
		return delivery.Permanent(err)
	}
	a, err := s.admit(ctx, &d.Target, e)
	if err != nil {
		return err
	}
	return s.publish(ctx, a)
}

const (
	logTemplate = `{"timestamp":<time>,"message":<text>}`
	transformed = "transformed" // the Note of a delivery whose body has that form
)

// sendToLogs writes to a stream that is named after the rule. AWS's stream for each event would exhaust the quota.
func (s *server) sendToLogs(ctx context.Context, d *delivery.Delivery) error {
	line := logs.InputLogEvent{Timestamp: new(d.Created.UnixMilli()), Message: &d.Body}
	if string(d.Note) == transformed {
		var ok bool
		if line, ok = parseLogEvent(d.Body); !ok {
			return delivery.Reject("INVALID_JSON", "The input of a log group must have the form "+logTemplate)
		}
	}
	group := strings.TrimSuffix(strings.TrimPrefix(arn.Parse(d.Target).Resource, "log-group:"), ":*")
	_, stream := splitRuleARN(d.SourceARN)
	put := func() error {
		out, err := service.Call[logs.PutLogEventsOutput](ctx, s.Client, &logs.PutLogEventsInput{LogGroupName: &group,
			LogStreamName: &stream, LogEvents: []logs.InputLogEvent{line}}, "")
		if err == nil && out.RejectedLogEventsInfo != nil {
			return delivery.Reject("ERROR_FROM_TARGET", "The timestamp is too old or too new for the log group.")
		}
		return err
	}
	if err := put(); cloud.FaultCode(err) != notFound {
		return err
	}
	_, err := service.Call[logs.CreateLogStreamOutput](ctx, s.Client,
		&logs.CreateLogStreamInput{LogGroupName: &group, LogStreamName: &stream}, "")
	if err != nil && cloud.FaultCode(err) != alreadyExists {
		return err
	}
	return put()
}

// parseLogEvent takes a timestamp in RFC 3339, or in milliseconds.
func parseLogEvent(text string) (line logs.InputLogEvent, ok bool) {
	var in struct {
		Timestamp json.RawMessage
		Message   string
	}
	if json.Unmarshal([]byte(text), &in) != nil {
		return line, false
	}
	line = logs.InputLogEvent{Timestamp: new(int64), Message: &in.Message}
	var at time.Time
	if json.Unmarshal(in.Timestamp, &at) == nil {
		*line.Timestamp = at.UnixMilli()
		return line, true
	}
	return line, json.Unmarshal(in.Timestamp, line.Timestamp) == nil
}
