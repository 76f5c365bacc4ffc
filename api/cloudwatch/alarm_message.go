package cloudwatch

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"eucad/api/delivery"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/cloudwatch"
	"eucad/store/module/outbox"
	"eucad/store/module/series"
)

const (
	servicePrincipal  = "cloudwatch.amazonaws.com"
	functionPrincipal = "lambda.alarms.cloudwatch.amazonaws.com" // in the policies of functions
)

type object = cloudwatch.Object

// A receipt travels with a notification, and says where to record the result.
type receipt struct {
	Alarm      cloudwatch.Subject
	Transition time.Time
}

// notification returns AWS's message to a topic.
func notification(a *cloudwatch.Alarm, old cloudwatch.State, region, topic string) outbox.Message {
	body := object{
		"AlarmName": a.Name, "AlarmArn": a.ARN, "AlarmDescription": a.Config.Description, "AWSAccountId": a.AccountID,
		"AlarmConfigurationUpdatedTimestamp": cloudwatch.Timestamp(a.Configured), "Region": region,
		"NewStateValue": a.Status.State, "NewStateReason": a.Status.Reason, "OldStateValue": old,
		"StateChangeTime": cloudwatch.Timestamp(a.Status.Since), "OKActions": actionsFor(a, cloudwatch.OK),
		"AlarmActions":            actionsFor(a, cloudwatch.InAlarm),
		"InsufficientDataActions": actionsFor(a, cloudwatch.InsufficientData),
	}
	if c := a.Config.Composite; c != nil {
		body["AlarmRule"], body["TriggeringChildren"] = c.Rule, triggeringChildren(a.Status)
	} else {
		body["Trigger"] = triggerMessage(a.Config.Metric)
	}
	return outbox.Message{Account: a.AccountID, Service: servicePrincipal, SourceARN: a.ARN, Target: topic,
		Subject: subjectOf(a, region), Body: string(body.JSON()), Note: receiptOf(a)}
}

// invocation returns AWS's event for a function.
func invocation(a *cloudwatch.Alarm, old cloudwatch.Status, region, function string) outbox.Message {
	body := object{"source": "aws.cloudwatch", "alarmArn": a.ARN, "accountId": a.AccountID, "region": region,
		"time": cloudwatch.Timestamp(a.Status.Since), "alarmData": cloudwatch.StateEvent(a, old).Detail}
	return outbox.Message{Account: a.AccountID, Service: functionPrincipal, SourceARN: a.ARN, Target: function,
		Body: string(body.JSON()), Note: receiptOf(a)}
}

func receiptOf(a *cloudwatch.Alarm) string {
	note, _ := json.Marshal(receipt{a.Subject(), a.Status.Since}) // it cannot fail
	return string(note)
}

// subjectOf stays within SNS's limit.
func subjectOf(a *cloudwatch.Alarm, region string) string {
	const limit = 99
	subject := fmt.Sprintf(`%s: "%s" in %s`, a.Status.State, a.Name, region)
	if len(subject) > limit {
		return strings.ToValidUTF8(subject[:limit-3], "") + "..."
	}
	return subject
}

type triggeringChild struct {
	Arn   string
	State struct{ Value, Timestamp string }
}

func triggeringChildren(s cloudwatch.Status) []object {
	var data struct{ TriggeringAlarms []triggeringChild }
	if json.Unmarshal(s.Data, &data) != nil { // SetAlarmState accepts any JSON
		return []object{}
	}
	return service.Convert(data.TriggeringAlarms, func(c *triggeringChild) object {
		return object{"Arn": c.Arn, "State": c.State}
	})
}

func triggerMessage(m *cloudwatch.Metric) object {
	o, q := object{}, &m.Queries[0]
	if m.Math {
		o["Metrics"] = service.Convert(m.Queries, queryMessage)
	} else {
		o = metricMessage(q)
		if o["Unit"] = service.Optional(q.Unit); isExtended(q.Stat) {
			o["StatisticType"], o["ExtendedStatistic"] = "ExtendedStatistic", q.Stat
		} else {
			o["StatisticType"], o["Statistic"] = "Statistic", strings.ToUpper(strings.Replace(q.Stat, "Count", "_Count", 1))
		}
	}
	period := 0
	for _, q := range m.Queries {
		period = max(period, q.Period)
	}
	o["Period"], o["EvaluationPeriods"], o["DatapointsToAlarm"] = period, m.Periods, m.Datapoints
	o["ComparisonOperator"], o["Threshold"] = m.Comparison, m.Threshold
	o["TreatMissingData"], o["EvaluateLowSampleCountPercentile"] = m.Missing, m.LowSamples
	return cloudwatch.OmitEmpty(o, "DatapointsToAlarm")
}

func metricMessage(q *series.Query) object {
	dimension := func(d *series.Dimension) object { return object{"name": d.Name, "value": d.Value} }
	return object{"MetricName": q.Name, "Namespace": q.Namespace, "Dimensions": service.Convert(q.Dimensions, dimension)}
}

func queryMessage(q *series.Query) object {
	o := object{"Id": q.ID, "Label": q.Label, "Expression": q.Expression, "ReturnData": !q.Hidden}
	if q.Expression == "" {
		stat := object{"Metric": metricMessage(q), "Period": q.Period, "Stat": q.Stat, "Unit": q.Unit}
		o["MetricStat"] = cloudwatch.OmitEmpty(stat, "Unit")
	}
	return cloudwatch.OmitEmpty(o, "Label", "Expression")
}

// recordDelivery adds the result of a notification to its alarm's history.
func (s *alarmServer) recordDelivery(ctx context.Context, d *delivery.Delivery, result delivery.Result) {
	err := s.DB.Write(ctx, func(tx store.Tx) error {
		var r receipt
		if err := json.Unmarshal(d.Note, &r); err != nil {
			return err
		}
		if _, exists, err := store.Accounts.Find(ctx, tx, d.Account); !exists {
			return err
		}
		return recordResult(ctx, tx, r.Alarm, d.Target, r.Transition, result.Err)
	})
	if err != nil && ctx.Err() == nil {
		slog.Warn("an alarm's history lacks the result of a notification", "alarm", d.SourceARN, "err", err)
	}
}
