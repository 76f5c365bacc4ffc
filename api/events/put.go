package events

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"sync"

	"eucad/api/authz"
	"eucad/api/delivery"
	"eucad/api/events/wire"
	"eucad/api/messaging"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
	"eucad/store/cloud/usage"
	"eucad/store/module/events"
	"eucad/store/module/outbox"
	"eucad/store/traffic"
)

// maxEventBytes limits the entries of one request.
const maxEventBytes = 256 << 10

// An arrival is an event that a bus has admitted.
type arrival struct {
	bus   busKey
	event *event
}

func (s *server) putEvents(ctx context.Context, in *wire.PutEventsInput) (*wire.PutEventsOutput, error) {
	out := &wire.PutEventsOutput{Entries: make([]wire.PutEventsResultEntry, len(in.Entries))}
	var admitted []arrival
	size := 0
	for i, entry := range in.Entries {
		e := s.newEvent(protocol.NewID(), outbox.Event{Account: service.Account(ctx), Source: query.Val(entry.Source),
			DetailType: query.Val(entry.DetailType), Resources: entry.Resources,
			Time: cmp.Or(query.Val(entry.Time), s.DB.Now())}, query.Val(entry.Detail))
		e.trace = messaging.TraceHeader(cmp.Or(query.Val(entry.TraceHeader), service.TraceHeader(ctx)))
		size += len(e.Source) + len(e.DetailType) + len(e.Detail) + len(strings.Join(e.Resources, " "))
		if size > maxEventBytes {
			return nil, invalid("Total size of the entries in the request is over the limit of %d bytes.", maxEventBytes)
		}
		a, err := s.admit(ctx, entry.EventBusName, e)
		if ignoreMissing(err) != nil {
			return nil, err
		}
		if code, message := e.problem(err); code != "" {
			out.Entries[i] = wire.PutEventsResultEntry{ErrorCode: &code, ErrorMessage: &message}
		} else {
			admitted, out.Entries[i].EventId = append(admitted, a), &e.ID
		}
	}
	if err := s.publish(ctx, admitted...); err != nil {
		return nil, err
	}
	for _, a := range admitted {
		s.CountRequest(usage.Events, a.event.Account, len(a.event.Detail))
	}
	out.FailedEntryCount = new(int64(len(in.Entries) - len(admitted)))
	s.countPut(service.Account(ctx), len(in.Entries), len(admitted))
	return out, nil
}

// problem returns why an entry of PutEvents fails, if it does.
func (e *event) problem(busErr error) (code, message string) {
	argument := func(name, reason string) (string, string) {
		return "InvalidArgument", "Parameter " + name + " is not valid. Reason: " + name + " " + reason + "."
	}
	const required = "is a required argument"
	switch f, noBus := errors.AsType[*cloud.Fault](busErr); {
	case noBus:
		return f.Code, f.Msg
	case e.Source == "":
		return argument("Source", required)
	case e.DetailType == "":
		return argument("DetailType", required)
	case len(e.Detail) == 0:
		return argument("Detail", required)
	case len([]rune(e.Source)) > 256:
		return argument("Source", "has more than 256 characters")
	case len([]rune(e.DetailType)) > 128:
		return argument("DetailType", "has more than 128 characters")
	case strings.HasPrefix(e.Source, "aws."):
		return "NotAuthorizedForSourceException", "Not authorized for the source."
	case !isDetail(string(e.Detail)):
		if err := textfile.CheckJSON(string(e.Detail)); err != nil {
			return "MalformedDetail", "Detail is malformed. Reason: " + err.Error() + "."
		}
		return "MalformedDetail", "Detail is malformed."
	}
	return "", ""
}

// isDetail reports whether text is a JSON object that is not too deep to be nested in an envelope.
func isDetail(text string) bool {
	return json.Valid([]byte(text)) && strings.TrimSpace(text)[0] == '{' && json.Valid([]byte("["+text+"]"))
}

// admit checks that the caller may put an event on a bus.
func (s *server) admit(ctx context.Context, busID *string, e *event) (a arrival, err error) {
	var keys authz.Keys
	keys.AddIfSet("events:source", e.Source)
	keys.AddIfSet("events:detail-type", e.DetailType)
	keys.Add("events:eventBusInvocation", strconv.FormatBool(e.forwarded))
	err = s.DB.Read(ctx, func(rx store.Rx) error {
		b, err := s.openBus(ctx, rx, "PutEvents", busID, keys)
		if err == nil {
			a = arrival{busKey{b.AccountID, b.Name}, e}
		}
		return err
	})
	return a, err
}

// comparisonLimit returns the pattern.Meter's Limit for one event on an account's bus.
func (s *server) comparisonLimit(ctx context.Context, account string) func(int64) error {
	quota := &events.ComparisonQuota
	limit := sync.OnceValues(func() (n int64, err error) {
		err = s.DB.Read(ctx, func(rx store.Rx) error {
			limits, err := rx.Limits(ctx, account)
			n = limits.OfQuota(quota)
			return err
		})
		return n, err
	})
	return func(comparisons int64) error {
		n, err := limit()
		if err == nil && comparisons > n {
			return invalid("An event needs more than %d comparisons with the rules of its bus. Send shorter arrays, "+
				"simplify the rules, or ask the operator to raise the limit '%s'.", n, quota.Kind)
		}
		return err
	}
}

// publish commits the deliveries of all events, or none.
func (s *server) publish(ctx context.Context, arrivals ...arrival) (err error) {
	var all []delivery.Delivery
	var then []func()
	for _, a := range arrivals {
		routed, stored, err := s.route(ctx, a.bus, a.event, s.comparisonLimit(ctx, a.bus.account))
		if err != nil {
			return err
		}
		all, then = append(all, routed...), append(then, stored)
	}
	if len(all) > 0 {
		err = s.Messages.Write(ctx, func(tx traffic.Tx) error {
			if err := delivery.Complete(ctx, tx); err != nil {
				return err
			}
			return s.deliveries.Enqueue(tx, all...)
		})
	}
	if errors.Is(err, delivery.ErrFull) {
		return cloud.Faultf("ThrottlingException", "The bus's account has too many pending deliveries. Try again later.")
	}
	for i := 0; err == nil && i < len(then); i++ {
		then[i]()
	}
	return err
}
