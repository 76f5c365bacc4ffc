package cloudformation

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/cloudformation/resource"
	"eucad/api/cloudformation/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/arn"
	cfn "eucad/store/module/cloudformation"
	"eucad/store/module/outbox"
)

const (
	maxReason          = 2000
	maxEventProperties = 16 << 10 // larger ones are left out
)

// An event reports the status of a stack or a resource. It has no secrets.
type event struct {
	Number                      int64
	Time                        time.Time
	LogicalID, Type             string
	Status                      cfn.Status
	PhysicalID, Reason          string `json:",omitempty"`
	Properties                  string `json:",omitempty"`
	Traced                      bool   `json:",omitempty"` // see config
	Token, Operation, Operating string `json:",omitempty"` // the request's token, and the operation's ID and type
}

func (e *event) id() string {
	return e.LogicalID + "-" + string(e.Status) + "-" + e.Time.UTC().Format(query.TimeFormat) + "-" +
		strconv.FormatInt(e.Number, 10)
}

// maskUntraced leaves only the names of properties in which a derived secret may not be masked.
func (e *event) maskUntraced() {
	if !e.Traced && e.Properties != "" {
		e.Properties = maskValues(e.Properties)
	}
}

// maskValues returns a JSON object with only its names.
func maskValues(object string) string {
	var properties map[string]any
	_ = json.Unmarshal([]byte(object), &properties) // otherwise none is shown
	for name := range properties {
		properties[name] = mask
	}
	return resource.JSON(properties)
}

// report sets a resource's status, and adds the event to the batch.
func (w *workspace) report(r *row, status cfn.Status, reason string) {
	reason = w.redactor.text(reason)
	reason = strings.ToValidUTF8(reason[:min(len(reason), maxReason)], "")
	r.Status, r.Reason, r.Updated, w.changed[r] = status, reason, w.DB.Now(), true
	e := event{LogicalID: r.LogicalID, PhysicalID: w.redactor.text(r.PhysicalID), Type: r.Type, Status: status,
		Reason: reason}
	if p := r.Applied.Properties; p != nil && sizeOf(p) <= maxEventProperties {
		e.Properties, e.Traced = w.redactor.json(p), r.Applied.Traced || w.redactor.secrets == nil
		e.maskUntraced()
	}
	w.events = append(w.events, e)
}

// emit stores events, and sends them to the stack's topics. The caller saves the stack.
func (s *server) emit(ctx context.Context, tx store.Tx, st *cfn.Stack, events ...event) (err error) {
	if len(events) == 0 {
		return nil
	}
	batch, op := st.NextBatch(), &st.Operation
	for i := range events {
		e := &events[i]
		// Clients sort events by time, so no two may have the same millisecond.
		st.LastEvent = later(tx.Now(), st.LastEvent.Add(time.Millisecond))
		e.Number, e.Time, e.Token, e.Operation, e.Operating = st.Events, st.LastEvent, op.Token, op.ID, op.Type
		st.Events++
		if err := notify(ctx, tx, st, e); err != nil {
			return err
		}
	}
	if batch.Sealed, err = seal(tx.Rx, batch.ID, events); err != nil {
		return err
	}
	return cfn.EventBatches.Add(ctx, tx, batch)
}

func notify(ctx context.Context, tx store.Tx, st *cfn.Stack, e *event) error {
	for _, topic := range st.NotificationARNs {
		var body strings.Builder
		for _, field := range [][2]string{{"StackId", st.ID}, {"Timestamp", e.Time.UTC().Format(query.TimeFormat)},
			{"EventId", e.id()}, {"LogicalResourceId", e.LogicalID}, {"Namespace", st.AccountID},
			{"PhysicalResourceId", e.PhysicalID}, {"ResourceProperties", cmp.Or(e.Properties, "null")},
			{"ResourceStatus", string(e.Status)}, {"ResourceStatusReason", e.Reason}, {"ResourceType", e.Type},
			{"StackName", st.Name}, {"ClientRequestToken", cmp.Or(e.Token, "null")}} {
			body.WriteString(field[0] + "='" + field[1] + "'\n")
		}
		err := outbox.Send(ctx, tx, outbox.Message{Account: st.AccountID, Service: servicePrincipal, SourceARN: st.ID,
			Target: topic, Subject: "AWS CloudFormation Notification", Body: body.String()})
		if err != nil {
			return err
		}
	}
	subject, detail := "Stack", map[string]any{"client-request-token": e.Token,
		"status-details": map[string]string{"status": string(e.Status), "status-reason": e.Reason}}
	if e.PhysicalID != st.ID {
		subject, detail["resource-type"] = "Resource", e.Type
		detail["logical-resource-id"], detail["physical-resource-id"] = e.LogicalID, e.PhysicalID
	}
	return announce(ctx, tx, st, subject, detail)
}

// announce sends a change of status to EventBridge.
func announce(ctx context.Context, tx store.Tx, st *cfn.Stack, subject string, detail map[string]any) error {
	detail["stack-id"] = st.ID
	return outbox.Emit(ctx, tx, outbox.Event{Account: st.AccountID, Source: "aws.cloudformation",
		DetailType: "CloudFormation " + subject + " Status Change", Resources: []string{st.ID}, Detail: detail})
}

// announceDetection reports that a drift detection has begun or ended.
func announceDetection(ctx context.Context, tx store.Tx, st *cfn.Stack) error {
	d := detectionStatus(st)
	drifted := cmp.Or(d.DriftedStackResourceCount, new(int64(-1))) // as on AWS, while it is in progress
	return announce(ctx, tx, st, "Drift Detection", map[string]any{"stack-drift-detection-id": st.Detection.ID,
		"drift-detection-details": map[string]any{"drifted-stack-resource-count": drifted},
		"status-details": map[string]string{"detection-status": *d.DetectionStatus,
			"stack-drift-status": query.Val(d.StackDriftStatus)}})
}

func isTopic(text, region string) bool {
	a := arn.Parse(text)
	return a.Service == "sns" && a.Region == region && !a.FIFO()
}

// pageOfEvents returns the current call's page of a stack's wanted events, newest first.
func pageOfEvents(ctx context.Context, rx store.Rx, st *cfn.Stack, wanted func(*event) bool) ([]event, error) {
	key := func(e *event) string { return fmt.Sprint(e.Number) }
	return service.Page(ctx, key, func(after string, limit int) (page []event, _ error) {
		before, err := strconv.ParseInt(after, 10, 64)
		if err != nil {
			before = math.MaxInt64
		}
		for len(page) < limit {
			batch, err := cfn.BatchBefore(ctx, rx, st.ID, before)
			if batch == nil {
				return page, err
			}
			var events []event
			if err := unseal(rx, batch.ID, batch.Sealed, &events); err != nil {
				return nil, err
			}
			for _, e := range slices.Backward(events) {
				if e.Number < before && wanted(&e) {
					e.maskUntraced()
					page = append(page, e)
				}
			}
			before = batch.First
		}
		return page, nil
	})
}

func (s *server) describeStackEvents(
	ctx context.Context, rx store.Rx, in *wire.DescribeStackEventsInput,
) (*wire.DescribeStackEventsOutput, error) {
	st, err := s.open(ctx, rx, *in.StackName)
	if err != nil {
		return nil, err
	}
	page, err := pageOfEvents(ctx, rx, st, func(*event) bool { return true })
	return &wire.DescribeStackEventsOutput{StackEvents: service.Convert(page, func(e *event) wire.StackEvent {
		return wire.StackEvent{EventId: new(e.id()), StackId: &st.ID, StackName: &st.Name, Timestamp: &e.Time,
			LogicalResourceId: &e.LogicalID, PhysicalResourceId: &e.PhysicalID, ResourceType: &e.Type,
			ResourceStatus: new(string(e.Status)), ResourceStatusReason: service.Optional(e.Reason),
			ResourceProperties: service.Optional(e.Properties), ClientRequestToken: service.Optional(e.Token),
			OperationId: service.Optional(e.Operation)}
	})}, err
}

func (s *server) describeEvents(
	ctx context.Context, rx store.Rx, in *wire.DescribeEventsInput,
) (*wire.DescribeEventsOutput, error) {
	var st *cfn.Stack
	var err error
	operation := query.Val(in.OperationId)
	switch {
	case in.ChangeSetName != nil: // its validation leaves no events, so there are only those of its execution
		var c *cfn.ChangeSet
		if st, c, err = s.openChangeSet(ctx, rx, in.StackName, *in.ChangeSetName); err == nil {
			operation = cmp.Or(operation, c.ExecutedOperation, c.ID)
		}
	case in.StackName != nil:
		st, err = s.open(ctx, rx, *in.StackName)
	default:
		err = invalid("This cloud needs a StackName or a ChangeSetName, also with an OperationId.")
	}
	if err != nil {
		return nil, err
	}
	onlyFailed := in.Filters != nil && query.Val(in.Filters.FailedEvents)
	page, err := pageOfEvents(ctx, rx, st, func(e *event) bool {
		return (operation == "" || e.Operation == operation) && (!onlyFailed || e.Status.Failed())
	})
	return &wire.DescribeEventsOutput{OperationEvents: service.Convert(page, func(e *event) wire.OperationEvent {
		kind := "PROGRESS_EVENT"
		if e.PhysicalID == st.ID {
			kind = "STACK_EVENT"
		} else if e.Status.Failed() {
			kind = "PROVISIONING_ERROR"
		}
		return wire.OperationEvent{EventId: new(e.id()), EventType: &kind, StackId: &st.ID, Timestamp: &e.Time,
			OperationId: service.Optional(e.Operation), OperationType: service.Optional(e.Operating),
			LogicalResourceId: &e.LogicalID, PhysicalResourceId: &e.PhysicalID, ResourceType: &e.Type,
			ResourceStatus: new(string(e.Status)), ResourceStatusReason: service.Optional(e.Reason),
			ResourceProperties: service.Optional(e.Properties), ClientRequestToken: service.Optional(e.Token)}
	})}, err
}
