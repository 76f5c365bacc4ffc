package host

import (
	"context"
	"io"

	"eucad/roles/frontend"
	"eucad/store/cloud"
)

// Attach connects to a port of an instance of this host; see frontend.Guests.
func (h *host) Attach(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error) {
	if i.Node != h.name {
		return nil, frontend.ErrNotHere
	}
	return h.agent.Attach(ctx, i.ID, port)
}

// Samples returns the recent resource use of an instance of this host; see frontend.Guests.
func (h *host) Samples(_ context.Context, i cloud.Instance) ([]cloud.Sample, error) {
	if i.Node != h.name {
		return nil, frontend.ErrNotHere
	}
	return h.agent.Samples(i.ID), nil
}

// Load returns what this host and its guests currently use; see frontend.Guests.
func (h *host) Load(node string) (cloud.NodeLoad, error) {
	if node != h.name {
		return cloud.NodeLoad{}, frontend.ErrNotHere
	}
	return h.agent.Load(), nil
}
