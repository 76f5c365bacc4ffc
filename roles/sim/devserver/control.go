package devserver

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"strings"

	"eucad/api/admin"
	"eucad/api/lambda"
	"eucad/api/service"
	"eucad/api/sns"
	"eucad/roles/frontend/guests"
	"eucad/store/cloud"
)

// ControlPath is the root of the control API, on the port of AWS's APIs. It uses HTTP basic authentication, so that a
// test fixture needs no code for signatures.
const ControlPath = "/_eucad/"

// withControl adds the control API to AWS's.
func (s *Server) withControl(api http.Handler) http.Handler {
	mux := http.NewServeMux()
	handle := func(method, path string, f func(ctx context.Context, name string) (any, error)) {
		mux.HandleFunc(method+" "+ControlPath+path, func(w http.ResponseWriter, r *http.Request) {
			s.control.Lock()
			defer s.control.Unlock()
			if s.current == nil {
				respond(w, nil, errStopping)
				return
			}
			out, err := f(context.WithoutCancel(r.Context()), r.PathValue("name")) // a half-done change helps nobody
			respond(w, out, err)
		})
	}
	change := func(path string, f func(*generation, context.Context, string) error) {
		handle("POST", path, func(ctx context.Context, name string) (any, error) {
			return struct{}{}, f(s.current, ctx, name)
		})
	}
	handle("GET", "info", func(context.Context, string) (any, error) { return s.Info(), nil })
	handle("POST", "login-link", func(ctx context.Context, _ string) (any, error) { return s.LoginLink(ctx) })
	handle("POST", "reset", func(ctx context.Context, _ string) (any, error) { return struct{}{}, s.reset(ctx) })
	change("fail/{name}", (*generation).fail)
	change("recover/{name}", (*generation).recover)
	change("interrupt/{name}", (*generation).interrupt)
	change("unhealthy/{name}", (*generation).unhealthy)
	change("impair/{name}", (*generation).impair)
	change("healthy/{name}", (*generation).healthy)
	change("load/{name...}", (*generation).load)
	control := http.NewCrossOriginProtection().Handler(mux)

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// Signals to CloudFormation's wait handles are PUTs, which the control API does not use.
		if p := r.URL.Path; !strings.HasPrefix(p, ControlPath) || p == service.HealthPath || p == sns.CertificatePath ||
			p == guests.IdentityCertificatePath || strings.HasPrefix(p, lambda.Path) ||
			r.Method == http.MethodPut {
			api.ServeHTTP(w, r)
		} else if user, password, _ := r.BasicAuth(); user == Key && password == Key {
			control.ServeHTTP(w, r)
		} else {
			w.Header().Set("WWW-Authenticate", `Basic realm="eucad sim"`)
			http.Error(w, "Use HTTP basic authentication with the simulator's access key and secret.", http.StatusUnauthorized)
		}
	})
}

func respond(w http.ResponseWriter, out any, err error) {
	w.Header().Set("Content-Type", "application/json")
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		w.WriteHeader(http.StatusBadRequest)
		out = admin.Error{Code: f.Code, Message: f.Msg}
	} else if err != nil {
		w.WriteHeader(http.StatusInternalServerError)
		out = admin.Error{Code: "InternalError", Message: err.Error()}
	}
	json.NewEncoder(w).Encode(out)
}
