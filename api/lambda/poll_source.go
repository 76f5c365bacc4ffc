package lambda

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/pattern"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/deletion"
	"eucad/store/module/lambda"
)

// An eventSource is a mapping with what the store says of its function now.
type eventSource struct {
	lambda.Mapping
	called  *snapshot
	filters []*pattern.Pattern
}

var (
	errDisabled  = missing("The event source mapping is disabled or deleted.")
	errRehearsal = cloud.Faultf(cloud.Unavailable, "Queues are not polled in the rehearsal of a restore.")
)

// concurrency returns how many calls the mapping may make at once.
func (src *eventSource) concurrency() int64 {
	return min(cmp.Or(src.MaxConcurrency, maxScale), *cmp.Or(src.called.function.Reserved, &src.called.unreserved))
}

// readSource returns an error if the mapping must not work now. It reuses the filters of last, which may be nil.
func (p *poller) readSource(ctx context.Context, last *eventSource) (*eventSource, error) {
	src := new(eventSource)
	err := p.DB.Read(ctx, func(rx store.Rx) (err error) {
		if src.Mapping, _, err = lambda.Mappings.Find(ctx, rx, p.mappingARN); !src.Enabled {
			return cmp.Or(err, errDisabled)
		}
		if restored, err := deletion.Load(ctx, rx); err != nil || restored.Rehearsal {
			return cmp.Or(err, errRehearsal)
		}
		// The hold after a restore is a suspension too.
		if err := cmp.Or(rx.CheckAccountActive(ctx, p.account), service.CheckOrigin(ctx, rx, src.Origin)); err != nil {
			return err
		}
		r, err := p.parseName(p.AsService(ctx, service.Source{Service: principal, Account: p.account}), src.FunctionARN, "")
		if err != nil {
			return err
		}
		t, err := load(ctx, rx, r)
		if err != nil {
			return err
		}
		if src.called, err = t.route(ctx, rx); err != nil {
			return err
		}
		return service.CheckOrigin(ctx, rx, src.called.Origin)
	})
	if err != nil {
		return nil, err
	}
	if last != nil && slices.Equal(last.Filters, src.Filters) {
		src.filters = last.filters
		return src, nil
	}
	for _, text := range src.Filters {
		filter, err := pattern.Parse(text, pattern.Events)
		if err != nil {
			return nil, err
		}
		src.filters = append(src.filters, filter)
	}
	return src, nil
}

// asRole returns the context in which to use the queue.
func (p *poller) asRole(ctx context.Context, src *eventSource) (context.Context, error) {
	v := &src.called.Version
	return p.AsRole(ctx, sourceOf(v), v.Role, v.Origin)
}
