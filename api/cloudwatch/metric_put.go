package cloudwatch

import (
	"cmp"
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/cloudwatch/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
	"eucad/store/module/series"
)

const maxData = 1000 // in a request

func authorizeNamespace(ctx context.Context, in *wire.PutMetricDataInput) error {
	var keys authz.Keys
	keys.Add("cloudwatch:namespace", *in.Namespace)
	return authorizeOn(ctx, "PutMetricData", "*", nil, keys)
}

func (s *Server) putMetricData(ctx context.Context, in *wire.PutMetricDataInput) (*wire.PutMetricDataOutput, error) {
	// The CloudWatch agent attaches entities. Without strict validation, AWS too keeps the data of one that it drops.
	all := slices.Clip(in.MetricData)
	for _, e := range in.EntityMetricData {
		all = append(all, e.MetricData...)
	}
	switch {
	case !series.Custom(*in.Namespace):
		return nil, invalidValue("The value AWS/ for parameter Namespace is invalid.")
	case !printable(*in.Namespace):
		return nil, unprintable("Namespace")
	case len(all) == 0:
		return nil, cloud.Faultf("MissingParameter", "The parameter MetricData is required.")
	case len(all) > maxData:
		return nil, invalidValue("The collection MetricData must not have a size greater than %d.", maxData)
	}
	data, now := make([]series.Datum, len(all)), s.DB.Now()
	for i := range all {
		var err error
		if data[i], err = parseDatum("MetricData.member."+strconv.Itoa(i+1), &all[i], now); err != nil {
			return nil, err
		}
		data[i].Namespace = *in.Namespace
	}
	return nil, s.Series.Put(ctx, service.Account(ctx), data)
}

func printable(s string) bool {
	return strings.TrimSpace(s) != "" && !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}

func unprintable(member string) error {
	return invalidValue("The parameter %s must contain only printable ASCII characters, and must not be blank.", member)
}

func parseDatum(member string, in *wire.MetricDatum, now time.Time) (d series.Datum, err error) {
	d = series.Datum{Key: series.Key{Name: *in.MetricName, Dimensions: parseDimensions(in.Dimensions)},
		Unit: query.Val(in.Unit), Time: *cmp.Or(in.Timestamp, &now), HighResolution: query.Val(in.StorageResolution) == 1}
	switch {
	case !printable(d.Name):
		return d, unprintable(member + ".MetricName")
	case in.StorageResolution != nil && *in.StorageResolution != 1 && *in.StorageResolution != 60:
		return d, invalidValue("The parameter %s.StorageResolution must be 1 or 60.", member)
	case now.Sub(d.Time) > 14*24*time.Hour:
		return d, invalidValue("The parameter %s.Timestamp must specify a time within the past two weeks.", member)
	case d.Time.Sub(now) > 2*time.Hour:
		return d, invalidValue("The parameter %s.Timestamp must specify a time no more than two hours in the future.", member)
	}
	for i, dimension := range d.Dimensions {
		switch {
		case !printable(dimension.Name) || !printable(dimension.Value):
			return d, unprintable(member + ".Dimensions.member." + strconv.Itoa(i+1))
		case dimension.Name[0] == ':':
			return d, invalidValue("A name in %s.Dimensions must not start with a colon.", member)
		case slices.ContainsFunc(d.Dimensions[:i], func(o series.Dimension) bool { return o.Name == dimension.Name }):
			return d, invalidValue("The parameter %s.Dimensions has the name %s twice.", member, dimension.Name)
		}
	}
	d.Stats, err = parseObservations(member, in)
	return d, err
}

func parseObservations(member string, in *wire.MetricDatum) (s series.Stats, err error) {
	const exclusive = "The parameters %s.Value and %[1]s.%s are mutually exclusive and you have specified both."
	switch {
	case in.Value != nil && len(in.Values) > 0:
		return s, invalidCombination(exclusive, member, "Values")
	case in.Value != nil && in.StatisticValues != nil:
		return s, invalidCombination(exclusive, member, "StatisticValues")
	case len(in.Counts) > 0 && len(in.Counts) != len(in.Values):
		return s, invalidValue("The parameters %s.Values and %[1]s.Counts must be of the same size.", member)
	case in.Value != nil:
		return series.Value(*in.Value), checkMagnitude(member, *in.Value)
	case len(in.Values) == 0 && in.StatisticValues == nil:
		return s, invalidCombination("The parameter %s needs one of Value, Values and StatisticValues.", member)
	}
	for i, v := range in.Values {
		count := 1.0
		if len(in.Counts) > 0 {
			count = in.Counts[i]
		}
		if count < 0 {
			return s, invalidValue("The parameter %s.Counts must not have negative values.", member)
		}
		if err := checkMagnitude(member, v, count); err != nil {
			return s, err
		}
		s.Observe(v, count)
	}
	if set := in.StatisticValues; set != nil {
		if *set.SampleCount != s.Count { // else Values are a histogram of the same observations
			s = series.Stats{Count: *set.SampleCount}
		}
		if s.Sum, s.Min, s.Max = *set.Sum, *set.Minimum, *set.Maximum; s.Min > s.Max {
			return s, invalidCombination("The parameter %s.StatisticValues has a Minimum above its Maximum.", member)
		}
		err = checkMagnitude(member, s.Count, s.Sum, s.Min, s.Max)
	}
	if s.Count <= 0 {
		return s, invalidValue("The parameter %s must have a sample count greater than 0.", member)
	}
	return s, err
}

func checkMagnitude(member string, values ...float64) error {
	for _, v := range values {
		if math.Abs(v) > series.MaxValue {
			return invalidValue("The value %g in parameter %s is not between -2^360 and 2^360.", v, member)
		}
	}
	return nil
}
