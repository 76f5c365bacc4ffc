package frontend

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"eucad/api/ec2/action"
	"eucad/hyper/attach"
	"eucad/roles/peer/guest"
	"eucad/roles/plan"
	"eucad/roles/plan/measure"
	"eucad/store/cloud"
)

// Guests are the instances whose node runs in this process. Each method returns ErrNotHere for other instances.
type Guests interface {
	action.Guests
	Attach(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error)
	PushKey(i cloud.Instance, key cloud.ManagedKey) error
	Minute(ctx context.Context, node string, start time.Time) (measure.Report, error)
	Freeze(ctx context.Context, node string, req plan.Freeze) (plan.FreezeResult, error)
	InstanceStore(node string, req plan.InstanceStoreRequest) (plan.InstanceStore, error)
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

// PushKey adds an SSH key to a running instance's metadata.
func (f *FrontEnd) PushKey(ctx context.Context, i cloud.Instance, key cloud.ManagedKey) error {
	if f.opt.Guests != nil {
		if err := f.opt.Guests.PushKey(i, key); !errors.Is(err, ErrNotHere) {
			return err
		}
	}
	node, err := f.Node(ctx, i.Node)
	if err != nil {
		return err
	}
	return guest.PushKey(ctx, node, i.ID, key)
}

// Minute asks a node what it has measured; see monitoring.Ask.
func (f *FrontEnd) Minute(ctx context.Context, name string, start time.Time) (measure.Report, error) {
	if f.opt.Guests != nil {
		if report, err := f.opt.Guests.Minute(ctx, name, start); !errors.Is(err, ErrNotHere) {
			return report, err
		}
	}
	node, err := f.Node(ctx, name)
	if err != nil {
		return measure.Report{}, err
	}
	return guest.Minute(ctx, node, start)
}

// Freeze asks a node to freeze or thaw a guest's file systems.
func (f *FrontEnd) Freeze(ctx context.Context, name string, req plan.Freeze) (plan.FreezeResult, error) {
	if f.opt.Guests != nil {
		if result, err := f.opt.Guests.Freeze(ctx, name, req); !errors.Is(err, ErrNotHere) {
			return result, err
		}
	}
	node, err := f.Node(ctx, name)
	if err != nil {
		return plan.FreezeResult{}, err
	}
	return guest.Freeze(ctx, node, req)
}

// instanceStore measures a node's disks, and may restrict them.
func (f *FrontEnd) instanceStore(
	ctx context.Context, name string, req plan.InstanceStoreRequest,
) (plan.InstanceStore, error) {
	if f.opt.Guests != nil {
		if s, err := f.opt.Guests.InstanceStore(name, req); !errors.Is(err, ErrNotHere) {
			return s, err
		}
	}
	node, err := f.Node(ctx, name)
	if err != nil {
		return plan.InstanceStore{}, err
	}
	return guest.InstanceStore(ctx, node, req)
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
