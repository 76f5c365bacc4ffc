package cloudwatch

import (
	"cmp"
	"context"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/cloudwatch/wire"
	"eucad/api/delivery"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/module/cloudwatch"
	"eucad/store/module/series"
)

// An alarmRequest is a valid request to create or update an alarm.
type alarmRequest struct {
	name   string
	tags   tags.List
	config cloudwatch.Config
}

func newAlarmConfig(description *string, enabled *bool, ok, alarm, insufficient []string) cloudwatch.Config {
	return cloudwatch.Config{Description: description, ActionsDisabled: enabled != nil && !*enabled,
		Actions: map[cloudwatch.State][]string{
			cloudwatch.OK: ok, cloudwatch.InAlarm: alarm, cloudwatch.InsufficientData: insufficient}}
}

func (s *alarmServer) parseMetricAlarm(ctx context.Context, in *wire.PutMetricAlarmInput) (*alarmRequest, error) {
	queries, err := alarmQueries(ctx, in)
	if err != nil {
		return nil, err
	}
	if in.Threshold == nil || in.ComparisonOperator == nil || in.EvaluationPeriods == nil {
		return nil, cloudwatch.Invalid("Threshold, ComparisonOperator and EvaluationPeriods are required.")
	}
	c := newAlarmConfig(in.AlarmDescription, in.ActionsEnabled, in.OKActions, in.AlarmActions, in.InsufficientDataActions)
	c.Metric = &cloudwatch.Metric{Queries: queries, Math: len(in.Metrics) > 0, Periods: int(*in.EvaluationPeriods),
		Datapoints: int(query.Val(in.DatapointsToAlarm)), Comparison: *in.ComparisonOperator, Threshold: *in.Threshold,
		Missing: query.Val(in.TreatMissingData), LowSamples: query.Val(in.EvaluateLowSampleCountPercentile)}
	if _, err := c.Metric.Compile(); err != nil {
		return nil, err
	}
	if err := s.checkActions(service.Account(ctx), &c); err != nil {
		return nil, err
	}
	operations := operationsOf(&c)
	if len(operations) > 0 {
		c.Origin = authz.OriginOf(ctx)
	}
	return &alarmRequest{*in.AlarmName, tags.From(in.Tags), c}, s.authorizeOperations(ctx, operations...)
}

func alarmQueries(ctx context.Context, in *wire.PutMetricAlarmInput) ([]series.Query, error) {
	stat := cmp.Or(in.Statistic, in.ExtendedStatistic)
	single := cmp.Or(in.MetricName, in.Namespace, in.Unit, stat) != nil || in.Period != nil || len(in.Dimensions) > 0
	switch {
	case len(in.Metrics) > 0 && single:
		return nil, cloudwatch.Invalid("Metrics cannot be combined with the members that describe a single metric.")
	case len(in.Metrics) > 0:
		queries, _, err := parseQueries(ctx, "Metrics", in.Metrics)
		return queries, err
	case in.MetricName == nil || in.Namespace == nil || in.Period == nil:
		return nil, cloudwatch.Invalid("Specify either Metrics, or MetricName, Namespace and Period.")
	case (in.Statistic == nil) == (in.ExtendedStatistic == nil):
		return nil, cloudwatch.Invalid("Specify exactly one of Statistic and ExtendedStatistic.")
	case in.ExtendedStatistic != nil && !isExtended(*stat):
		return nil, cloudwatch.Invalid("%s is a Statistic, not an ExtendedStatistic.", *stat)
	}
	return []series.Query{{ID: "m1", Namespace: *in.Namespace, Name: *in.MetricName, Stat: *stat,
		Dimensions: parseDimensions(in.Dimensions), Unit: query.Val(in.Unit), Period: int(*in.Period)}}, nil
}

func isExtended(stat string) bool {
	parsed, err := series.ParseStatistic(stat)
	return err != nil || parsed.Extended()
}

func (s *alarmServer) parseCompositeAlarm(ctx context.Context, in *wire.PutCompositeAlarmInput) (*alarmRequest, error) {
	rule, err := cloudwatch.ParseRule(*in.AlarmRule)
	if err != nil {
		return nil, err
	}
	wait, extension := in.ActionsSuppressorWaitPeriod, in.ActionsSuppressorExtensionPeriod
	if none := in.ActionsSuppressor == nil; none != (wait == nil) || none != (extension == nil) {
		return nil, cloudwatch.Invalid("Specify ActionsSuppressor together with its wait and extension periods.")
	}
	c := newAlarmConfig(in.AlarmDescription, in.ActionsEnabled, in.OKActions, in.AlarmActions, in.InsufficientDataActions)
	c.Composite = &cloudwatch.Composite{Rule: *in.AlarmRule, Children: rule.Children,
		Suppressor: query.Val(in.ActionsSuppressor), Wait: time.Duration(query.Val(wait)) * time.Second,
		Extension: time.Duration(query.Val(extension)) * time.Second}
	return &alarmRequest{*in.AlarmName, tags.From(in.Tags), c}, s.checkActions(service.Account(ctx), &c)
}

func isTopic(arn string) bool    { return strings.HasPrefix(arn, "arn:aws:sns:") }
func isFunction(arn string) bool { return strings.HasPrefix(arn, "arn:aws:lambda:") }
func isPolicy(arn string) bool   { return strings.HasPrefix(arn, "arn:aws:autoscaling:") }

// checkActions refuses the actions that could never run. As on AWS, their targets need not exist yet.
func (s *alarmServer) checkActions(account string, c *cloudwatch.Config) error {
	for _, action := range c.AllActions() {
		a, complete := arn.Split(action)
		verb, colons := instanceVerb(action), strings.Count(a.Resource, ":")
		topic := isTopic(action) && complete && colons == 0
		policy := isPolicy(action) && colons >= 3 && strings.HasPrefix(a.Resource, "scalingPolicy:")
		function := delivery.IsFunction(action, a.Region)
		switch {
		case !topic && !policy && !function && verb == "":
			return cloudwatch.Invalid("The action %s is not supported. Use an SNS topic, a function, a scaling policy or "+
				"an EC2 action.", action)
		case a.Region != s.Site.Region:
			return cloudwatch.Invalid("Invalid region %s specified. Only %s is supported.", a.Region, s.Site.Region)
		case topic && strings.HasSuffix(action, ".fifo"):
			return cloudwatch.Invalid("An alarm cannot notify a FIFO topic.")
		case topic, function:
		case c.Metric == nil:
			return cloudwatch.Invalid("The actions of a composite alarm must be SNS topics or functions.")
		case a.Service != "automate" && a.Account != account:
			return cloudwatch.Invalid("The action %s belongs to another account.", action)
		case verb != "" && c.Metric.InstanceID() == "":
			return cloudwatch.Invalid("An EC2 action needs an alarm on a single metric with the dimension InstanceId.")
		case verb == "recover" && c.Metric.Queries[0].Name != "StatusCheckFailed_System":
			return cloudwatch.Invalid("The EC2 action recover needs an alarm on the metric StatusCheckFailed_System.")
		}
	}
	return nil
}

func (s *alarmServer) putMetricAlarm(
	ctx context.Context, tx store.Tx, r *alarmRequest,
) (*wire.PutMetricAlarmOutput, error) {
	return nil, s.put(ctx, tx, r)
}

func (s *alarmServer) putCompositeAlarm(
	ctx context.Context, tx store.Tx, r *alarmRequest,
) (*wire.PutCompositeAlarmOutput, error) {
	return nil, s.put(ctx, tx, r)
}

// put sets the tags only of a new alarm, as AWS does.
func (s *alarmServer) put(ctx context.Context, tx store.Tx, r *alarmRequest) error {
	keys := r.tags.Keys()
	if actions := r.config.AllActions(); len(actions) > 0 {
		keys = append(keys, authz.Key{Name: "cloudwatch:AlarmActions", Values: actions})
	}
	a, err := s.open(ctx, tx, r.name, keys)
	if err == nil && r.config.Composite != nil { // it can reveal the state of any alarm
		err = authorizeOn(ctx, "PutCompositeAlarm", a.Sibling("*"), a.Tags, keys)
	}
	if err == nil && !a.Exists() && len(r.tags) > 0 {
		err = cmp.Or(authorizeOn(ctx, "TagResource", a.ARN, nil, r.tags.Keys()), tagRules.Add(ctx, &a.Tags, r.tags))
	}
	if err != nil {
		return err
	}
	return a.Configure(ctx, tx, r.config)
}
