// Package periodic publishes what follows from the stored state and the time alone: the metrics that sample that state
// (gauge.go), and the events that mark a date, such as a certificate's expiry (event.go). Services publish the metrics
// and events of their own actions.
//
// Each loop sleeps while it has nothing to publish. A change of its rows brings its next pass forward to a minute
// later, so that many changes cost one pass.
package periodic

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/cloud/usage"
	"eucad/store/module/series"
	"eucad/store/object"
)

const day = 24 * time.Hour

// A Publisher has the loops of one front end.
type Publisher struct {
	db      *store.DB
	series  *series.Store
	objects *object.Store
	prices  *usage.PriceFile

	announced time.Time // the end of the last window of events
}

// New returns a Publisher that does nothing before Run.
func New(db *store.DB, metrics *series.Store, objects *object.Store, prices *usage.PriceFile) *Publisher {
	return &Publisher{db: db, series: metrics, objects: objects, prices: prices}
}

// Run works until ctx ends.
func (p *Publisher) Run(ctx context.Context) error {
	var loops errgroup.Group
	for _, g := range p.gauges() {
		sample := func(ctx context.Context) (time.Time, error) { return p.sample(ctx, g) }
		loops.Go(func() error { return p.run(ctx, "metrics of "+g.of, g.on, sample) })
	}
	loops.Go(func() error { return p.run(ctx, "events of dates", datedKinds, p.announce) })
	return loops.Wait()
}

func (p *Publisher) run(
	ctx context.Context, name string, on []store.Kind, pass func(context.Context) (time.Time, error),
) error {
	var due time.Time
	return loop.Until(p.db.Clock(), p.db.Troubles(), name, 0, func(ctx context.Context) (time.Time, error) {
		now := p.db.Now()
		if soon := now.Add(time.Minute); due.IsZero() || due.After(soon) {
			due = soon
		}
		if now.Before(due) {
			return due, nil
		}
		next, err := pass(ctx)
		if err == nil {
			due = next
		}
		return due, err
	}).WakeOn(p.db.Watch(on...)).Run(ctx)
}
