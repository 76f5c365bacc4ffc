package series

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"eucad/store/module/series/expr"
)

// A Point is the value of the period that starts at Time.
type Point struct {
	Time  time.Time
	Value float64
	Count float64 // of observations; 0 for an expression
}

// A Result is a time series that a query yields.
type Result struct {
	ID     string
	Period int
	Points []Point // the oldest first

	// Unknown has the periods in which a gap may have removed the point, or lowered a sum or a count.
	Unknown Gaps

	Metric *Query   // what was read for a metric, or for an element of an array, if it is one metric
	Units  []string // those with data that the query allows; the points are in the first
}

// Evaluate returns the results of a plan's visible queries. Their first period starts at from.
func (s *Store) Evaluate(ctx context.Context, account string, p *Plan, from, to time.Time) (all []Result, err error) {
	e := s.Begin(account, p, from, to)
	for _, i := range p.visible {
		results, err := e.Results(ctx, i)
		if err != nil {
			return nil, err
		}
		all = append(all, results...)
	}
	return all, nil
}

// An Evaluation computes a plan's queries one by one, within one limit of work.
type Evaluation struct {
	Truncated bool // a search found too many metrics

	reader   reader
	account  string
	plan     *Plan
	from, to time.Time
	math     expr.Evaluation
	unknown  Gaps // of all metrics that expressions have read
}

// Begin is Evaluate for a caller that may not need all results.
func (s *Store) Begin(account string, p *Plan, from, to time.Time) *Evaluation {
	return &Evaluation{reader: reader{Store: s}, account: account, plan: p, from: from, to: to,
		math: expr.Evaluation{Program: p.program, From: from.Unix(), To: to.Unix()}}
}

// Results returns those of the plan's query i.
func (e *Evaluation) Results(ctx context.Context, i int) ([]Result, error) {
	q := e.plan.queries[i]
	if q.Expression == "" {
		r, err := e.metric(ctx, &q)
		return []Result{r}, err
	}
	e.math.Metric = func(i int) expr.Input { return e.input(ctx, e.plan.queries[i]) }
	e.math.Search = func(s *expr.Search) ([]expr.Input, error) { return e.search(ctx, s) }
	all, err := e.math.Result(i)
	if errors.Is(err, expr.ErrTooLarge) {
		return nil, tooLarge()
	} else if err != nil {
		return nil, err
	}
	traits, unknown := e.plan.program.Traits(i), slices.Clone(e.unknown)
	for k, gap := range unknown {
		unknown[k].To = unix(gap.To.Unix() + traits.Reach*traits.Period)
	}
	unknown = unknown.periods(Range{e.from, e.to, int(traits.Period)}, nil)
	results := make([]Result, len(all))
	for k, s := range all {
		r := Result{ID: q.ID, Period: int(traits.Period), Unknown: unknown}
		if traits.Type == expr.Array {
			r.Metric, _ = s.Origin.(*Query)
		}
		for n, v := range s.Values {
			if !math.IsNaN(v) {
				r.Points = append(r.Points, Point{Time: unix(e.math.From + int64(n)*traits.Period), Value: v})
			}
		}
		results[k] = r
	}
	return results, nil
}

func (e *Evaluation) metric(ctx context.Context, q *Query) (Result, error) {
	r, in := Result{ID: q.ID, Period: q.Period, Metric: q}, Range{e.from, e.to, q.Period}
	statistic, err := ParseStatistic(q.Stat)
	if err != nil {
		return r, err
	}
	b, gaps, err := e.reader.read(ctx, Key{e.account, q.Namespace, q.Name, q.Dimensions}, in, statistic.Extended())
	for _, c := range b {
		if q.Unit != "" && q.Unit != c.unit {
			continue
		}
		if r.Units = append(r.Units, c.unit); len(r.Units) > 1 {
			continue
		}
		r.Points = make([]Point, 0, len(c.points))
		for _, p := range c.points {
			if v, ok := statistic.Of(&p.Stats); ok {
				r.Points = append(r.Points, Point{unix(p.time), v, p.Count})
			}
		}
	}
	// An average of fewer samples is still a measurement. One lost node must not stop a group from scaling.
	trusted := r.Points
	if statistic.additive() {
		trusted = nil
	}
	r.Unknown = gaps.periods(in, trusted)
	return r, err
}

func (e *Evaluation) input(ctx context.Context, q Query) expr.Input {
	return expr.Input{Origin: &q, Read: func(period int64, values []float64) error {
		q.Period = int(period)
		r, err := e.metric(ctx, &q)
		for _, p := range r.Points {
			values[(p.Time.Unix()-e.math.From)/period] = p.Value
		}
		e.unknown = union(e.unknown, r.Unknown)
		return err
	}}
}

func (e *Evaluation) search(ctx context.Context, s *expr.Search) (found []expr.Input, err error) {
	var spent error
	filter := Filter{Account: e.account, Namespace: s.Namespace, Within: Listed}
	err = e.reader.List(ctx, filter, func(k Key, _ string) bool {
		length := len(k.Namespace) + len(k.Name)
		for _, d := range k.Dimensions {
			length += len(d.Name) + len(d.Value)
		}
		spent = e.reader.spend(ctx, 256+4*length*(1+s.Terms)) // in about the time that so many bytes take to decode
		if spent != nil || !s.Matches(k.Namespace, k.Name, k.Dimensions) {
			return spent == nil
		}
		if len(found) == maxFound {
			e.Truncated = true
			return false
		}
		q := Query{Namespace: k.Namespace, Name: k.Name, Dimensions: k.Dimensions, Stat: s.Statistic}
		found = append(found, e.input(ctx, q))
		return true
	})
	return found, cmp.Or(err, spent)
}
