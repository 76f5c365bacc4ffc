package frontend

import (
	"context"
	"errors"
	"fmt"
	"io"

	"eucad/api/ec2/action"
	"eucad/hyper/attach"
	"eucad/roles/peer/guest"
	"eucad/store/cloud"
)

// Guests are the instances whose node runs in this process. Each method returns ErrNotHere for other instances.
type Guests interface {
	action.Guests
	Attach(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error)
	Samples(ctx context.Context, i cloud.Instance) ([]cloud.Sample, error)
	Load(node string) (cloud.NodeLoad, error)
}

// Attach connects to attach.Serial or attach.Screen of a running instance. The caller closes the stream, which
// also ends with ctx. Package attach describes the errors of the call and of the stream.
func (f *FrontEnd) Attach(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error) {
	if i.Node == "" {
		return nil, attach.ErrNotRunning
	}
	if f.opt.Guests != nil {
		if s, err := f.opt.Guests.Attach(ctx, i, port); !errors.Is(err, ErrNotHere) {
			return s, err
		}
	}
	node, err := f.Node(ctx, i.Node)
	if err != nil {
		return nil, err
	}
	s, err := guest.Attach(ctx, node, i.ID, port)
	if err != nil {
		return nil, fmt.Errorf("attach to %s on %s: %w", i.ID, i.Node, err)
	}
	return s, nil
}

// Samples asks an instance's node for its resource use in the last hour, oldest first. A node that is too old to
// take samples causes an attach.Refusal.
func (f *FrontEnd) Samples(ctx context.Context, i cloud.Instance) ([]cloud.Sample, error) {
	if i.Node == "" {
		return nil, nil
	}
	if f.opt.Guests != nil {
		if samples, err := f.opt.Guests.Samples(ctx, i); !errors.Is(err, ErrNotHere) {
			return samples, err
		}
	}
	node, err := f.Node(ctx, i.Node)
	if err != nil {
		return nil, err
	}
	samples, err := guest.Samples(ctx, node, i.ID)
	if err != nil {
		return nil, fmt.Errorf("samples of %s on %s: %w", i.ID, i.Node, err)
	}
	return samples, nil
}

// nodeLoad asks a node what it and its guests currently use.
func (f *FrontEnd) nodeLoad(ctx context.Context, name string) (cloud.NodeLoad, error) {
	if f.opt.Guests != nil {
		if load, err := f.opt.Guests.Load(name); !errors.Is(err, ErrNotHere) {
			return load, err
		}
	}
	node, err := f.Node(ctx, name)
	if err != nil {
		return cloud.NodeLoad{}, err
	}
	return guest.Load(ctx, node)
}
