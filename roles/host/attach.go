package host

import (
	"context"
	"io"
	"time"

	"eucad/roles/frontend/guests"
	"eucad/roles/plan"
	"eucad/roles/plan/measure"
	"eucad/store/cloud"
)

// Attach connects to a port of an instance of this host; see guests.Local.
func (h *host) Attach(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error) {
	if i.Node != h.name {
		return nil, guests.ErrNotHere
	}
	return h.agent.Attach(ctx, i.ID, port)
}

// PushKey gives an SSH key to an instance of this host; see guests.Local.
func (h *host) PushKey(i cloud.Instance, key cloud.ManagedKey) error {
	if i.Node != h.name {
		return guests.ErrNotHere
	}
	return h.agent.PushKey(i.ID, key)
}

// Minute returns what this host has measured in a minute; see guests.Local.
func (h *host) Minute(_ context.Context, node string, start time.Time) (measure.Report, error) {
	if node != h.name {
		return measure.Report{}, guests.ErrNotHere
	}
	return h.agent.Minute(start), nil
}

// Freeze freezes or thaws the file systems of a guest of this host; see guests.Local.
func (h *host) Freeze(ctx context.Context, node string, req plan.Freeze) (plan.FreezeResult, error) {
	if node != h.name {
		return plan.FreezeResult{}, guests.ErrNotHere
	}
	return h.agent.Freeze(ctx, req), nil
}

// InstanceStore measures this host's own disks, and may restrict them; see guests.Local.
func (h *host) InstanceStore(node string, req plan.InstanceStoreRequest) (plan.InstanceStore, error) {
	if node != h.name {
		return plan.InstanceStore{}, guests.ErrNotHere
	}
	return h.agent.InstanceStore(req)
}

// Load returns what this host and its guests currently use; see guests.Local.
func (h *host) Load(node string) (cloud.NodeLoad, error) {
	if node != h.name {
		return cloud.NodeLoad{}, guests.ErrNotHere
	}
	return h.agent.Load(), nil
}
