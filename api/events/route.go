package events

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"eucad/api/delivery"
	"eucad/api/events/transform"
	"eucad/api/messaging"
	"eucad/api/pattern"
	"eucad/api/query"
	"eucad/store/base/arn"
	"eucad/store/base/budget"
	"eucad/store/module/events"
	"eucad/store/module/outbox"
)

// An event has AWS's envelope.
type event struct {
	Version    string          `json:"version"`
	ID         string          `json:"id"`
	DetailType string          `json:"detail-type"`
	Source     string          `json:"source"`
	Account    string          `json:"account"`
	Time       string          `json:"time"`
	Region     string          `json:"region"`
	Resources  []string        `json:"resources"`
	Detail     json.RawMessage `json:"detail,omitempty"`

	scheduled string // the ARN of the only rule that it triggers
	forwarded bool   // from another bus
	trace     string // for its targets

	// route sets these.
	json     transform.Value
	ingested time.Time
}

func (s *server) newEvent(id string, e outbox.Event, detail string) *event {
	return &event{Version: "0", ID: id, DetailType: e.DetailType, Source: e.Source, Account: e.Account,
		Time: e.Time.UTC().Format(time.RFC3339), Region: s.Site.Region, Resources: append([]string{}, e.Resources...),
		Detail: json.RawMessage(detail), scheduled: e.Rule, trace: e.TraceHeader}
}

// A rule is an enabled rule, parsed.
type rule struct {
	events.Rule
	pattern *pattern.Pattern // nil for a schedule alone
	inputs  []input          // of its targets
	calls   callLevel
}

func parseRule(stored events.Rule) (r *rule, err error) {
	r = &rule{Rule: stored, inputs: make([]input, len(stored.Targets))}
	if r.Pattern != "" {
		r.pattern, err = parsePattern(r.Pattern)
	}
	r.calls = callsOf(r)
	for i := 0; err == nil && i < len(r.Targets); i++ {
		r.inputs[i], err = parseInput(&r.Targets[i])
	}
	return r, err
}

type busKey struct{ account, name string }

// maxFanOut bounds the bytes of one event's deliveries, which are in memory and in one transaction.
const maxFanOut = 16 << 20

// route returns the deliveries of an event on a bus, and a function that counts it once they are stored.
func (s *server) route(ctx context.Context, b busKey, e *event, limit func(comparisons int64) error) (
	all []delivery.Delivery, stored func(), err error,
) {
	rules, err := s.rulesOf(ctx, b)
	if err != nil {
		return nil, nil, err
	}
	e.json.Text, e.ingested = messaging.JSON(e), s.DB.Now()
	doc, _ := pattern.Decode(e.json.Text)
	var matched []string
	room, meter := maxFanOut, pattern.NewMeter(ctx)
	meter.Limit = limit
	for _, r := range rules {
		byPattern := e.scheduled == "" && r.pattern != nil && doc != nil && r.takes(e, doc)
		if r.ARN != e.scheduled && !(byPattern && r.pattern.Match(doc, meter)) {
			continue
		}
		matched = append(matched, r.ARN)
		for i := range r.Targets {
			d := r.delivery(i, e, room > 0)
			all, room = append(all, d), room-len(d.Body)
			if d.Body == e.json.Text { // it is no copy
				continue
			}
			if err := budget.Admit(ctx, len(d.Body)); err != nil {
				return nil, nil, err
			}
		}
	}
	return all, func() { s.countMatches(b, matched) }, meter.Err
}

const defaultRetries = 185

// delivery returns the delivery to a target. One that cannot succeed still goes through the queue, for its metrics
// and its dead letter.
func (r *rule) delivery(target int, e *event, fits bool) delivery.Delivery {
	t := &r.Targets[target]
	d := delivery.Delivery{Account: r.AccountID, Service: principal, SourceARN: r.ARN, RoleARN: t.RoleARN,
		Origin: t.Origin, Target: t.ARN, Group: t.MessageGroup, DeadLetter: t.DeadLetter, Explain: true,
		Retries: cmp.Or(t.Retries, new(int64(defaultRetries))),
		MaxAge:  time.Duration(query.Val(t.MaxAgeSeconds)) * time.Second, TraceHeader: e.trace}
	if !fits {
		return refusal(d, messaging.JSON(object{"id": e.ID}), "THROTTLING",
			fmt.Sprintf("The event's deliveries exceed %d MiB.", maxFanOut>>20))
	}
	d.Body = r.inputs[target](&r.Rule, e)
	switch parsed := arn.Parse(t.ARN); {
	case d.Body == "":
		return refusal(d, e.json.Text, "INVALID_PARAMETER", "The transformed event is too large.")
	case parsed.Service == toBus && e.forwarded:
		return refusal(d, d.Body, "THIRD_ACCOUNT_HOP_DETECTED", "An event can be sent to another event bus only once.")
	case parsed.Service == toBus:
		d.RoleARN = cmp.Or(t.RoleARN, r.RoleARN)
	case parsed.Service == toLogs && t.Template != "":
		d.Note = []byte(transformed)
	case parsed.FIFO():
		d.Order = t.MessageGroup
	}
	return d
}

// routeEntry routes one of the cloud's own events. They are small and have no caller to refuse, so they have no limit.
func (s *server) routeEntry(ctx context.Context, e *outbox.Entry) ([]delivery.Delivery, func(), error) {
	e.SetRegion(s.Site.Region)
	return s.route(ctx, busKey{e.Account, events.DefaultBus}, s.newEvent(e.EventID, *e.Event, e.Detail), nil)
}
