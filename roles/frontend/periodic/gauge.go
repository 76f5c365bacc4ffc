package periodic

import (
	"context"
	"slices"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/module/acm"
	"eucad/store/module/ec2"
	"eucad/store/module/route53"
	"eucad/store/module/series"
)

// A gauge gives each of its metrics one point in a period.
type gauge struct {
	of     string
	period time.Duration
	on     []store.Kind // without any, it never sleeps for longer than its period
	read   func(context.Context, *batch) error
}

func (p *Publisher) gauges() []gauge {
	stored := func(read func(context.Context, store.Rx, *batch) error) func(context.Context, *batch) error {
		return func(ctx context.Context, b *batch) error {
			return p.db.Read(ctx, func(rx store.Rx) error { return read(ctx, rx, b) })
		}
	}
	all := []gauge{
		{"certificates", time.Hour, []store.Kind{acm.KindCertificate}, stored(readCertificates)},
		{"health checks", time.Minute, []store.Kind{route53.KindHealthCheck}, stored(readHealthChecks)},
		{"reservations", 5 * time.Minute, []store.Kind{ec2.KindCapacityReservation}, stored(readReservations)},
		{"fleets", time.Minute, []store.Kind{ec2.KindFleet}, stored(readFleets)},
		{"vCPUs", time.Minute, []store.Kind{ec2.KindInstance, ec2.KindCapacityReservation}, stored(readVCPUs)},
		{"buckets", day, nil, p.readBuckets},
	}
	if p.prices != nil {
		all = append(all, gauge{"charges", 6 * time.Hour, nil, p.readCharges})
	}
	return all
}

// sample dates the points at the start of their period. Package series then ignores those that it has already, also
// after a restart. It takes none that are over an hour old.
func (p *Publisher) sample(ctx context.Context, g gauge) (time.Time, error) {
	now := p.db.Now()
	b := &batch{time: now.Truncate(g.period)}
	next := b.time.Add(g.period)
	if now.Sub(b.time) > time.Hour {
		return next, nil
	}
	switch err := g.read(ctx, b); {
	case err != nil:
		return next, err
	case b.samples != nil:
		return next, p.series.Report(ctx, b.samples...)
	case g.on != nil:
		return time.Time{}, nil
	}
	return next, nil
}

type batch struct {
	time    time.Time
	samples []series.Sample
}

// resource returns a function that adds a point to a metric with these pairs of a dimension's name and value.
func (b *batch) resource(account, namespace string, pairs ...string) func(metric, unit string, value float64) {
	var dimensions []series.Dimension
	for pair := range slices.Chunk(pairs, 2) {
		dimensions = append(dimensions, series.Dimension{Name: pair[0], Value: pair[1]})
	}
	i := len(b.samples)
	b.samples = append(b.samples, series.Sample{Source: account + " " + strings.Join(pairs, " "), Time: b.time,
		Resources: []series.Resource{series.NewResource(account, namespace, dimensions...)}})
	return func(metric, unit string, value float64) {
		s := &b.samples[i]
		s.Measures = append(s.Measures, series.Measure{Name: metric, Unit: unit, Stats: series.Value(value)})
	}
}
