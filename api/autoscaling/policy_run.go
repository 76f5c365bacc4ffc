package autoscaling

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"eucad/api/autoscaling/wire"
	"eucad/api/query"
	"eucad/store"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/cloudwatch"
)

// Scaler runs the policies that CloudWatch's alarms trigger.
type Scaler struct{}

// A vote collects the simultaneous triggers of one group. As on AWS, the one that asks for the most capacity wins.
type vote struct {
	asg.Situation
	policies []asg.Policy
	refusal  error // of all triggers

	winner  *cloudwatch.Trigger
	policy  *asg.Policy
	scaling asg.Scaling
}

// WouldScale implements cloudwatch.Scaler.
func (Scaler) WouldScale(ctx context.Context, rx store.Rx, triggers []*cloudwatch.Trigger) (bool, error) {
	votes, err := countVotes(ctx, rx, triggers)
	return len(votes) > 0, err
}

// Scale implements cloudwatch.Scaler.
func (Scaler) Scale(ctx context.Context, tx store.Tx, triggers []*cloudwatch.Trigger) error {
	votes, err := countVotes(ctx, tx.Rx, triggers)
	for _, v := range votes {
		a := v.winner.Alarm
		cause := fmt.Sprintf("a monitor alarm %s in state %s triggered policy %s", a.Name, a.Status.State, v.policy.Name)
		v.Group.Scaled, v.winner.Scaled = v.scaling, true
		if err := v.Group.SetDesired(ctx, tx, v.scaling.To, cause); err != nil {
			return err
		}
	}
	return err
}

// countVotes returns the votes that change a group, and sets the triggers' refusals.
func countVotes(ctx context.Context, rx store.Rx, triggers []*cloudwatch.Trigger) (votes []*vote, _ error) {
	for _, t := range triggers {
		p, _, err := asg.Policies.Find(ctx, rx, t.PolicyARN)
		if err != nil {
			return nil, err
		}
		if p.AccountID != t.Alarm.AccountID {
			t.Refusal = invalid("The scaling policy does not exist.")
			continue
		}
		i := slices.IndexFunc(votes, func(v *vote) bool { return v.Group.ID == p.Group })
		if i < 0 {
			v, err := newVote(ctx, rx, &p)
			if err != nil {
				return nil, err
			}
			i, votes = len(votes), append(votes, v)
		}
		v := votes[i]
		scaling, refusal := v.propose(&p, t, triggers)
		if t.Refusal = refusal; refusal == nil && (v.winner == nil || scaling.To > v.scaling.To) {
			v.winner, v.policy, v.scaling = t, &p, scaling
		}
	}
	return slices.DeleteFunc(votes, func(v *vote) bool { return v.winner == nil || v.scaling.To == v.Group.Desired }), nil
}

func newVote(ctx context.Context, rx store.Rx, p *asg.Policy) (*vote, error) {
	g, groupErr := asg.Groups.Get(ctx, rx, p.AccountID, p.Group)
	account, _, accountErr := store.Accounts.Find(ctx, rx, p.AccountID)
	members, membersErr := asg.MembersOf(ctx, rx, p.Group)
	policies, policiesErr := asg.PoliciesOf(ctx, rx, p.Group)
	v := &vote{Situation: asg.Situation{Group: &g, Members: members, Now: rx.Now()}, policies: policies}
	if v.refusal = account.CheckActive(); !g.Runs(asg.AlarmNotification) {
		v.refusal = invalid("The group's process AlarmNotification is suspended.")
	}
	return v, cmp.Or(groupErr, accountErr, membersErr, policiesErr)
}

func (v *vote) propose(
	p *asg.Policy, t *cloudwatch.Trigger, all []*cloudwatch.Trigger,
) (next asg.Scaling, err error) {
	switch r := t.Reading; {
	case p.Type == asg.SimpleScaling && v.CoolingDown():
		next = v.Unchanged()
	case p.Type == asg.SimpleScaling:
		next = v.Simple(p)
	case len(r.Values) == 0:
		err = invalid("The alarm's StateReasonData has no recentDatapoints.")
	case p.Type == asg.StepScaling:
		next, err = v.Step(p, r.Values, r.Threshold)
	case t.Alarm.Name == p.Target.High:
		next = v.TrackUp(p, r.Values[len(r.Values)-1], r.Time)
	case t.Alarm.Name != p.Target.Low:
		err = invalid("Only its own alarms can trigger a target tracking policy.")
	case v.allTargetsLow(all):
		next = v.TrackDown(p, r.Values, r.Time)
	default:
		next = v.Unchanged()
	}
	return next, cmp.Or(v.refusal, err, checkScaling(v.Group, p, next))
}

// allTargetsLow reports whether every target tracking policy that can scale in asks for that now. One whose metric is
// missing does not.
func (v *vote) allTargetsLow(triggers []*cloudwatch.Trigger) bool {
	return !slices.ContainsFunc(v.policies, func(p asg.Policy) bool {
		return p.Target != nil && p.Target.Low != "" && !p.Disabled &&
			!slices.ContainsFunc(triggers, func(t *cloudwatch.Trigger) bool { return t.Alarm.Name == p.Target.Low })
	})
}

// checkScaling returns why a policy may not make a change. A group that cannot follow would otherwise drift to its
// limit, one repetition at a time.
func checkScaling(g *asg.Group, p *asg.Policy, next asg.Scaling) error {
	switch {
	case p.Disabled:
		return invalid("The policy %s is disabled.", p.Name)
	case g.Deleting:
		return invalid("The group %s is being deleted.", g.Name)
	case next.To > g.Desired && !g.Runs(asg.Launch):
		return invalid("The group's process Launch is suspended.")
	case next.To < g.Desired && !g.Runs(asg.Terminate):
		return invalid("The group's process Terminate is suspended.")
	}
	return nil
}

func (s *server) executePolicy(
	ctx context.Context, tx store.Tx, in *wire.ExecutePolicyInput,
) (*wire.ExecutePolicyOutput, error) {
	g, p, err := s.openPolicy(ctx, tx.Rx, in.AutoScalingGroupName, *in.PolicyName)
	if err != nil {
		return nil, err
	}
	members, err := asg.MembersOf(ctx, tx, g.ID)
	if err != nil {
		return nil, err
	}
	now := asg.Situation{Group: g, Members: members, Now: tx.Now()}
	var next asg.Scaling
	switch step := p.Type == asg.StepScaling; {
	case p.Target != nil:
		err = invalid("Only its own alarms can trigger a target tracking policy.")
	case step != (in.MetricValue != nil) || step != (in.BreachThreshold != nil):
		err = invalid("MetricValue and BreachThreshold are required for a StepScaling policy, and only for that.")
	case step && query.Val(in.HonorCooldown):
		err = invalid("HonorCooldown is only for a SimpleScaling policy.")
	case step:
		next, err = now.Step(p, []float64{*in.MetricValue}, *in.BreachThreshold)
	case query.Val(in.HonorCooldown) && now.CoolingDown():
		err = cloud.Faultf("ScalingActivityInProgress", "The group %s is in its cooldown period.", g.Name)
	default:
		next = now.Simple(p)
	}
	if err = cmp.Or(err, checkScaling(g, p, next)); err != nil || next.To == g.Desired {
		return nil, err
	}
	g.Scaled = next
	return nil, g.SetDesired(ctx, tx, next.To, "a user request executed policy "+p.Name)
}
