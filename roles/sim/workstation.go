package sim

import (
	"context"
	"time"

	"eucad/roles/node/lend"
	"eucad/store/base/clock"
	"eucad/store/cloud"
)

// openLender reads a workstation's saved state, as a start of eucad does.
func (h *Host) openLender(ctx context.Context) error {
	if h.opt.Lend == nil {
		return nil
	}
	o := *h.opt.Lend
	o.Clock = h.opt.Clock
	l, err := lend.Open(ctx, o)
	h.lender.Store(l)
	return err
}

// row returns what the host says of itself.
func (h *Host) row() cloud.Node {
	n := h.opt.Node
	if l := h.lender.Load(); l != nil {
		n.Lending = l.State()
	}
	return n
}

// announce reports each change of a workstation's state to the front end, until ctx ends.
func (h *Host) announce(ctx context.Context, l *lend.Lender) error {
	for {
		for !h.hello(ctx) {
			if !clock.Sleep(ctx, clock.Or(h.opt.Clock), time.Second) {
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-l.Changed():
		}
	}
}

// hello reports whether the front end has taken the host's row.
func (h *Host) hello(ctx context.Context) bool {
	f, leave := h.c.enter()
	if f == nil {
		return false
	}
	defer leave()
	switch {
	case h.cut.Load():
		return false
	case h.c.opt.Lossy:
		return f.Hosts.AddRemoteNode(ctx, h.row()) == nil
	}
	return f.Hosts.AddNode(ctx, h.row()) == nil
}
