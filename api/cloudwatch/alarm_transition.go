package cloudwatch

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"eucad/store"
	"eucad/store/module/cloudwatch"
	"eucad/store/module/outbox"
)

// A decision changes the state of a metric alarm, or repeats its scaling actions.
type decision struct {
	alarm   *cloudwatch.Alarm
	status  *cloudwatch.Status // nil to repeat
	reading cloudwatch.Reading
}

// enabledActions returns the distinct actions that an alarm runs in a state.
func enabledActions(a *cloudwatch.Alarm, state cloudwatch.State) []string {
	if a.Config.ActionsDisabled {
		return nil
	}
	return slices.Compact(slices.Sorted(slices.Values(a.Config.Actions[state])))
}

func triggersOf(decisions ...decision) (all []*cloudwatch.Trigger) {
	for _, d := range decisions {
		for _, arn := range enabledActions(d.alarm, cmp.Or(d.status, &d.alarm.Status).State) {
			if isPolicy(arn) {
				all = append(all, &cloudwatch.Trigger{Alarm: d.alarm, PolicyARN: arn, Reading: d.reading})
			}
		}
	}
	return all
}

// apply carries out decisions. Scaling policies act in the same transaction, and other actions are stored in it, so
// that a crash neither loses nor repeats any.
func (s *alarmServer) apply(ctx context.Context, tx store.Tx, decisions []decision) error {
	changed := map[*cloudwatch.Alarm]bool{}
	for _, d := range decisions {
		if d.status == nil {
			continue
		}
		old := d.alarm.Status
		if err := transition(ctx, tx, d.alarm, *d.status); err != nil {
			return err
		}
		if err := s.startActions(ctx, tx, d.alarm, old); err != nil {
			return err
		}
		changed[d.alarm] = true
	}
	triggers := triggersOf(decisions...)
	if err := s.scaler.Scale(ctx, tx, triggers); err != nil {
		return err
	}
	for _, t := range triggers {
		if !changed[t.Alarm] && !t.Scaled {
			continue // repetitions without effect would crowd out the rest of the history
		}
		if err := recordResult(ctx, tx, t.Alarm.Subject(), t.PolicyARN, t.Alarm.Status.Since, t.Refusal); err != nil {
			return err
		}
	}
	return nil
}

// transition saves an alarm in a new state, with the history item and the event.
func transition(ctx context.Context, tx store.Tx, a *cloudwatch.Alarm, status cloudwatch.Status) error {
	old := a.Status
	status.Since = tx.Now()
	a.Status = status
	a.Transitions++
	if err := a.Save(ctx, tx); err != nil {
		return err
	}
	if err := recordTransition(ctx, tx, a, old); err != nil {
		return err
	}
	return outbox.Emit(ctx, tx, cloudwatch.StateEvent(a, old))
}

// startActions stores the notifications and EC2 actions of an alarm's current state.
func (s *alarmServer) startActions(ctx context.Context, tx store.Tx, a *cloudwatch.Alarm, old cloudwatch.Status) error {
	for _, arn := range enabledActions(a, a.Status.State) {
		var err error
		if isTopic(arn) {
			err = outbox.Send(ctx, tx, notification(a, old.State, s.Site.Region, arn))
		} else if isFunction(arn) {
			err = outbox.Send(ctx, tx, invocation(a, old, s.Site.Region, arn))
		} else if !isPolicy(arn) {
			err = a.StartInstanceAction(ctx, tx, arn)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// relatives looks up a composite alarm's children, and the state of its suppressor if it has one.
func relatives(
	a *cloudwatch.Alarm, find func(arn string) *cloudwatch.Alarm,
) (children []*cloudwatch.Alarm, suppressor cloudwatch.State, _ error) {
	for _, arn := range a.Dependencies() {
		if find(arn) == nil {
			return nil, "", fmt.Errorf("%s depends on %s, which cannot be read", a.ARN, arn)
		}
	}
	for _, arn := range a.Children() {
		children = append(children, find(arn))
	}
	if name := a.Config.Composite.Suppressor; name != "" {
		suppressor = find(a.Resolve(name)).Status.State
	}
	return children, suppressor, nil
}

// updateComposite saves a composite alarm's status and suppression, and starts the actions that are not suppressed.
func (s *alarmServer) updateComposite(
	ctx context.Context, tx store.Tx, a *cloudwatch.Alarm, status cloudwatch.Status, suppressor cloudwatch.State,
) (err error) {
	old, changed := a.Status, status.State != a.Status.State
	a.Suppression = a.Config.Composite.Suppress(a.Suppression, suppressor, changed, tx.Now())
	if changed {
		a.Suppression.From = a.Status.State
	}
	var from cloudwatch.State
	if a.Suppression.By == "" {
		from, a.Suppression.From = a.Suppression.From, ""
	}
	if changed {
		err = transition(ctx, tx, a, status)
	} else {
		err = a.Save(ctx, tx)
	}
	if err != nil || from == "" {
		return err
	}
	if from != old.State { // the actions were suppressed, and only that state was kept
		old = cloudwatch.Status{State: from, Since: old.Since}
	}
	return s.startActions(ctx, tx, a, old)
}
