package cloudwatch

import (
	"context"
	"slices"
	"time"

	"eucad/api/cloudwatch/wire"
	"eucad/api/service"
	"eucad/store/cloud"
	"eucad/store/module/series"
)

const (
	maxDatapoints = 1440
	emptyRange    = "The parameter StartTime must be less than the parameter EndTime."
)

// align rounds a request's start down to the resolution that data of its age has, and its end up to a second.
func (s *Server) align(start, end time.Time, period int) series.Range {
	step := time.Minute
	switch days := s.DB.Now().Sub(start).Hours() / 24; {
	case days > 63:
		step = time.Hour
	case days > 15:
		step = 5 * time.Minute
	case period > 1 && period < 60:
		step = time.Duration(period) * time.Second
	}
	return series.Range{From: start.Truncate(step), To: end.Add(time.Second - 1).Truncate(time.Second), Period: period}
}

func (s *Server) getMetricStatistics(
	ctx context.Context, in *wire.GetMetricStatisticsInput,
) (*wire.GetMetricStatisticsOutput, error) {
	switch points := (in.EndTime.Unix() - in.StartTime.Unix()) / *in.Period; {
	case !in.StartTime.Before(*in.EndTime):
		return nil, invalidValue(emptyRange)
	case !series.ValidPeriod(int(*in.Period)):
		return nil, invalidValue("The parameter Period must be 1, 5, 10, 20, 30 or a multiple of 60.")
	case len(in.Statistics)+len(in.ExtendedStatistics) == 0:
		return nil, invalidCombination("At least one of the parameters Statistics and ExtendedStatistics must be specified.")
	case points > maxDatapoints:
		return nil, invalidCombination("You have requested up to %d datapoints, which exceeds the limit of %d. You may "+
			"reduce the datapoints requested by increasing Period, or decreasing the time range.", points, maxDatapoints)
	}
	statistics := map[string]series.Statistic{}
	for i, name := range slices.Concat(in.Statistics, in.ExtendedStatistics) {
		st, err := series.ParseStatistic(name)
		if statistics[name] = st; err != nil || i >= len(in.Statistics) && !st.Extended() {
			return nil, invalidValue("The value %s for parameter ExtendedStatistics is not supported.", cloud.Clip(name))
		}
	}
	key := series.Key{Account: service.Account(ctx), Namespace: *in.Namespace, Name: *in.MetricName,
		Dimensions: parseDimensions(in.Dimensions)}
	periods := s.align(*in.StartTime, *in.EndTime, int(*in.Period))
	summaries, err := s.Series.Summarize(ctx, key, periods, len(in.ExtendedStatistics) > 0)
	out := &wire.GetMetricStatisticsOutput{Label: in.MetricName, Datapoints: []wire.Datapoint{}}
	for _, summary := range summaries {
		if p, ok := wireDatapoint(summary, statistics); ok && (in.Unit == nil || *in.Unit == summary.Unit) {
			out.Datapoints = append(out.Datapoints, p)
		}
	}
	return out, err
}

// wireDatapoint also reports whether the period has any of the statistics.
func wireDatapoint(s series.Summary, statistics map[string]series.Statistic) (p wire.Datapoint, found bool) {
	p.Timestamp, p.Unit = new(s.Time), new(s.Unit)
	plain := map[string]**float64{
		"Average": &p.Average, "Maximum": &p.Maximum, "Minimum": &p.Minimum, "SampleCount": &p.SampleCount, "Sum": &p.Sum}
	for name, st := range statistics {
		v, ok := st.Of(&s.Stats)
		switch found = found || ok; {
		case !ok:
		case !st.Extended():
			*plain[name] = &v
		case p.ExtendedStatistics == nil:
			p.ExtendedStatistics = map[string]float64{name: v}
		default:
			p.ExtendedStatistics[name] = v
		}
	}
	return p, found
}
