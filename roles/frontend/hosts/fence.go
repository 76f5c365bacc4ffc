package hosts

import (
	"context"
	"log/slog"
	"time"

	"eucad/roles/peer"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
)

// head returns the head of a zone that is in this process, or nil.
func (hs *Hosts) head(zone string) Head {
	if hs.Head == nil {
		return nil
	}
	return hs.Head(zone)
}

// OwnVolumes implements pools.Hosts.
func (hs *Hosts) OwnVolumes(zone string) (_ volume.Server, isHead bool) {
	if h := hs.head(zone); h != nil {
		return h.Volumes(), true
	}
	return nil, false
}

// Fence has a head of a zone do in, and then the volume servers; see rescue.Fencer.
func (hs *Hosts) Fence(ctx context.Context, zone string, in plan.Fence) (time.Duration, error) {
	volumes := in.Volumes
	if in.Volumes = nil; in.Node != "" {
		if wait, err := hs.askHead(ctx, zone, in); wait > 0 || err != nil {
			return wait, err
		}
	}
	return 0, hs.Pools.FenceVolumes(ctx, zone, volumes)
}

func (hs *Hosts) askHead(ctx context.Context, zone string, in plan.Fence) (time.Duration, error) {
	// Without other hosts, all heads are in this process: those of the simulator.
	if h := hs.head(zone); h != nil && (in.Head == "" || in.Head == hs.Name || hs.Peers == nil) {
		return h.Fence(ctx, in)
	}
	c, err := hs.headNamed(ctx, zone, in.Head)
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
