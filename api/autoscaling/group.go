package autoscaling

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"
	"uuid"

	"eucad/api/authz"
	"eucad/api/autoscaling/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
)

var groupActions = service.Table[*server]{
	"CreateAutoScalingGroup":      service.Prepare((*server).prepareGroup, (*server).createGroup),
	"DeleteAutoScalingGroup":      service.Write((*server).deleteGroup),
	"DescribeScalingProcessTypes": service.Handle((*server).describeProcessTypes),
	"ResumeProcesses":             service.Write((*server).resumeProcesses),
	"SetDesiredCapacity":          service.Write((*server).setDesiredCapacity),
	"SuspendProcesses":            service.Write((*server).suspendProcesses),
	"UpdateAutoScalingGroup":      service.Write((*server).updateGroup),
}

// A creation is an authorized request for a group.
type creation struct {
	group    asg.Group
	settings *wire.UpdateAutoScalingGroupInput
	sources  []wire.TrafficSourceIdentifier
}

// prepareGroup does what must precede the transaction, because lifecycle hooks send test messages.
func (s *server) prepareGroup(ctx context.Context, in *wire.CreateAutoScalingGroupInput) (*creation, error) {
	name := *in.AutoScalingGroupName
	c := &creation{settings: settingsOf(in),
		sources: slices.Concat(in.TrafficSources, sourcesOf(classicType, in.LoadBalancerNames),
			sourcesOf(targetGroupType, in.TargetGroupARNs)),
		group: asg.Group{ID: s.arn(ctx, "autoScalingGroup", uuid.New().String(), name), AccountID: service.Account(ctx),
			Name: name, DefaultCooldown: 5 * time.Minute, HealthCheckType: "EC2", TerminationPolicies: []string{"Default"}}}
	g := &c.group
	if err := authorize(ctx, g.ID, nil, settingKeys(c.settings), sourceKeys(c.sources),
		tags.From(in.Tags).Keys()); err != nil {
		return nil, err
	}
	if err := checkName(name); err != nil {
		return nil, err
	}
	if err := addTags(ctx, g, in.Tags); err != nil {
		return nil, err
	}
	for n := range in.LifecycleHookSpecificationList {
		h, err := setHook(ctx, g, &in.LifecycleHookSpecificationList[n])
		if err == nil {
			err = s.sendTest(ctx, g, h.Target, h.RoleARN)
		}
		if err != nil {
			return nil, err
		}
	}
	return c, nil
}

func (s *server) createGroup(
	ctx context.Context, tx store.Tx, c *creation,
) (*wire.CreateAutoScalingGroupOutput, error) {
	g := &c.group
	if other, exists, err := asg.FindGroup(ctx, tx, g.AccountID, g.Name); err != nil {
		return nil, err
	} else if other.Deleting {
		return nil, cloud.Faultf("AlreadyExists", "AutoScalingGroup by this name already exists and is pending delete")
	} else if exists {
		return nil, cloud.Faultf("AlreadyExists",
			"AutoScalingGroup by this name already exists - A group with the name %s already exists", g.Name)
	}
	if err := tx.Allow(ctx, g.AccountID, asg.QuotaGroups, 1); err != nil {
		return nil, err
	}
	g.Created = tx.Now()
	desired, err := s.configure(ctx, tx, g, c.settings)
	if err != nil {
		return nil, err
	}
	p, err := s.newPass(ctx, tx, g, nil)
	if err == nil {
		err = p.attach(ctx, c.sources)
	}
	if err != nil {
		return nil, err
	}
	return nil, g.SetDesired(ctx, tx, desired, "a user request created an AutoScalingGroup")
}

func (s *server) updateGroup(
	ctx context.Context, tx store.Tx, in *wire.UpdateAutoScalingGroupInput,
) (*wire.UpdateAutoScalingGroupOutput, error) {
	g, err := s.open(ctx, tx.Rx, *in.AutoScalingGroupName, settingKeys(in))
	if err != nil {
		return nil, err
	}
	desired, err := s.configure(ctx, tx, g, in)
	if err != nil {
		return nil, err
	}
	g.Backoff, g.SpareBackoff = asg.Backoff{}, asg.Backoff{} // the change may be the fix
	return nil, g.SetDesired(ctx, tx, desired, fmt.Sprintf(
		"a user request update of AutoScalingGroup constraints to min: %d, max: %d, desired: %d", g.Min, g.Max, desired))
}

func (s *server) setDesiredCapacity(
	ctx context.Context, tx store.Tx, in *wire.SetDesiredCapacityInput,
) (*wire.SetDesiredCapacityOutput, error) {
	g, err := s.open(ctx, tx.Rx, *in.AutoScalingGroupName)
	if err != nil {
		return nil, err
	}
	switch n := *in.DesiredCapacity; {
	case n > g.Max:
		return nil, invalid("New SetDesiredCapacity value %d is above max value %d for the AutoScalingGroup.", n, g.Max)
	case n < g.Min:
		return nil, invalid("New SetDesiredCapacity value %d is below min value %d for the AutoScalingGroup.", n, g.Min)
	case query.Val(in.HonorCooldown):
		p, err := s.fullPass(ctx, tx, g)
		if err != nil {
			return nil, err
		}
		if p.Any((*member).Busy) || !p.Reached(g.LastActivity.Add(g.DefaultCooldown)) {
			return nil, cloud.Faultf("ScalingActivityInProgress", "The group %s is scaling or cooling down.", g.Name)
		}
	}
	return nil, g.SetDesired(ctx, tx, *in.DesiredCapacity, "a user request explicitly set group desired capacity")
}

func forceKey(force *bool) authz.Keys {
	return authz.Keys{{Name: "autoscaling:ForceDelete", Values: []string{strconv.FormatBool(query.Val(force))}}}
}

func (s *server) deleteGroup(
	ctx context.Context, tx store.Tx, in *wire.DeleteAutoScalingGroupInput,
) (*wire.DeleteAutoScalingGroupOutput, error) {
	p, err := s.openPass(ctx, tx, *in.AutoScalingGroupName, forceKey(in.ForceDelete))
	if err != nil {
		return nil, err
	}
	g := p.Group
	switch force := query.Val(in.ForceDelete); {
	case g.Protection == "prevent-all-deletion", g.Protection == "prevent-force-deletion" && force:
		return nil, invalid("The group %s has the deletion protection %s.", g.Name, g.Protection)
	case len(p.Members) == 0:
		return nil, deleteGroupRows(ctx, tx, g)
	case !force && p.Any((*member).Busy):
		return nil, cloud.Faultf("ScalingActivityInProgress",
			"You cannot delete an AutoScalingGroup while there are scaling activities in progress for that group.")
	case !force:
		return nil, cloud.Faultf("ResourceInUse",
			"You cannot delete an AutoScalingGroup while there are instances still in the group.")
	}
	g.Deleting, g.Min, g.Max, g.Desired, g.Hooks, g.Refresh, g.WarmPool = true, 0, 0, 0, nil, nil, nil
	if err := each(p.Members, func(m *member) error {
		m.Actions = nil
		return p.terminate(ctx, m, asg.Cause(p.Now, "a user request force deleted AutoScaling group"))
	}); err != nil {
		return nil, err
	}
	return nil, p.save(ctx)
}

// deleteGroupRows deletes a group that has no members.
func deleteGroupRows(ctx context.Context, tx store.Tx, g *asg.Group) error {
	if err := asg.PruneRefreshes(ctx, tx, g.ID, 0); err != nil {
		return err
	}
	if err := deleteScaling(ctx, tx, g); err != nil {
		return err
	}
	return asg.Groups.Delete(ctx, tx, *g)
}

var processes = []asg.Process{asg.AZRebalance, asg.AddToLoadBalancer, asg.AlarmNotification, asg.HealthCheck,
	asg.InstanceRefresh, asg.Launch, asg.ReplaceUnhealthy, asg.Scheduling, asg.Terminate}

func (*server) describeProcessTypes(
	context.Context, *wire.DescribeScalingProcessTypesInput,
) (*wire.DescribeScalingProcessTypesOutput, error) {
	return &wire.DescribeScalingProcessTypesOutput{Processes: service.Convert(processes,
		func(p *asg.Process) wire.ProcessType { return wire.ProcessType{ProcessName: new(string(*p))} })}, nil
}

func (s *server) suspendProcesses(
	ctx context.Context, tx store.Tx, in *wire.SuspendProcessesInput,
) (*wire.SuspendProcessesOutput, error) {
	return nil, s.setSuspended(ctx, tx, *in.AutoScalingGroupName, in.ScalingProcesses, true)
}

func (s *server) resumeProcesses(
	ctx context.Context, tx store.Tx, in *wire.ResumeProcessesInput,
) (*wire.ResumeProcessesOutput, error) {
	return nil, s.setSuspended(ctx, tx, *in.AutoScalingGroupName, in.ScalingProcesses, false)
}

func (s *server) setSuspended(ctx context.Context, tx store.Tx, group string, names []string, suspend bool) error {
	g, err := s.open(ctx, tx.Rx, group)
	if err != nil {
		return err
	}
	for _, name := range names {
		if !slices.Contains(processes, asg.Process(name)) {
			return invalid("'%s' is not a valid process. Valid processes: %v", name, processes)
		}
	}
	if g.Suspended == nil {
		g.Suspended = map[asg.Process]time.Time{}
	}
	for _, p := range processes {
		switch {
		case !selects(names, string(p)):
		case !suspend:
			delete(g.Suspended, p)
		case g.Runs(p):
			g.Suspended[p] = tx.Now()
		}
	}
	if r := g.Refresh; r != nil && r.Progressed.Before(tx.Now()) { // a suspension must not make it time out
		r.Progressed = tx.Now()
	}
	return asg.Groups.Put(ctx, tx, *g)
}
