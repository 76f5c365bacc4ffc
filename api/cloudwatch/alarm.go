package cloudwatch

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"

	"eucad/api/authz"
	"eucad/api/cloudwatch/wire"
	"eucad/api/delivery"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/base/textfile"
	"eucad/store/cloud"
	"eucad/store/module/cloudwatch"
)

type alarmServer struct {
	service.Deps
	scaler cloudwatch.Scaler
}

var alarmActions = service.Table[*alarmServer]{
	"DeleteAlarms":            service.Write((*alarmServer).deleteAlarms),
	"DescribeAlarmHistory":    service.Read((*alarmServer).describeAlarmHistory),
	"DescribeAlarms":          service.Read((*alarmServer).describeAlarms),
	"DescribeAlarmsForMetric": service.Read((*alarmServer).describeAlarmsForMetric),
	"DisableAlarmActions":     service.Write((*alarmServer).disableAlarmActions),
	"EnableAlarmActions":      service.Prepare((*alarmServer).approveEnabling, (*alarmServer).enableAlarmActions),
	"ListTagsForResource":     service.Read((*alarmServer).listTags),
	"PutCompositeAlarm":       service.Prepare((*alarmServer).parseCompositeAlarm, (*alarmServer).putCompositeAlarm),
	"PutMetricAlarm":          service.Prepare((*alarmServer).parseMetricAlarm, (*alarmServer).putMetricAlarm),
	"SetAlarmState":           service.Prepare((*alarmServer).parseState, (*alarmServer).setAlarmState),
	"TagResource":             service.Write((*alarmServer).tagResource),
	"UntagResource":           service.Write((*alarmServer).untagResource),
}

// withAlarms adds the actions and loops of alarms to the service.
func (s *Server) withAlarms(svc service.Service, deliveries *delivery.Queue, scaler cloudwatch.Scaler) service.Service {
	a := &alarmServer{s.Deps, scaler}
	maps.Copy(svc.Actions, service.Bind(a, alarmActions))
	for name := range alarmActions {
		svc.Permissions[name] = authz.InHandler("cloudwatch:" + name)
	}
	deliveries.Observe(servicePrincipal, a.recordDelivery)
	deliveries.Observe(functionPrincipal, a.recordDelivery)
	e := &evaluator{alarmServer: a, series: s.Series}
	svc.Controllers = append(svc.Controllers, a.actionController())
	svc.Loops = append(svc.Loops,
		service.Loop{Name: "alarms", Until: e.pass, On: []store.Kind{cloudwatch.KindAlarm}},
		service.Loop{Name: "alarm history", Until: a.expireHistory, On: []store.Kind{cloudwatch.KindHistory}})
	return svc
}

// open returns one of the account's alarms, which may not exist, if the caller may perform the current action on it.
func (s *alarmServer) open(
	ctx context.Context, r store.Reader, name string, keys ...authz.Keys,
) (*cloudwatch.Alarm, error) {
	a, err := cloudwatch.FindAlarm(ctx, r, s.Site.Region, service.Account(ctx), name)
	if err != nil {
		return nil, err
	}
	return a, authorizeOn(ctx, query.FromContext(ctx).Action, a.ARN, a.Tags, keys...)
}

// each opens the named alarms, and calls f with those that exist.
func (s *alarmServer) each(ctx context.Context, r store.Reader, names []string, f func(*cloudwatch.Alarm) error) error {
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		a, err := s.open(ctx, r, name)
		if err == nil && a.Exists() {
			err = f(a)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteAlarms deletes a composite alarm first, because the others may be its children.
func (s *alarmServer) deleteAlarms(
	ctx context.Context, tx store.Tx, in *wire.DeleteAlarmsInput,
) (*wire.DeleteAlarmsOutput, error) {
	var rest []string
	composites := 0
	err := s.each(ctx, tx, in.AlarmNames, func(a *cloudwatch.Alarm) error {
		if a.Config.Composite == nil {
			rest = append(rest, a.Name)
			return nil
		}
		if composites++; composites > 1 {
			return cloudwatch.Invalid("One request can delete at most one composite alarm.")
		}
		return a.Delete(ctx, tx)
	})
	if err != nil {
		return nil, err
	}
	return nil, s.each(ctx, tx, rest, func(a *cloudwatch.Alarm) error { return a.Delete(ctx, tx) })
}

func (s *alarmServer) disableAlarmActions(
	ctx context.Context, tx store.Tx, in *wire.DisableAlarmActionsInput,
) (*wire.DisableAlarmActionsOutput, error) {
	return nil, s.each(ctx, tx, in.AlarmNames, func(a *cloudwatch.Alarm) error { return switchActions(ctx, tx, a, false) })
}

func (s *alarmServer) approveEnabling(ctx context.Context, in *wire.EnableAlarmActionsInput) (*approval, error) {
	return s.approve(ctx, in.AlarmNames...)
}

func (s *alarmServer) enableAlarmActions(
	ctx context.Context, tx store.Tx, approved *approval,
) (*wire.EnableAlarmActionsOutput, error) {
	return nil, s.each(ctx, tx, approved.names, func(a *cloudwatch.Alarm) error {
		if err := approved.check(a); err != nil {
			return err
		}
		return switchActions(ctx, tx, a, true)
	})
}

func switchActions(ctx context.Context, tx store.Tx, a *cloudwatch.Alarm, enabled bool) error {
	c := a.Config
	if c.ActionsDisabled != enabled {
		return nil
	}
	c.ActionsDisabled = !enabled
	return a.Configure(ctx, tx, c)
}

type stateRequest struct {
	approved *approval
	status   cloudwatch.Status
}

func (s *alarmServer) parseState(ctx context.Context, in *wire.SetAlarmStateInput) (r stateRequest, err error) {
	r.status = cloudwatch.Status{State: cloudwatch.State(*in.StateValue), Reason: *in.StateReason,
		Data: []byte(query.Val(in.StateReasonData))}
	if err := textfile.CheckJSON(cmp.Or(string(r.status.Data), "{}")); err != nil {
		return r, cloud.Faultf("InvalidFormat", "StateReasonData is not valid JSON: %v.", err)
	}
	r.approved, err = s.approve(ctx, *in.AlarmName)
	return r, err
}

func (s *alarmServer) setAlarmState(
	ctx context.Context, tx store.Tx, r stateRequest,
) (*wire.SetAlarmStateOutput, error) {
	a, err := s.open(ctx, tx, r.approved.names[0])
	if err != nil {
		return nil, err
	}
	if !a.Exists() {
		return nil, cloud.Faultf("ResourceNotFound", "The alarm %s does not exist.", a.Name)
	}
	if err := r.approved.check(a); err != nil {
		return nil, err
	}
	if a.Config.Composite != nil {
		related, err := cloudwatch.Alarms.Among(ctx, tx, a.Dependencies())
		if err != nil {
			return nil, err
		}
		children, suppressor, err := relatives(a, func(arn string) *cloudwatch.Alarm { return related[arn] })
		if err != nil {
			return nil, err
		}
		a.HeldAt = new(cloudwatch.Transitions(children))
		return nil, s.updateComposite(ctx, tx, a, r.status, suppressor)
	}
	reading := cloudwatch.Reading{Threshold: a.Config.Metric.Threshold, Time: tx.Now()}
	if json.Unmarshal(r.status.Data, &reading) != nil { // any JSON is allowed, and only some policies need values
		reading.Values = nil
	}
	if r.status.State == a.Status.State {
		a.Status.Reason, a.Status.Data = r.status.Reason, r.status.Data
		return nil, a.Save(ctx, tx)
	}
	return nil, s.apply(ctx, tx, []decision{{a, &r.status, reading}})
}
