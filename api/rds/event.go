package rds

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"eucad/api/query"
	"eucad/api/rds/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/rds"
)

func (s *server) describeEvents(
	ctx context.Context, rx store.Rx, in *wire.DescribeEventsInput,
) (*wire.DescribeEventsOutput, error) {
	minutes := min(*cmp.Or(in.Duration, new(int64(60))), int64(rds.KeepEvents/time.Minute))
	length, start, end := time.Duration(minutes)*time.Minute, query.Val(in.StartTime), *cmp.Or(in.EndTime, new(rx.Now()))
	switch {
	case in.SourceIdentifier != nil && in.SourceType == nil:
		return nil, conflicting("Cannot specify source identifier without source type")
	case in.StartTime == nil:
		start = end.Add(-length)
	case in.Duration != nil && in.EndTime == nil:
		end = start.Add(length)
	}
	all := store.Select(rds.Events, service.Account(ctx), "id")
	all.KeyRange(max(rds.EventKey(start), rds.EventKey(rx.Now().Add(-rds.KeepEvents))),
		rds.EventKey(end.Add(time.Millisecond)))
	if in.SourceIdentifier != nil {
		all.Is(store.Index{Column: "source"}, strings.ToLower(*in.SourceIdentifier))
	}
	all.Keep(func(e *rds.Event) bool {
		return is(in.SourceIdentifier, e.Source()) && is(in.SourceType, e.SourceType()) &&
			(len(in.EventCategories) == 0 || slices.Contains(in.EventCategories, e.Category))
	})
	page, err := service.PageFrom(ctx, rx, all)
	return &wire.DescribeEventsOutput{Events: service.Convert(page, func(e *rds.Event) wire.Event {
		return wire.Event{Date: &e.Time, SourceArn: &e.ARN, SourceIdentifier: new(e.Source()),
			SourceType: new(e.SourceType()), EventCategories: []string{e.Category}, Message: &e.Message}
	})}, err
}
