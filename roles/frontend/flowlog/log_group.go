package flowlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"eucad/api/delivery"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/file"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/module/logs"
)

// appendEvent adds a line to the file of a flow log for CloudWatch Logs. The record's own fields may lack its stream
// and its time.
func appendEvent(b []byte, e logs.Event) []byte {
	return fmt.Appendf(b, "%s\t%d\t%s\n", e.Stream, e.Time, e.Message)
}

func appendRecord(b []byte, l *cloud.FlowLog, r *cloud.FlowRecord) []byte {
	if l.Group == "" {
		return append(append(b, l.Line(r)...), '\n')
	}
	return appendEvent(b, logs.Event{Stream: r.Interface + "-" + strings.ToLower(l.Traffic),
		Position: logs.Position{Time: r.Start.Unix() * 1000}, Message: l.Line(r)})
}

// readEvents returns those in a file by stream and time. It skips a line that a crash has cut short.
func readEvents(path string) (events []logs.Event, _ error) {
	text, err := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		line, whole := strings.CutSuffix(line, "\n")
		if parts := strings.Split(line, "\t"); whole && len(parts) == 3 {
			at, _ := strconv.ParseInt(parts[1], 10, 64) // 0 is rejected as too old
			events = append(events,
				logs.Event{Stream: parts[0], Position: logs.Position{Time: at, Seq: int64(len(events))}, Message: parts[2]})
		}
	}
	slices.SortFunc(events, func(a, b logs.Event) int {
		return cmp.Or(strings.Compare(a.Stream, b.Stream), a.Compare(b.Position))
	})
	return events, err
}

// deliverEvents sends a file to its log group, and leaves in it what was not accepted. A refusal is for the flow log's
// owner to fix, so it becomes the delivery status instead of an error.
func (w *Writer) deliverEvents(ctx context.Context, l *cloud.FlowLog, path string) error {
	asRole, err := w.deps.AsRole(ctx, service.Source{Service: cloud.FlowLogService, Account: l.AccountID,
		ARN: w.db.ARN("ec2", w.site.Region, l.AccountID, l.ID)}, l.Role, l.Origin)
	if err == nil {
		err = w.sendFile(asRole, l.Group, path)
	}
	status := "Unknown error"
	switch code := cloud.FaultCode(err); {
	case err == nil:
		status = ""
	case cloud.IsDenial(code): // also while the account is suspended
		status, err = "Access error", nil
	case code == cloud.TooManyCalls, code == logs.LimitExceeded:
		status, err = "Rate limited", nil
	}
	if status == l.DeliveryError {
		return err
	}
	return errors.Join(err, w.db.Write(ctx, func(tx store.Tx) error {
		current, exists, err := ec2.FlowLogs.Find(ctx, tx, l.ID)
		if !exists {
			return err
		}
		current.DeliveryError = status
		return ec2.FlowLogs.Put(ctx, tx, current)
	}))
}

func (w *Writer) sendFile(ctx context.Context, group, path string) error {
	events, err := readEvents(path)
	sent := 0
	if err == nil {
		sent, err = delivery.PutLogEvents(ctx, w.deps.Client, group, events)
	}
	switch {
	case err == nil:
		return os.Remove(path)
	case sent == 0:
		return err
	}
	var rest []byte
	for _, e := range events[sent:] {
		rest = appendEvent(rest, e)
	}
	return cmp.Or(file.Write(path, rest), err)
}
