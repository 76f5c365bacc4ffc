package autoscaling

import (
	"context"
	"slices"
	"time"
	"uuid"

	"eucad/api/authz"
	"eucad/api/autoscaling/decide"
	"eucad/api/autoscaling/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	asg "eucad/store/module/autoscaling"
)

var hookActions = service.Table[*server]{
	"CompleteLifecycleAction":        service.Write((*server).completeAction),
	"DeleteLifecycleHook":            service.Write((*server).deleteHook),
	"DescribeLifecycleHookTypes":     service.Handle((*server).describeHookTypes),
	"DescribeLifecycleHooks":         service.Read((*server).describeHooks),
	"PutLifecycleHook":               service.Prepare((*server).testHook, (*server).putHook),
	"RecordLifecycleActionHeartbeat": service.Write((*server).recordHeartbeat),
}

const (
	launching   = "autoscaling:EC2_INSTANCE_LAUNCHING"
	terminating = "autoscaling:EC2_INSTANCE_TERMINATING"
	abandon     = "ABANDON"
	proceed     = "CONTINUE"
	maxHooks    = 50
)

// findHook returns a group's hook. One that does not exist has AWS's defaults and no transition.
func findHook(g *asg.Group, name string) asg.Hook {
	for _, h := range g.Hooks {
		if h.Name == name {
			return h
		}
	}
	return asg.Hook{Name: name, Timeout: time.Hour, DefaultResult: abandon}
}

func removeHook(g *asg.Group, name string) {
	g.Hooks = slices.DeleteFunc(g.Hooks, func(h asg.Hook) bool { return h.Name == name })
}

// globalTimeout is how long heartbeats can keep an instance waiting.
func globalTimeout(h asg.Hook) time.Duration { return min(100*h.Timeout, 48*time.Hour) }

// setHook adds or changes a hook of g, if the caller may pass its role.
func setHook(ctx context.Context, g *asg.Group, in *wire.LifecycleHookSpecification) (asg.Hook, error) {
	h := findHook(g, *in.LifecycleHookName)
	if assign(&h.Target, in.NotificationTargetARN); h.Target == "" {
		h.RoleARN = ""
	}
	assign(&h.RoleARN, in.RoleARN)
	assign(&h.Transition, in.LifecycleTransition)
	assign(&h.Metadata, in.NotificationMetadata)
	assign(&h.DefaultResult, in.DefaultResult)
	assignSeconds(&h.Timeout, in.HeartbeatTimeout)
	if h.Origin = nil; h.RoleARN != "" {
		h.Origin = authz.CredentialsOf(ctx)
	}
	removeHook(g, h.Name)
	switch g.Hooks = append(g.Hooks, h); {
	case h.Transition != launching && h.Transition != terminating:
		return h, invalid("LifecycleTransition must be %s or %s.", launching, terminating)
	case len(g.Hooks) > maxHooks:
		return h, cloud.Faultf("LimitExceeded", "A group can have at most %d lifecycle hooks.", maxHooks)
	case (h.Target == "") != (h.RoleARN == ""):
		return h, invalid("Specify both NotificationTargetARN and RoleARN, or neither.")
	case h.Target == "":
		return h, nil
	case !isTarget(h.Target, "sqs") && !isTarget(h.Target, "sns"):
		return h, invalid("NotificationTargetARN must name a standard SQS queue or SNS topic.")
	}
	return h, authz.Check(ctx, authz.PassRole(h.RoleARN, principal, g.ID))
}

// withHook returns the group and the hook as a request would leave them.
func (s *server) withHook(
	ctx context.Context, rx store.Rx, in *wire.PutLifecycleHookInput,
) (g *asg.Group, h asg.Hook, err error) {
	if g, err = s.open(ctx, rx, *in.AutoScalingGroupName); err == nil {
		h, err = setHook(ctx, g, &wire.LifecycleHookSpecification{LifecycleHookName: in.LifecycleHookName,
			LifecycleTransition: in.LifecycleTransition, DefaultResult: in.DefaultResult, HeartbeatTimeout: in.HeartbeatTimeout,
			NotificationMetadata: in.NotificationMetadata, NotificationTargetARN: in.NotificationTargetARN, RoleARN: in.RoleARN})
	}
	return g, h, err
}

func (s *server) testHook(ctx context.Context, in *wire.PutLifecycleHookInput) (*wire.PutLifecycleHookInput, error) {
	var g *asg.Group
	var h asg.Hook
	if err := s.DB.Read(ctx, func(rx store.Rx) (err error) {
		g, h, err = s.withHook(ctx, rx, in)
		return err
	}); err != nil {
		return nil, err
	}
	return in, s.sendTest(ctx, g, h.Target, h.RoleARN)
}

func (s *server) putHook(
	ctx context.Context, tx store.Tx, in *wire.PutLifecycleHookInput,
) (*wire.PutLifecycleHookOutput, error) {
	g, _, err := s.withHook(ctx, tx.Rx, in)
	if err != nil {
		return nil, err
	}
	return nil, asg.Groups.Put(ctx, tx, *g)
}

func (s *server) deleteHook(
	ctx context.Context, tx store.Tx, in *wire.DeleteLifecycleHookInput,
) (*wire.DeleteLifecycleHookOutput, error) {
	p, err := s.openPass(ctx, tx, *in.AutoScalingGroupName)
	if err != nil {
		return nil, err
	}
	h, result := findHook(p.Group, *in.LifecycleHookName), proceed
	if h.Transition == "" {
		return nil, invalid("No Lifecycle Hook found with name %s for group %s", h.Name, p.Group.Name)
	} else if h.Transition == launching {
		result = abandon
	}
	removeHook(p.Group, h.Name)
	waiting := p.Select(func(m *member) bool { return findAction(&m.Member, h.Name) != nil })
	if err := each(waiting, func(m *member) error {
		return p.complete(ctx, m, h.Name, result, "The lifecycle hook was deleted")
	}); err != nil {
		return nil, err
	}
	return nil, p.save(ctx)
}

func (*server) describeHookTypes(
	context.Context, *wire.DescribeLifecycleHookTypesInput,
) (*wire.DescribeLifecycleHookTypesOutput, error) {
	return &wire.DescribeLifecycleHookTypesOutput{LifecycleHookTypes: []string{launching, terminating}}, nil
}

func (*server) describeHooks(
	ctx context.Context, rx store.Rx, in *wire.DescribeLifecycleHooksInput,
) (*wire.DescribeLifecycleHooksOutput, error) {
	g, err := find(ctx, rx, *in.AutoScalingGroupName)
	hooks := slices.DeleteFunc(g.Hooks, func(h asg.Hook) bool { return !selects(in.LifecycleHookNames, h.Name) })
	return &wire.DescribeLifecycleHooksOutput{LifecycleHooks: service.Convert(hooks, func(h *asg.Hook) wire.LifecycleHook {
		return wire.LifecycleHook{AutoScalingGroupName: &g.Name, LifecycleHookName: &h.Name,
			LifecycleTransition: &h.Transition, DefaultResult: &h.DefaultResult, HeartbeatTimeout: inSeconds(h.Timeout),
			GlobalTimeout: inSeconds(globalTimeout(*h)), NotificationMetadata: service.Optional(h.Metadata),
			NotificationTargetARN: service.Optional(h.Target), RoleARN: service.Optional(h.RoleARN)}
	})}, err
}

// transitionOf says which hooks apply to an activity. A return to the warm pool counts as a termination.
func transitionOf(a *asg.Activity) string {
	if a.Origin == inGroup || a.Destination == inEC2 {
		return terminating
	}
	return launching
}

// startActions makes a member wait for the hooks of its activity.
func (p *pass) startActions(ctx context.Context, m *member) error {
	if w := p.Group.WarmPool; m.Warm && (w == nil || w.Deleting) {
		return nil
	}
	for _, h := range p.Group.Hooks {
		if h.Transition == transitionOf(m.Activity) {
			a := asg.Action{Hook: h.Name, Token: uuid.New().String(), Deadline: p.Now.Add(h.Timeout)}
			m.Actions = append(m.Actions, a)
			if err := p.reportAction(ctx, m, h, a.Token); err != nil {
				return err
			}
		}
	}
	return nil
}

func findAction(m *asg.Member, hook string) *asg.Action {
	if n := slices.IndexFunc(m.Actions, func(a asg.Action) bool { return a.Hook == hook }); n >= 0 {
		return &m.Actions[n]
	}
	return nil
}

// complete ends a member's wait for a hook. To abandon it also ends the wait for the other hooks.
func (p *pass) complete(ctx context.Context, m *member, hook, result, why string) error {
	if result == abandon && m.State.Starting() {
		return p.abort(ctx, m, decide.Cancelled, "Instance failed to complete user's Lifecycle Action: Lifecycle Action "+
			"with token "+findAction(&m.Member, hook).Token+" was abandoned: "+why+".", true)
	}
	m.Actions = slices.DeleteFunc(m.Actions, func(a asg.Action) bool { return a.Hook == hook || result == abandon })
	return nil
}

// openAction returns a pass over the one member whose lifecycle action a request names.
func (s *server) openAction(
	ctx context.Context, tx store.Tx, group, hook string, instance, token *string,
) (*pass, error) {
	g, err := s.open(ctx, tx.Rx, group)
	if err != nil {
		return nil, err
	}
	rows, named := make([]asg.Member, 1), "instance ID "+query.Val(instance)
	switch {
	case instance != nil:
		rows[0], _, err = asg.Members.Find(ctx, tx, *instance)
	case token != nil:
		named = "token " + *token
		rows, err = asg.MembersOf(ctx, tx, g.ID)
	default:
		err = invalid("Specify a LifecycleActionToken or an InstanceId.")
	}
	if err != nil {
		return nil, err
	}
	for _, m := range rows {
		if a := findAction(&m, hook); a != nil && m.Group == g.ID && (token == nil || *token == a.Token) {
			return s.newPass(ctx, tx, g, []asg.Member{m})
		}
	}
	return nil, invalid("No active Lifecycle Action found with %s", named)
}

func (s *server) completeAction(
	ctx context.Context, tx store.Tx, in *wire.CompleteLifecycleActionInput,
) (*wire.CompleteLifecycleActionOutput, error) {
	p, err := s.openAction(ctx, tx, *in.AutoScalingGroupName, *in.LifecycleHookName, in.InstanceId,
		in.LifecycleActionToken)
	if err == nil {
		err = p.complete(ctx, p.Members[0], *in.LifecycleHookName, *in.LifecycleActionResult,
			"Lifecycle Action Completed with ABANDON Result")
	}
	if err != nil {
		return nil, err
	}
	return nil, p.save(ctx)
}

func (s *server) recordHeartbeat(
	ctx context.Context, tx store.Tx, in *wire.RecordLifecycleActionHeartbeatInput,
) (*wire.RecordLifecycleActionHeartbeatOutput, error) {
	p, err := s.openAction(ctx, tx, *in.AutoScalingGroupName, *in.LifecycleHookName, in.InstanceId,
		in.LifecycleActionToken)
	if err != nil {
		return nil, err
	}
	m, h := p.Members[0], findHook(p.Group, *in.LifecycleHookName)
	if err := p.readDoubts(ctx); err != nil {
		return nil, err
	}
	waited, _ := m.Clock.Waited(m.Since)
	findAction(&m.Member, h.Name).Deadline = p.Now.Add(min(h.Timeout, globalTimeout(h)-waited))
	return nil, p.save(ctx)
}
