// Package volume connects to volume servers, in this process or on other hosts of the zone.
package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"

	"eucad/hyper"
	"eucad/store/block"
)

// A Server has the volumes of a zone; see block.Server, whose errors it returns. Its
// methods may be called at once, and again: what was done before is done.
type Server interface {
	// Make makes a volume, or has it grow: block.ErrMissing if it has existed and its data is gone.
	Make(ctx context.Context, d hyper.Disk) error

	// Delete deletes a volume: block.ErrBusy while somebody has it open.
	Delete(ctx context.Context, id string) error

	// Fence gives a lease on a volume to holder, and refuses all others that come by it.
	Fence(ctx context.Context, lease, holder string, epoch uint64) error

	// Lend lets another host read a volume beside host, which has the lease.
	Lend(ctx context.Context, id, host string, epoch uint64, to, ticket string) error

	// Pass gives the lease from host to whom the volume is lent.
	Pass(ctx context.Context, id, host string, epoch uint64, ticket string) error

	// Freeze begins snapshots, by their volumes, at one instant.
	Freeze(ctx context.Context, all map[string]string) error

	// Progress returns how far the snapshot of a volume is.
	Progress(ctx context.Context, id, snapshot string) (done, total int64, err error)

	// Keeps reports whether a snapshot is still needed here.
	Keeps(ctx context.Context, snapshot string) (bool, error)

	// Stalled returns the volumes whose requests wait; see also StallsOf.
	Stalled(ctx context.Context) ([]string, error)

	// Serve serves a volume to a host, until one of both hangs up.
	Serve(ctx context.Context, c net.Conn, host string, d hyper.Disk) error
}

// A Claim is what a node says that its plan has of a volume: a Spec or a lease.
type Claim struct {
	Spec block.Spec `json:",omitzero"` // what it is to be made as

	Lease  string `json:",omitempty"` // see block.Server.Fence
	Holder string `json:",omitempty"`
	Epoch  uint64 `json:",omitempty"`
	To     string `json:",omitempty"` // the node where its machine goes on
}

// Here is a Server of this process. It takes no node's word for what is new to it: that could
// have anybody's volume, or one of anybody's snapshot. What it knows needs no front end.
type Here struct {
	*block.Server
	Cloud     Cloud
	Heartbeat *Heartbeat // nil: it reports no gaps
}

var _ Server = Here{}

// Lend lets another host read a volume.
func (h Here) Lend(ctx context.Context, id, host string, epoch uint64, to, ticket string) error {
	if to != "" {
		if err := h.Cloud.Confirm(ctx, Claim{Lease: id, Holder: host, Epoch: epoch, To: to}); err != nil {
			return err
		}
	}
	return h.Server.Lend(ctx, id, host, epoch, to, ticket)
}

// Serve serves a volume to a host.
func (h Here) Serve(ctx context.Context, c net.Conn, host string, d hyper.Disk) error {
	lease := cmp.Or(d.Lease, d.ID)
	if !h.Knows(lease, host, d.Epoch) {
		if err := h.Cloud.Confirm(ctx, Claim{Lease: lease, Holder: host, Epoch: d.Epoch}); err != nil {
			return errors.Join(err, c.Close())
		}
	}
	return h.Server.Serve(ctx, c, lease, host, d.Epoch)
}

// For are the volumes of a Server as one host has them; see node.Volumes.
type For struct {
	Server
	Host string
}

// Lend lets another host read a volume, and reports whether it is this one's still.
func (f For) Lend(ctx context.Context, d hyper.Disk, to, ticket string) (mine bool, err error) {
	err = f.Server.Lend(ctx, d.ID, f.Host, d.Epoch, to, ticket)
	if errors.Is(err, block.ErrFenced) {
		return false, nil
	}
	if errors.Is(err, block.ErrWritesLost) {
		return true, fmt.Errorf("%s: %w", d.ID, hyper.ErrWritesLost)
	}
	return err == nil, err
}

// Pass gives a volume to whom it is lent.
func (f For) Pass(ctx context.Context, d hyper.Disk, ticket string) error {
	err := f.Server.Pass(ctx, d.ID, f.Host, d.Epoch, ticket)
	if errors.Is(err, block.ErrFenced) { // it was done before
		return nil
	}
	return err
}

// Restarted reports that the guest which had a volume open is powered off.
func (f For) Restarted(ctx context.Context, d hyper.Disk) error {
	return restarted(ctx, f.Server, cmp.Or(d.Lease, d.ID), f.Host, d.Epoch)
}

// Serve serves a volume to the host.
func (f For) Serve(ctx context.Context, c net.Conn, d hyper.Disk) error {
	if d.Epoch == 0 {
		return block.ServeGone(ctx, c, d.ID)
	}
	err := f.Server.Serve(ctx, c, f.Host, d)
	if errors.Is(err, block.ErrWritesLost) {
		return fmt.Errorf("%s: %w", d.ID, hyper.ErrWritesLost)
	}
	return err
}
