package host

import (
	"context"
	"sync/atomic"

	"eucad/api/admin"
	"eucad/hyper"
	"eucad/roles/config"
	"eucad/roles/frontend/orphan"
	"eucad/store/base/metric"
	"eucad/store/cloud"
)

// A headHalf shows the head and node on the admin socket and the metrics address, which the front end serves.
type headHalf struct {
	settings config.Config        // of the whole process
	alone    bool                 // no other host can reach this one, so it needs no tunnels
	host     atomic.Pointer[host] // nil until the node is open
}

var _ orphan.OwnHost = (*headHalf)(nil)

func (h *headHalf) gauges(set metric.Set) {
	if host := h.host.Load(); host != nil {
		host.agent.Gauges(set)
	}
}

func errNodeStarting() error {
	return cloud.Faultf("IncorrectState", "This host's node has not started yet; see eucad doctor.")
}

// Orphans implements admin.HostOrphans.
func (h *headHalf) Orphans(ctx context.Context) ([]string, error) {
	if host := h.host.Load(); host != nil {
		return host.Orphans(ctx)
	}
	return nil, errNodeStarting()
}

// OrphanGuests implements orphan.Host.
func (h *headHalf) OrphanGuests(ctx context.Context) ([]admin.OrphanGuest, error) {
	if host := h.host.Load(); host != nil {
		return host.OrphanGuests(ctx)
	}
	return nil, errNodeStarting()
}

// Holdings implements orphan.Host.
func (h *headHalf) Holdings(ctx context.Context) (hyper.Holdings, error) {
	if host := h.host.Load(); host != nil {
		return host.Holdings(ctx)
	}
	return hyper.Holdings{}, errNodeStarting()
}

// RemoveOrphan implements admin.HostOrphans.
func (h *headHalf) RemoveOrphan(ctx context.Context, id string) error {
	if host := h.host.Load(); host != nil {
		return host.RemoveOrphan(ctx, id)
	}
	return errNodeStarting()
}
