package frontend

import (
	"context"
	"log/slog"
	"time"

	"eucad/roles/frontend/rescue"
	"eucad/roles/peer"
	"eucad/roles/plan"
)

// A fencer asks the heads of zones: that in this process, or others.
type fencer struct{ f *FrontEnd }

var _ rescue.Fencer = fencer{}

// head returns the head of a zone that is in this process, or nil.
func (f *FrontEnd) head(zone string) Head {
	if f.opt.Head == nil {
		return nil
	}
	return f.opt.Head(zone)
}

// Fence has a head of a zone do in, and then the volume servers; see rescue.Fencer.
func (e fencer) Fence(ctx context.Context, zone string, in plan.Fence) (time.Duration, error) {
	volumes := in.Volumes
	if in.Volumes = nil; in.Node != "" {
		if wait, err := e.askHead(ctx, zone, in); wait > 0 || err != nil {
			return wait, err
		}
	}
	return 0, e.f.fenceVolumes(ctx, zone, volumes)
}

func (e fencer) askHead(ctx context.Context, zone string, in plan.Fence) (time.Duration, error) {
	// Without other hosts, all heads are in this process: those of the simulator.
	if h := e.f.head(zone); h != nil && (in.Head == "" || in.Head == e.f.opt.Name || e.f.peers == nil) {
		return h.Fence(ctx, in)
	}
	c, err := e.f.headNamed(ctx, zone, in.Head)
	if err != nil && in.Head == "" {
		return 0, err
	}
	var out plan.Fenced
	if err == nil {
		if err = c.Call(ctx, "POST", plan.FencePath, in, &out); err == nil || peer.ErrorCode(err) != "" {
			return out.Wait(), err
		}
	}
	slog.Debug("the head of a zone does not answer", "zone", zone, "err", err)
	return 0, plan.ErrNoHead // the same words each time, for histories
}
