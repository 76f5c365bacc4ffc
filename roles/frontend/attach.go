package frontend

import (
	"context"
	"io"

	"eucad/api/ec2/action"
	"eucad/store/cloud"
)

// Guests are the instances whose node runs in this process. Each method returns ErrNotHere for other instances.
type Guests interface {
	action.Guests
	Attach(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error)
	Samples(ctx context.Context, i cloud.Instance) ([]cloud.Sample, error)
}

// Attach connects to attach.Serial or attach.Screen of a running instance. The caller closes the stream, which
// also ends with ctx. Package attach describes the errors of the call and of the stream.
func (f *FrontEnd) Attach(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error) {
	if f.opt.Guests == nil {
		return nil, ErrNotHere
	}
	return f.opt.Guests.Attach(ctx, i, port)
}

// Samples asks an instance's node for its resource use in the last hour, oldest first. A node that is too old to
// take samples causes an attach.Refusal.
func (f *FrontEnd) Samples(ctx context.Context, i cloud.Instance) ([]cloud.Sample, error) {
	if f.opt.Guests == nil {
		return nil, ErrNotHere
	}
	return f.opt.Guests.Samples(ctx, i)
}
