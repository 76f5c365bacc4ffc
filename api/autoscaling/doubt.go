package autoscaling

import (
	"context"
	"slices"
	"uuid"

	"eucad/api/autoscaling/decide"
	asg "eucad/store/module/autoscaling"
	"eucad/store/module/deletion"
)

// readDoubts finds the members that the group must leave alone, and the clocks of their timeouts.
func (p *pass) readDoubts(ctx context.Context) error {
	account, err := deletion.ClockOf(ctx, p.tx.Rx, deletion.Scope{Account: p.Group.AccountID})
	if err != nil {
		return err
	}
	clocks := map[string]*deletion.Clock{}
	for _, m := range p.Members {
		if clocks[m.Zone] == nil {
			c, err := account.In(ctx, p.tx.Rx, m.Zone)
			if err != nil {
				return err
			}
			clocks[m.Zone] = &c
		}
		m.Clock = clocks[m.Zone]
		if m.Doubt = m.Clock.Protects(m.Instance); m.Doubt != "" {
			p.recheck()
		}
	}
	if p.Group.Refresh != nil {
		p.Clock, err = account.In(ctx, p.tx.Rx, p.Group.Zones...)
	}
	return err
}

// retire terminates a member on the group's own decision, unless it is in doubt.
func (p *pass) retire(ctx context.Context, m *member, cause string) error {
	if m.Doubt != "" {
		return p.postpone(ctx, m, cause, m.Doubt)
	}
	err := p.terminate(ctx, m, cause)
	m.Retired = true
	return err
}

// postpone tells the owner, once for each reason, why a member stays.
func (p *pass) postpone(ctx context.Context, m *member, cause, why string) error {
	if m.Postponed == why {
		return nil
	}
	m.Postponed = why
	return p.record(ctx, asg.Activity{ID: uuid.New().String(), Started: p.Now, Zone: m.Zone, Cause: cause,
		Description: "Postponing the termination of EC2 instance: " + m.ID}, m.ID, decide.Cancelled,
		"The group keeps the instance and its volumes, because "+why+".")
}

// explainWaits reports the members that stay although they are away, have failed or are being terminated.
func (p *pass) explainWaits(ctx context.Context) error {
	return each(p.Members, func(m *member) error {
		why, reason := p.Spared(m), m.Unhealthy
		if m.Away() {
			why, reason = m.Doubt, m.Replacement.Reason
		}
		switch {
		case why == "":
			m.Postponed = ""
		case m.Retired && m.State == asg.TerminatingWait:
			return p.postpone(ctx, m, m.Activity.Cause, why)
		case reason != "" && m.Active():
			return p.postpone(ctx, m, asg.Cause(p.Now, "an instance had to be replaced in response to %s", reason), why)
		}
		return nil
	})
}

// labelling returns a step that also notes in which situation the members that it adds have joined.
func (p *pass) labelling(step func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		standIn, unproven := p.Any((*member).MayReturn), p.Group.AwaitsSuccessor
		pooled, known := p.Select((*member).Pooled), len(p.Members)
		err := step(ctx)
		for _, m := range slices.Concat(pooled, p.Members[known:]) {
			if m.Active() {
				m.StandIn, m.Unproven = standIn, unproven
			}
		}
		return err
	}
}

// dropLabels ends the wait for a successor once one works, and the role of stand-ins once the group has recovered.
func (p *pass) dropLabels(context.Context) error {
	proven := p.Select(p.Proves)
	for _, m := range proven {
		m.Unproven = false
	}
	if actual, desired := p.Size(false); (len(proven) > 0 || actual >= desired) &&
		!p.Any(func(m *member) bool { return m.Unproven && m.Counts() }) {
		p.Group.AwaitsSuccessor = false
	}
	if standIns := p.Select(func(m *member) bool { return m.StandIn }); len(standIns) > 0 && p.Settled() {
		for _, m := range standIns {
			m.StandIn = false
		}
	}
	return nil
}
