package host

import (
	"context"
	"net/http"
	"slices"

	"eucad/api/admin"
	"eucad/hyper"
	"eucad/roles/frontend/localdisk"
	"eucad/roles/frontend/orphan"
)

// OrphanGuests describes the guests that the plan does not know; see orphan.Host.
func (h *host) OrphanGuests(ctx context.Context) ([]admin.OrphanGuest, error) {
	ids, err := h.agent.Orphans(ctx)
	if err != nil || len(ids) == 0 {
		return nil, err
	}
	all, err := h.driver.List(ctx)
	var guests []admin.OrphanGuest
	for _, s := range all {
		if slices.Contains(ids, s.ID) {
			guests = append(guests, admin.OrphanGuest{ID: s.ID, Boot: s.Boot, Record: s.Meta,
				Running: s.State == hyper.Running || s.State == hyper.Still})
		}
	}
	return guests, err
}

// Holdings implements orphan.Host.
func (h *host) Holdings(context.Context) (hyper.Holdings, error) {
	return h.agent.Holdings()
}

// localDisks returns this host's side of volume migrations if it is the named node, and otherwise nil.
func (h *host) localDisks(node string) localdisk.Node {
	if node != h.name {
		return nil
	}
	return localdisk.Local{Agent: h.agent, Driver: h.driver}
}

// handleMaintenance serves what the front end needs for eucad orphan and for the migration of volumes.
func (h *host) handleMaintenance(mux *http.ServeMux) {
	if h.driver != nil {
		mux.Handle(orphan.Path, orphan.Handler(h))
		mux.Handle(localdisk.Path, localdisk.Handler(h.localDisks(h.name)))
	}
}
