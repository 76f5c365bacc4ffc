package host

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"time"

	"eucad/api/admin"
	"eucad/roles/command/deploy"
	"eucad/roles/config"
	"eucad/roles/frontend/listen"
	"eucad/roles/peer"
	"eucad/roles/support"
)

// Report collects the parts of this host's report that need no running eucad, and those of more sources.
func Report(ctx context.Context, c config.Config, more ...support.Source) []support.Part {
	conf, _ := deploy.ReadConf() // there may be none
	sources := append(support.System(c.Dir, config.Version),
		support.Source{Name: "doctor.json", Write: func(ctx context.Context, w io.Writer) error {
			out := json.NewEncoder(w)
			out.SetIndent("", " ")
			return out.Encode(Doctor(ctx, c))
		}},
		support.Source{Name: "metrics.txt", Write: func(ctx context.Context, w io.Writer) error {
			body, err := admin.NewClient(c.Dir).Do(ctx, http.MethodGet, "/metrics", nil, 0)
			if err != nil {
				return err
			}
			defer body.Close()
			_, err = io.Copy(w, body)
			return err
		}})
	if conf != "" {
		sources = append(sources, support.Settings("eucad.conf", conf.Variables()))
	}
	return support.Collect(ctx, support.NewScrubber(c.Given, conf.Variables()), append(sources, more...)...)
}

// ServeReport answers support.Fetch until stop is called. The caller holds the lock of the state directory.
func ServeReport(c config.Config) (stop func()) {
	l, err := listen.Unix(filepath.Join(c.Dir, support.Socket))
	if err != nil { // no reason to leave guests without their eucad
		slog.Warn("eucad report cannot reach this process", "err", err)
		return func() {}
	}
	serve := func(w http.ResponseWriter, r *http.Request) {
		sources := append(support.Process(), support.Settings("settings.txt", c.Given))
		json.NewEncoder(w).Encode(Report(r.Context(), c, sources...))
	}
	s, done := &http.Server{Handler: http.HandlerFunc(serve), ReadHeaderTimeout: 10 * time.Second}, make(chan error)
	go func() { done <- s.Serve(l) }()
	return func() {
		s.Close()
		<-done
	}
}

// report answers the front end. A node cannot tell that from the head that relays for it, but refuses other zones'.
func (r *remote) report(ctx context.Context, _ struct{}) ([]support.Part, error) {
	self, caller := r.creds.Identity(), peer.Caller(ctx)
	relayed := self.Role == peer.Node && caller.Role == peer.Cluster && caller.Zone == self.Zone
	if caller.Role != peer.FrontEnd && !relayed {
		return nil, peer.Errorf(http.StatusForbidden, peer.WrongRole, "%s may not ask for this host's report", caller)
	}
	return support.Fetch(ctx, r.c.Dir)
}
