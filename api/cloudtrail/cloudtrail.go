// Package cloudtrail serves LookupEvents of AWS CloudTrail: the records of the audit trail that an account may see.
// Package audit decides which records and fields those are.
package cloudtrail

import (
	"context"
	"encoding/json"
	"strconv"
	"time"

	"eucad/api/authz"
	"eucad/api/cloudtrail/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/budget"
	"eucad/store/cloud"
	"eucad/store/cloud/audit"
)

const maxResults = 50

// New returns CloudTrail.
func New(d service.Deps, trail *audit.Trail) service.Service {
	actions := service.Table[*server]{"LookupEvents": service.Handle((*server).lookupEvents)}
	return service.Service{Model: wire.Model, Title: "CloudTrail", Actions: service.Bind(&server{d.DB, trail}, actions),
		Options:     map[string]service.Options{"*": {PageSize: maxResults}},
		Codes:       service.Codes{PageToken: "InvalidNextTokenException", Throttled: "ThrottlingException"},
		Permissions: authz.Declarations{"LookupEvents": authz.OnAny("cloudtrail:LookupEvents")}}
}

type server struct {
	db    *store.DB
	trail *audit.Trail
}

func (s *server) lookupEvents(ctx context.Context, in *wire.LookupEventsInput) (*wire.LookupEventsOutput, error) {
	q := audit.Lookup{Account: service.Account(ctx), From: query.Val(in.StartTime), To: query.Val(in.EndTime),
		Spend: budget.Spend}
	if err := check(in); err != nil {
		return nil, err
	}
	if err := narrow(&q, in.LookupAttributes); err != nil {
		return nil, err
	}
	key, size, err := service.PageStart(ctx)
	if err != nil {
		return nil, err
	}
	q.Limit = size
	if q.Start, err = parsePageKey(key, in); err != nil {
		return nil, err
	}
	out := &wire.LookupEventsOutput{Events: []wire.Event{}}
	if in.EventCategory != nil { // only a trail can enable Insights events, and there are no trails
		return out, nil
	}
	created, err := s.accountCreated(ctx)
	if err != nil {
		return nil, err
	}
	if q.From.Before(created) { // older records are of a deleted account with the same ID
		q.From = created
	}
	events, next, err := s.trail.History(ctx, q)
	if err != nil {
		return nil, err
	}
	if next != (audit.Cursor{}) {
		service.PageEnd(ctx, pageKey(next, in))
	}
	for i := range events {
		event, err := wireEvent(&events[i])
		if err != nil {
			return nil, err
		}
		out.Events = append(out.Events, event)
	}
	return out, nil
}

func check(in *wire.LookupEventsInput) error {
	switch {
	case in.MaxResults != nil && (*in.MaxResults < 1 || *in.MaxResults > maxResults):
		return cloud.Faultf("InvalidMaxResultsException", "MaxResults must be from 1 to %d.", maxResults)
	case in.EventCategory != nil && *in.EventCategory != "insight":
		return cloud.Faultf("InvalidEventCategoryException",
			"The only EventCategory is insight. Omit it to get management events.")
	case in.StartTime != nil && in.EndTime != nil && in.StartTime.After(*in.EndTime):
		return cloud.Faultf("InvalidTimeRangeException", "StartTime must not be after EndTime.")
	case in.EndTime != nil && in.EndTime.Unix() < 0:
		return cloud.Faultf("InvalidTimeRangeException", "EndTime must not be before 1970.")
	}
	return nil
}

// accountCreated returns when the caller's account was created, as precisely as records have their time.
func (s *server) accountCreated(ctx context.Context) (created time.Time, err error) {
	err = s.db.Read(ctx, func(rx store.Rx) error {
		id := service.Account(ctx)
		a, err := store.Accounts.Get(ctx, rx, id, id)
		created = a.Created.Truncate(time.Second)
		return err
	})
	return created, err
}

func wireEvent(e *audit.Event) (wire.Event, error) {
	record, err := json.Marshal(e)
	out := wire.Event{EventId: &e.ID, EventName: &e.Name, EventSource: &e.Source, EventTime: &e.Time,
		ReadOnly: new(strconv.FormatBool(e.ReadOnly)), AccessKeyId: optional(e.Who.Key), Username: optional(username(e)),
		Resources: []wire.Resource{}, CloudTrailEvent: new(string(record))}
	for _, r := range resourcesOf(e) {
		out.Resources = append(out.Resources, wire.Resource{ResourceType: optional(r.kind), ResourceName: &r.name})
	}
	return out, err
}

func optional(text string) *string {
	if text == "" {
		return nil
	}
	return &text
}
