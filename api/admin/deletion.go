package admin

import (
	"net/http"

	"eucad/store/module/deletion"
)

// Deletions says whether expiry, key deletion and garbage collection run.
type Deletions struct {
	Paused      bool   `json:"paused"`
	Rehearsal   bool   `json:"rehearsal"`
	SecondsLeft int64  `json:"seconds_left"`
	Summary     string `json:"summary"`
}

func handleDeletions(mux *http.ServeMux, w *deletion.Watcher) {
	describe := func(s deletion.State, err error) (Deletions, error) {
		return Deletions{s.Paused(), s.Rehearsal, int64(s.Left.Seconds()), s.String()}, err
	}
	mux.Handle("GET /deletions", answer(func(r *http.Request) (Deletions, error) {
		return describe(w.Check(r.Context()))
	}))
	mux.Handle("POST /deletions/resume", answer(func(r *http.Request) (Deletions, error) {
		return describe(w.Resume(audited(r, "ResumeDeletions"), r.URL.Query().Get("force") == "true"))
	}))
}
