package sim

import (
	"context"
	"slices"

	"eucad/hyper"
)

var _ hyper.Freezer = (*Driver)(nil)

// An Agent is how the agents in a host's guests behave.
type Agent int

// The behaviours of agents.
const (
	AgentWorks      Agent = iota
	AgentAbsent           // it neither freezes nor thaws
	AgentHangs            // it freezes without answering, and does not thaw
	AgentKeepsClock       // it works, but refuses to set the clock
)

// SetAgent changes how the guests' agents behave from now on.
func (d *Driver) SetAgent(a Agent) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.agent = a
}

// Freeze implements hyper.Freezer.
func (d *Driver) Freeze(ctx context.Context, id string) error {
	var refusal error = hyper.ErrNotRunning
	err := d.change(ctx, id, func(m *machine) {
		switch {
		case m.State != hyper.Running || m.Paused:
		case d.agent == AgentAbsent:
			refusal = hyper.ErrNoAgent
		case d.agent == AgentHangs:
			m.Frozen, refusal = true, hyper.ErrAgentFailed
		default:
			m.Frozen, refusal = true, nil
		}
	})
	if err != nil {
		return err
	}
	return refusal
}

// Thaw implements hyper.Freezer.
func (d *Driver) Thaw(_ context.Context, id string) (held bool, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.thaw(id)
}

func (d *Driver) thaw(id string) (held bool, err error) {
	m := d.machines[id]
	if m == nil || !m.Frozen {
		return false, nil
	}
	if m.Paused || d.agent == AgentAbsent || d.agent == AgentHangs {
		return false, hyper.ErrAgentFailed
	}
	now := *m
	now.Frozen = false
	return true, d.put(&now, false)
}

// Frozen implements hyper.Freezer.
func (d *Driver) Frozen() (ids []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, m := range d.machines {
		if m.Frozen {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
