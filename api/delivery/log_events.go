package delivery

import (
	"context"
	"time"

	"eucad/api/logs/wire"
	"eucad/api/service"
	"eucad/store/cloud"
	"eucad/store/module/logs"
)

// PutLogEvents sends events, which are in the order of their streams and times, as the caller of ctx. It returns how
// many were accepted. It creates streams and the group only if they are missing, so the caller may lack those rights.
func PutLogEvents(ctx context.Context, h *service.Handler, group string, events []logs.Event) (sent int, _ error) {
	call := func(in any) func() error {
		return func() error {
			_, err := h.Invoke(ctx, in, service.Hooks{})
			return err
		}
	}
	for sent < len(events) {
		in := firstBatch(group, events[sent:])
		err := withParents(call(in),
			call(&wire.CreateLogStreamInput{LogGroupName: &group, LogStreamName: in.LogStreamName}),
			call(&wire.CreateLogGroupInput{LogGroupName: &group}))
		if err != nil {
			return sent, err
		}
		sent += len(in.LogEvents)
	}
	return sent, nil
}

// firstBatch returns as many events as one request can have.
func firstBatch(group string, events []logs.Event) *wire.PutLogEventsInput {
	in, size := &wire.PutLogEventsInput{LogGroupName: &group, LogStreamName: &events[0].Stream}, 0
	for i, e := range events[:min(len(events), logs.MaxEvents)] {
		size += e.Size()
		if i > 0 && (size > logs.MaxBytes || e.Stream != events[0].Stream ||
			e.Time-events[0].Time > time.Hour.Milliseconds()) {
			break
		}
		in.LogEvents = append(in.LogEvents, wire.InputLogEvent{Timestamp: &e.Time, Message: &e.Message})
	}
	return in
}

// withParents calls do. If that misses a resource, it calls the first of parents in the same way, and then do again.
func withParents(do func() error, parents ...func() error) error {
	if err := do(); cloud.FaultCode(err) != logs.NotFound || len(parents) == 0 {
		return err
	}
	if err := withParents(parents[0], parents[1:]...); err != nil && cloud.FaultCode(err) != logs.AlreadyExists {
		return err
	}
	return do()
}
