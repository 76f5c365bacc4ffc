package autoscaling

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
	"uuid"

	"eucad/api/autoscaling/decide"
	asg "eucad/store/module/autoscaling"
)

func (p *pass) scaleIn(ctx context.Context) error {
	actual, desired := p.Size(false)
	if actual <= desired || !p.Group.Runs(asg.Terminate) {
		return nil
	}
	if err := p.compare(ctx); err != nil {
		return err
	}
	cause := joinCauses(p.Group.Cause, asg.Cause(p.Now, "an instance was taken out of service in response to a "+
		"difference between desired and actual capacity, shrinking the capacity from %d to %d", actual, desired))
	return each(p.ScaleIn(false), func(m *member) error {
		if m.Doubt == "" && p.reuses(m) {
			return p.returnToWarmPool(ctx, m, cause)
		}
		return p.retire(ctx, m, joinCauses(cause, asg.Cause(p.Now, "instance %s was selected for termination", m.ID)))
	})
}

func (p *pass) scaleOut(ctx context.Context) error {
	g := p.Group
	actual, desired := p.Size(false)
	if actual >= desired || !g.Runs(asg.Launch) || p.BackingOff(g.Backoff) {
		return nil
	}
	cause := joinCauses(g.Cause, asg.Cause(p.Now, "an instance was started in response to a difference between "+
		"desired and actual capacity, increasing the capacity from %d to %d", actual, desired))
	for _, source := range attached(p.Group) {
		if _, err := p.registry(ctx, source.ARN); faultOf(err) != nil {
			return p.launchFailed(ctx, &g.Backoff, false, cause,
				faultOf(err).Msg+" Validating load balancer configuration failed.")
		} else if err != nil {
			return err
		}
	}
	if err := each(p.FromWarmPool(), func(m *member) error { return p.takeFromWarmPool(ctx, m, cause) }); err != nil {
		return err
	}
	return p.fill(ctx, false, cause)
}

// fill launches what the group or its warm pool lacks. On-demand comes first, or it could preempt the new Spot
// instances.
func (p *pass) fill(ctx context.Context, warm bool, cause string) error {
	var refusal error
	for _, spot := range []bool{false, true} {
		zones := slices.Clone(p.Group.Zones)
		var first error
		for o := p.ScaleOut(zones, spot, warm); o.Units > 0; o = p.ScaleOut(zones, spot, warm) {
			left := batchSize - (len(p.Members) - len(p.stored))
			if left <= 0 {
				if p.launches == nil { // the group comes before its warm pool
					p.launches = func(ctx context.Context) error { return p.fill(ctx, warm, cause) }
				}
				return nil
			}
			o.Units = min(o.Units, int64(left))
			if err := p.launch(ctx, o, cause); faultOf(err) != nil {
				first, zones = cmp.Or(first, err), without(zones, o.Zone)
			} else if err != nil {
				return err
			}
		}
		if p.ScaleOut(p.Group.Zones, spot, warm).Units > 0 {
			refusal = cmp.Or(refusal, first)
		}
	}
	if refusal == nil {
		return nil
	}
	return p.launchFailed(ctx, p.backoff(warm), warm, cause, refusalText(refusal))
}

func refusalText(err error) string {
	fault := faultOf(err)
	return fault.Code + ": " + fault.Msg + " Launching EC2 instance failed."
}

// rebalance launches successors of the members that are in the wrong zone or market.
func (p *pass) rebalance(ctx context.Context) error {
	g := p.Group
	for zones := slices.Clone(g.Zones); ; {
		if mark, _ := p.Rebalance(zones); mark.Member == nil || p.BackingOff(g.Backoff) ||
			len(zones) == len(g.Zones) && p.BackingOff(g.SpareBackoff) {
			return nil
		}
		if err := p.compare(ctx); err != nil { // for the termination policies
			return err
		}
		mark, o := p.Rebalance(zones)
		cause := asg.Cause(p.Now, "an instance was launched to replace %s in response to %s", mark.ID, mark.With.Reason)
		err := p.launch(ctx, o, cause)
		if err == nil {
			mark.Replacement = &mark.With
		} else if faultOf(err) != nil {
			zones, err = without(zones, o.Zone), p.launchFailed(ctx, &g.SpareBackoff, false, cause, refusalText(err))
		}
		if err != nil {
			return err
		}
	}
}

func (p *pass) backoff(warm bool) *asg.Backoff {
	if warm {
		return &p.Group.SpareBackoff
	}
	return &p.Group.Backoff
}

// backOff delays launches, and returns a sentence that says so.
func (p *pass) backOff(b *asg.Backoff) string {
	*b = decide.BackOff(*b, p.Now)
	return fmt.Sprintf(" The group tries again in %s.", b.Until.Sub(p.Now).Round(time.Second))
}

// launchFailed backs off, and records why.
func (p *pass) launchFailed(ctx context.Context, b *asg.Backoff, warm bool, cause, reason string) error {
	return p.record(ctx, asg.Activity{ID: uuid.New().String(), Started: p.Now, Cause: cmp.Or(cause, reason),
		Origin:      inEC2,
		Destination: placeOf(warm), Description: "Launching a new EC2 instance.  Status Reason: " + reason},
		"", decide.Failed, reason+p.backOff(b))
}
