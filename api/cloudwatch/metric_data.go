package cloudwatch

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/api/cloudwatch/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
	"eucad/store/module/series"
)

const (
	maxPagePoints  = 100_800
	maxPageResults = 2500
)

// parseQueries checks the queries in a member of a request.
func parseQueries(ctx context.Context, member string, in []wire.MetricDataQuery) ([]series.Query, *series.Plan, error) {
	queries := make([]series.Query, len(in))
	for i, w := range in {
		q := series.Query{ID: *w.Id, Label: query.Val(w.Label), Expression: query.Val(w.Expression),
			Hidden: w.ReturnData != nil && !*w.ReturnData, Period: int(query.Val(w.Period))}
		var problem string
		switch m := w.MetricStat; {
		case (m == nil) == (w.Expression == nil):
			problem = "must have exactly one of MetricStat and Expression"
		case w.AccountId != nil && *w.AccountId != service.Account(ctx):
			problem = "names another account, which this cloud does not support"
		case m != nil && w.Period != nil && *w.Period != *m.Period:
			problem = "has two different periods"
		case m != nil:
			q.Namespace, q.Name = query.Val(m.Metric.Namespace), query.Val(m.Metric.MetricName)
			q.Dimensions = parseDimensions(m.Metric.Dimensions)
			q.Stat, q.Unit, q.Period = *m.Stat, query.Val(m.Unit), int(*m.Period)
		}
		if problem != "" {
			return nil, nil, cloud.Faultf("ValidationError", "The parameter %s.member.%d %s.", member, i+1, problem)
		}
		queries[i] = q
	}
	plan, err := series.Compile(queries)
	return queries, plan, err
}

// A dataPage collects a response of GetMetricData. Each page computes whole series and returns a part of them, so that
// functions such as RATE and AVG do not depend on the size of pages.
type dataPage struct {
	wire.GetMetricDataOutput
	labeler
	ascending bool
	free      int // points

	// The page starts at a query, at an element of its array and, unless it is 0, at a Unix time.
	query, element int
	time           int64
}

func (s *Server) getMetricData(ctx context.Context, in *wire.GetMetricDataInput) (*wire.GetMetricDataOutput, error) {
	if !in.StartTime.Before(*in.EndTime) {
		return nil, cloud.Faultf("ValidationError", emptyRange)
	}
	queries, plan, err := parseQueries(ctx, "MetricDataQueries", in.MetricDataQueries)
	if err != nil {
		return nil, err
	}
	page, err := s.newDataPage(ctx, in)
	if err != nil {
		return nil, err
	}
	period := plan.Period()
	if slices.ContainsFunc(queries, func(q series.Query) bool { return q.Period != 0 && q.Period != period }) {
		period = 60 // a whole minute suits them all
	}
	r := s.align(*in.StartTime, *in.EndTime, period)
	e := s.Series.Begin(service.Account(ctx), plan, r.From, r.To)
	plain := newNamer(service.Convert(queries, func(q *series.Query) *series.Query { return q }))
	for ; page.query < len(queries); page.query++ {
		q := &queries[page.query]
		if q.Hidden {
			continue
		}
		results, err := e.Results(ctx, page.query)
		if err != nil {
			return nil, err
		}
		if page.namer = plain; q.Expression != "" {
			page.namer = newNamer(service.Convert(results, func(r *series.Result) *series.Query { return r.Metric }))
		}
		if !page.add(q, results) {
			service.PageEnd(ctx, fmt.Sprint(page.query, page.element, page.time))
			break
		}
	}
	if e.Truncated {
		page.Messages = append(page.Messages, wire.MessageData{Code: new("MaxMetricsExceeded"),
			Value: new("A search found more than 500 metrics, and used only so many.")})
	}
	return &page.GetMetricDataOutput, nil
}

func (s *Server) newDataPage(ctx context.Context, in *wire.GetMetricDataInput) (*dataPage, error) {
	start, size, err := service.PageStart(ctx)
	if err != nil {
		return nil, err
	}
	p := &dataPage{ascending: query.Val(in.ScanBy) == "TimestampAscending", free: min(size, maxPagePoints),
		labeler: labeler{account: service.Account(ctx), region: s.Site.Region, zone: time.UTC}}
	p.Messages, p.MetricDataResults = []wire.MessageData{}, []wire.MetricDataResult{}
	if offset := query.Val(query.Val(in.LabelOptions).Timezone); offset != "" {
		t, err := time.ParseInLocation("-0700", offset, time.UTC)
		if err != nil {
			return nil, cloud.Faultf("ValidationError", "The parameter LabelOptions.Timezone must be like +0130.")
		}
		p.zone = t.Location()
	}
	if start != "" {
		_, err = fmt.Sscan(start, &p.query, &p.element, &p.time)
	}
	return p, err
}

// add reports whether all of a query's results fit. If not, it leaves the start of the next page in p.
func (p *dataPage) add(q *series.Query, results []series.Result) bool {
	for ; p.element < len(results); p.element++ {
		r := &results[p.element]
		if p.free == 0 && len(r.Points) > 0 || len(p.MetricDataResults) == maxPageResults {
			return false
		}
		out := wire.MetricDataResult{Id: &r.ID, Label: new(p.label(q, r)), StatusCode: new("Complete"),
			Timestamps: []time.Time{}, Values: []float64{}}
		if len(r.Units) > 1 {
			out.Messages = []wire.MessageData{{Code: new("MultipleUnits"),
				Value: new("Multiple units returned: '[" + strings.Join(r.Units, ", ") + "]'")}}
		}
		p.time = p.addPoints(&out, r.Points)
		if p.MetricDataResults = append(p.MetricDataResults, out); p.time != 0 {
			return false
		}
	}
	p.element, p.time = 0, 0
	return true
}

// addPoints returns the time of the first point that does not fit, or 0.
func (p *dataPage) addPoints(out *wire.MetricDataResult, points []series.Point) int64 {
	ordered := slices.Backward(points)
	if p.ascending {
		ordered = slices.All(points)
	}
	for _, point := range ordered {
		switch at := point.Time.Unix(); {
		case p.time != 0 && at != p.time && at < p.time == p.ascending: // on an earlier page
		case p.free == 0:
			out.StatusCode = new("PartialData")
			return at
		default:
			out.Timestamps, out.Values = append(out.Timestamps, point.Time), append(out.Values, point.Value)
			p.free--
		}
	}
	return 0
}
