package lead

import (
	"context"
	"encoding/json"
	"net/http"

	"eucad/api/admin"
	"eucad/roles/frontend"
	"eucad/store/base/metric"
)

// adminHandler returns the handler of the admin socket. Routes about this host itself are never forwarded.
func (m *member) adminHandler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", m.handler(adminService))
	mux.Handle("GET /troubles", m.leaderOr(admin.TroublesHandler(m.troubles)))
	mux.Handle("GET /metrics", m.metricsHandler())
	admin.HandleOrphans(mux, m.opt.FrontEnd.Orphans)
	mux.HandleFunc("GET /front-ends", func(w http.ResponseWriter, r *http.Request) {
		switch outage, ok := m.dispatch(adminService, w, r); {
		case ok:
		case outage != nil:
			refuse(adminService, w, r, noLeader(adminService, outage))
		default: // the list says why nobody leads
			w.Header().Set("Content-Type", "application/json")
			json.NewEncoder(w).Encode(m.roster.list("", 0))
		}
	})
	return mux
}

// metricsHandler serves this host's metrics. Only the leader's include the cloud's, so none is counted twice.
func (m *member) metricsHandler() http.Handler {
	return m.leaderOr(frontend.Metrics(m.troubles, func(_ context.Context, set metric.Set) {
		if gauges := m.opt.FrontEnd.Gauges; gauges != nil {
			gauges(set)
		}
	}))
}

// leaderOr serves a route of the admin API while this front end leads, and standby at other times.
func (m *member) leaderOr(standby http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		rt, leave := m.router.enter()
		if rt.term == nil {
			standby.ServeHTTP(w, r)
			return
		}
		rt.term.answer(adminService, &response{ResponseWriter: w}, r, leave)
	})
}
