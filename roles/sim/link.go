package sim

import (
	"context"
	"errors"

	"eucad/roles/frontend/deliver"
	"eucad/roles/node"
	"eucad/roles/plan"
	"eucad/store/base/clock"
)

var errNoWay = errors.New("no connection to the front end")

var _ deliver.Node = (*Host)(nil)

// CutFrontEnd cuts the link between the host and the front end, or mends it. A
// link that is cut looks alive to the front end: what it sends is lost. The host
// asks for its plan anew when the link is mended.
func (h *Host) CutFrontEnd(cut bool) {
	h.cut.Store(cut)
	if f := h.c.life(); f != nil && !cut {
		h.connect(f)
	}
}

// CutHead cuts the link between the host and the head of its zone, or mends it.
func (h *Host) CutHead(cut bool) { h.alone.Store(cut) }

// IsCut reports whether the link between the host and the front end is cut.
func (h *Host) IsCut() bool { return h.cut.Load() }

// Hang makes a host that never stops its guests by itself, whatever its lease.
func (h *Host) Hang() { h.hung.Store(true) }

// Hold has the front end send hosts nothing until Release, so that all that waits
// for a host goes on waiting. Imports and exports of images wait too.
func (c *Cloud) Hold() { c.hold(true) }

// Release connects the hosts that Hold has disconnected.
func (c *Cloud) Release() { c.hold(false) }

func (c *Cloud) hold(held bool) {
	c.mu.Lock()
	if held && c.held == nil {
		c.held = make(chan struct{})
	} else if !held && c.held != nil {
		close(c.held)
		c.held = nil
	}
	f := c.front
	c.mu.Unlock()
	for _, h := range c.Hosts() {
		switch {
		case f == nil:
		case held:
			h.Disconnect()
		default:
			h.connect(f)
		}
	}
}

func (c *Cloud) isHeld() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.held != nil
}

// awaitRelease returns once the cloud is not held.
func (c *Cloud) awaitRelease(ctx context.Context) error {
	c.mu.Lock()
	held := c.held
	c.mu.Unlock()
	if held != nil {
		select {
		case <-held:
		case <-ctx.Done():
		}
	}
	return ctx.Err()
}

// connect has the front end send the host its plan, and go on with what changes,
// unless the host does not reach it.
func (h *Host) connect(f *frontEnd) {
	if h.opt.Report == nil && !h.cut.Load() && !h.c.isHeld() {
		f.Sender.Join(h.Name, h, h.wired)
	}
}

// Disconnect has the front end see that the host is gone: it is sent nothing more
// until it connects again, when its link is mended or one of both starts.
func (h *Host) Disconnect() {
	if f := h.c.life(); f != nil {
		f.Sender.Leave(h.Name, h)
	}
}

// Deliver hands the agent its plan, as the link lets it; see deliver.Node.
func (h *Host) Deliver(b plan.Batch) error {
	a := h.Agent()
	if a == nil || h.cut.Load() {
		return nil
	}
	return a.Deliver(b)
}

// report brings the front end what the agent says, which is also a sign of life.
func (h *Host) report(ctx context.Context, all []plan.Status) error {
	if h.cut.Load() {
		return errNoWay
	}
	f, leave := h.c.enter()
	if f == nil {
		return errNoWay
	}
	defer leave()
	f.Rescuer.Renew(h.Name)
	return f.Control.ReportFrom(ctx, h.Name, all)
}

// flows brings the front end what the agent says of its ports.
func (h *Host) flows(ctx context.Context, all plan.Flows) error {
	if h.cut.Load() {
		return errNoWay
	}
	f, leave := h.c.enter()
	if f == nil {
		return errNoWay
	}
	defer leave()
	return f.FlowLogs.Take(ctx, h.Name, all)
}

// roles asks the front end for the credentials of the host's instances.
func (h *Host) roles(ctx context.Context, held plan.HeldRoles) (plan.Roles, error) {
	if h.cut.Load() {
		return nil, errNoWay
	}
	f, leave := h.c.enter()
	if f == nil {
		return nil, errNoWay
	}
	defer leave()
	return f.Guests.InstanceRoles(ctx, h.Name, held)
}

// syncTPM exchanges an instance's TPM state with the front end.
func (h *Host) syncTPM(ctx context.Context, u plan.TPMUpdate) (plan.TPMReply, error) {
	if h.cut.Load() {
		return plan.TPMReply{}, errNoWay
	}
	f, leave := h.c.enter()
	if f == nil {
		return plan.TPMReply{}, errNoWay
	}
	defer leave()
	return f.Guests.SyncTPM(ctx, h.Name, u)
}

// live tells the front end and the head that the host is there, until ctx ends.
// Where the zone's heads are hosts, node.Agent's HoldLease asks those.
func (h *Host) live(ctx context.Context, a *node.Agent, headsAreHosts bool) error {
	clk := clock.Or(h.opt.Clock) // by which the agent measures its lease
	ticks, stop := clk.Tick(plan.LeaseEvery)
	defer stop()
	for {
		if f := h.c.life(); f != nil && !h.cut.Load() {
			f.Rescuer.Renew(h.Name)
		}
		granted, sent := h.hung.Load() || h.frozen.Load(), clk.Now() // a frozen eucad pauses no guest
		if !h.alone.Load() && !headsAreHosts {
			_, err := h.c.grant(h.Zone, h.Name, plan.GrantRequest{})
			granted = granted || err == nil
		}
		if granted {
			a.Renewed(sent)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticks:
		}
	}
}
