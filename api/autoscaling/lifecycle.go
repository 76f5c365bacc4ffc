package autoscaling

import (
	"context"
	"slices"
	"time"
	"uuid"

	"eucad/api/autoscaling/decide"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
)

// The origins and destinations of instances, as AWS's events name them.
const (
	inEC2      = "EC2"
	inGroup    = "AutoScalingGroup"
	inWarmPool = "WarmPool"
)

func placeOf(warm bool) string {
	if warm {
		return inWarmPool
	}
	return inGroup
}

// targetState returns the metadata's autoscaling/target-lifecycle-state for a member that enters a state.
func (p *pass) targetState(state asg.State, warm bool) string {
	target := asg.InService
	switch {
	case state == asg.EnteringStandby:
		target = asg.Standby
	case state == asg.Detaching:
		target = asg.Detached
	case state.Ending():
		target = asg.Terminated
	case warm:
		target = p.Group.WarmPool.State
	}
	return stateName(target, warm)
}

func stateName(state asg.State, warm bool) string {
	if warm {
		return "Warmed:" + string(state)
	}
	return string(state)
}

// begin cancels a member's current activity, and starts another in its first state.
func (p *pass) begin(ctx context.Context, m *member, state asg.State, a asg.Activity) error {
	if err := p.end(ctx, m, decide.Cancelled, a.Cause); err != nil {
		return err
	}
	if m.State == asg.InService {
		if err := p.deregister(ctx, m); err != nil {
			return err
		}
	}
	a.ID, a.Started, a.Zone, a.Subnet = uuid.New().String(), p.Now, m.Zone, m.Instance.SubnetID
	a.Description += ": " + m.ID
	m.State, m.Since, m.Activity, m.Actions, m.Replacement = state, p.Now, &a, nil, nil
	if m.Drained.After(p.Now) { // a guest that knew its fate might stop serving
		return nil
	}
	return p.announce(ctx, m)
}

// announce shows a guest where its activity leads.
func (p *pass) announce(ctx context.Context, m *member) error {
	i, target := m.Instance, p.targetState(m.State, m.Warm)
	if i.Ending() || i.TargetState == target {
		return nil
	}
	i.TargetState = target
	return ec2.Instances.Put(ctx, p.tx, *i)
}

// end records the end of a member's activity, if it has one.
func (p *pass) end(ctx context.Context, m *member, status, message string) error {
	a := m.Activity
	if m.Activity = nil; a == nil {
		return nil
	}
	if status == decide.Successful && (a.Origin == inGroup || a.Destination == inGroup) {
		p.Group.LastActivity = p.Now
	}
	return p.record(ctx, *a, m.ID, status, message)
}

func (p *pass) record(ctx context.Context, a asg.Activity, instance, status, message string) error {
	a.AccountID, a.Group, a.GroupName = p.Group.AccountID, p.Group.ID, p.Group.Name
	a.Status, a.Message, a.Ended = status, message, p.Now
	if err := asg.Activities.Add(ctx, p.tx, a); err != nil {
		return err
	}
	return p.reportActivity(ctx, &a, instance)
}

// terminate begins the termination of a member, unless it is already leaving. It is for a client's order and a failed
// launch; the group's other decisions use retire.
func (p *pass) terminate(ctx context.Context, m *member, cause string) error {
	if m.Retired = false; m.Leaving() {
		return nil
	}
	return p.begin(ctx, m, asg.Terminating, asg.Activity{Description: "Terminating EC2 instance", Cause: cause,
		Origin: placeOf(m.Warm), Destination: inEC2})
}

// abort terminates a member that cannot enter service.
func (p *pass) abort(ctx context.Context, m *member, status, message string, backOff bool) error {
	if backOff {
		message += p.backOff(p.backoff(m.Warm))
	}
	if err := p.end(ctx, m, status, message); err != nil {
		return err
	}
	return p.terminate(ctx, m, asg.Cause(p.Now, "an instance was taken out of service in response to a launch failure"))
}

func downReason(m *member) string {
	text := "The instance " + m.ID + " is " + string(m.Instance.State) + " soon after its launch"
	if why := m.Instance.ForOwner(); why != nil {
		text += " (" + why.Message + ")"
	}
	return text + "."
}

// advance takes each member as far through its activity as it can go.
func (p *pass) advance(ctx context.Context) error {
	busy := p.postponeArrivals(p.Select((*member).Busy))
	if err := each(busy, func(m *member) error { return p.advanceMember(ctx, m) }); err != nil {
		return err
	}
	// They are registered together, because each registration reads all targets.
	arriving := slices.DeleteFunc(busy, func(m *member) bool { return p.Next(m) != asg.InService })
	if len(arriving) > 0 && p.Group.Runs(asg.AddToLoadBalancer) {
		err := p.tx.Try(ctx, func() error { return p.register(ctx, attached(p.Group), arriving) })
		if fault := faultOf(err); fault != nil {
			return each(arriving, func(m *member) error { return p.registerAlone(ctx, m) })
		} else if err != nil {
			return err
		}
	}
	return each(arriving, func(m *member) error { return p.enter(ctx, m, asg.InService) })
}

// registerAlone puts a member into service after its batch was refused, as happens at the quota of targets.
func (p *pass) registerAlone(ctx context.Context, m *member) error {
	err := p.tx.Try(ctx, func() error { return p.register(ctx, attached(p.Group), []*member{m}) })
	if fault := faultOf(err); fault != nil {
		return p.abort(ctx, m, decide.Cancelled, fault.Msg+" Updating load balancer configuration failed.", true)
	} else if err != nil {
		return err
	}
	return p.enter(ctx, m, asg.InService)
}

func (p *pass) advanceMember(ctx context.Context, m *member) (err error) {
	timedOut := func(a asg.Action) bool { return p.TimedOut(m, a, findHook(p.Group, a.Hook)) }
	for err == nil {
		switch next, late := p.Next(m), slices.IndexFunc(m.Actions, timedOut); {
		case m.State.Starting() && p.Crashed(m):
			err = p.abort(ctx, m, decide.Failed, downReason(m), true)
		case m.State.Starting() && m.Down():
			err = p.abort(ctx, m, decide.Cancelled, downReason(m), false)
		case late >= 0:
			hook := m.Actions[late].Hook
			err = p.complete(ctx, m, hook, findHook(p.Group, hook).DefaultResult, "Heartbeat Timeout")
		case next == m.State || next == asg.InService:
			return nil
		default:
			err = p.enter(ctx, m, next)
		}
	}
	return err
}

// enter moves a member to the next state of its activity.
func (p *pass) enter(ctx context.Context, m *member, state asg.State) error {
	if err := p.announce(ctx, m); err != nil {
		return err
	}
	m.State, m.Since, m.Drained = state, p.Now, time.Time{}
	switch state {
	case asg.PendingWait, asg.TerminatingWait:
		return p.startActions(ctx, m)
	case asg.PendingProceed:
		return p.park(ctx, m)
	case asg.TerminatingProceed:
		if !m.Retired {
			ctx = deletion.Exempt(ctx)
		}
		return ec2.EndInstance(ctx, p.tx, m.Instance, new(cloud.UserInitiated))
	case asg.Detached:
		if err := p.tx.DeleteTag(ctx, m.AccountID, m.ID, groupNameTag); err != nil {
			return err
		}
	}
	return p.end(ctx, m, decide.Successful, "")
}
