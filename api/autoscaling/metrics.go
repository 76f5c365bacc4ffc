package autoscaling

import (
	"context"
	"slices"
	"time"

	"eucad/api/autoscaling/decide"
	"eucad/api/autoscaling/wire"
	"eucad/api/service"
	"eucad/store"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/series"
)

var metricActions = service.Table[*server]{
	"DescribeMetricCollectionTypes": service.Handle((*server).describeMetricTypes),
	"DisableMetricsCollection":      service.Write((*server).disableMetrics),
	"EnableMetricsCollection":       service.Write((*server).enableMetrics),
}

const granularity = "1Minute"

var groupMetrics = []string{
	"GroupMinSize", "GroupMaxSize", "GroupDesiredCapacity",
	"GroupInServiceInstances", "GroupInServiceCapacity", "GroupPendingInstances", "GroupPendingCapacity",
	"GroupStandbyInstances", "GroupStandbyCapacity", "GroupTerminatingInstances", "GroupTerminatingCapacity",
	"GroupTotalInstances", "GroupTotalCapacity",
	"WarmPoolMinSize", "WarmPoolDesiredCapacity", "WarmPoolWarmedCapacity", "WarmPoolPendingCapacity",
	"WarmPoolTerminatingCapacity", "WarmPoolTotalCapacity",
	"GroupAndWarmPoolDesiredCapacity", "GroupAndWarmPoolTotalCapacity",
}

func groupDimension(name string) series.Dimension {
	return series.Dimension{Name: "AutoScalingGroupName", Value: name}
}

func (*server) describeMetricTypes(
	context.Context, *wire.DescribeMetricCollectionTypesInput,
) (*wire.DescribeMetricCollectionTypesOutput, error) {
	return &wire.DescribeMetricCollectionTypesOutput{
		Granularities: []wire.MetricGranularityType{{Granularity: new(granularity)}},
		Metrics: service.Convert(groupMetrics, func(name *string) wire.MetricCollectionType {
			return wire.MetricCollectionType{Metric: name}
		}),
	}, nil
}

func (s *server) enableMetrics(
	ctx context.Context, tx store.Tx, in *wire.EnableMetricsCollectionInput,
) (*wire.EnableMetricsCollectionOutput, error) {
	if *in.Granularity != granularity {
		return nil, invalid("The only valid granularity is %s.", granularity)
	}
	return nil, s.switchMetrics(ctx, tx, *in.AutoScalingGroupName, in.Metrics, true)
}

func (s *server) disableMetrics(
	ctx context.Context, tx store.Tx, in *wire.DisableMetricsCollectionInput,
) (*wire.DisableMetricsCollectionOutput, error) {
	return nil, s.switchMetrics(ctx, tx, *in.AutoScalingGroupName, in.Metrics, false)
}

// switchMetrics enables or disables the named metrics, or all if none is named.
func (s *server) switchMetrics(ctx context.Context, tx store.Tx, group string, names []string, enable bool) error {
	g, err := s.open(ctx, tx.Rx, group)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(names, func(name string) bool { return !slices.Contains(groupMetrics, name) }) {
		return invalid("Valid metrics collection types are: %v.", groupMetrics)
	}
	g.EnabledMetrics = slices.DeleteFunc(slices.Clone(groupMetrics), func(name string) bool {
		if !selects(names, name) {
			return !slices.Contains(g.EnabledMetrics, name)
		}
		return !enable
	})
	return asg.Groups.Put(ctx, tx, *g)
}

// A metricReporter samples the groups once a minute, for as long as any has metrics.
type metricReporter struct {
	db     *store.DB
	series *series.Store
	minute time.Time // of the last sample
}

func (r *metricReporter) pass(ctx context.Context) (time.Time, error) {
	minute := r.db.Now().Truncate(time.Minute)
	next := minute.Add(time.Minute)
	if minute.Equal(r.minute) { // a group has changed
		return next, nil
	}
	var samples []series.Sample
	err := r.db.Read(ctx, func(rx store.Rx) error {
		groups, err := asg.GroupsWithMetrics(ctx, rx)
		for _, g := range groups {
			members, err := asg.MembersOf(ctx, rx, g.ID)
			if err != nil {
				return err
			}
			samples = append(samples, series.Sample{Source: g.ID, Time: minute, Measures: measure(&g, members),
				Resources: []series.Resource{series.NewResource(g.AccountID, "AWS/AutoScaling", groupDimension(g.Name))}})
		}
		return err
	})
	if len(samples) == 0 {
		next = time.Time{}
	} else if err == nil {
		err = r.series.Report(ctx, samples...)
	}
	if err == nil {
		r.minute = minute
	}
	return next, err
}

func measure(g *asg.Group, members []asg.Member) []series.Measure {
	v := map[string]int64{"GroupMinSize": g.Min, "GroupMaxSize": g.Max, "GroupDesiredCapacity": g.Desired}
	if g.WarmPool != nil {
		v["WarmPoolMinSize"] = g.WarmPool.Min
		_, v["WarmPoolDesiredCapacity"] = (&decide.View{Group: g}).Size(true)
	}
	for _, m := range members {
		part, phase := "Group", phaseOf(m.State)
		if m.Warm {
			part = "WarmPool"
		}
		v[part+phase+"Instances"]++
		v[part+phase+"Capacity"] += m.Weight
		if phase != "Standby" {
			v[part+"TotalInstances"]++
			v[part+"TotalCapacity"] += m.Weight
		}
	}
	v["GroupAndWarmPoolDesiredCapacity"] = g.Desired + v["WarmPoolDesiredCapacity"]
	v["GroupAndWarmPoolTotalCapacity"] = v["GroupTotalCapacity"] + v["WarmPoolTotalCapacity"]
	return service.Convert(g.EnabledMetrics, func(name *string) series.Measure {
		return series.Measure{Name: *name, Unit: "None", Stats: series.Value(float64(v[*name]))}
	})
}

// phaseOf returns the word for a state in the names of metrics.
func phaseOf(s asg.State) string {
	switch {
	case s.Starting():
		return "Pending"
	case s.Ending():
		return "Terminating"
	case s == asg.EnteringStandby:
		return "Standby"
	case s == asg.Stopped, s == asg.Running, s == asg.Hibernated:
		return "Warmed"
	}
	return string(s)
}
