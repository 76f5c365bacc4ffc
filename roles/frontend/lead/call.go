package lead

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"eucad/api/admin"
	"eucad/api/protocol"
	"eucad/net/guard"
	"eucad/net/stale"
)

const (
	// holdTime is how long a call waits for a leader. It covers a handover and a crash, but not the loss of a host.
	holdTime = 5 * time.Second

	// retryEvery is the time between attempts at a leader that refuses calls, as it does at both ends of its term.
	retryEvery = 50 * time.Millisecond
)

// A service is one of a front end's listeners.
type service string

const (
	apiService     service = "api"
	consoleService service = "console"
	adminService   service = "admin"
	sshService     service = "ssh"
)

// handler returns the handler of one of this host's listeners.
func (m *member) handler(s service) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if outage, ok := m.dispatch(s, w, r); !ok {
			refuse(s, w, r, noLeader(s, outage))
		}
	})
}

// dispatch serves a call or forwards it. If there is no leader it writes nothing, and returns false.
func (m *member) dispatch(s service, w http.ResponseWriter, r *http.Request) (outage error, ok bool) {
	var out *outgoing
	return m.await(func(rt route, leave func()) bool {
		if rt.term != nil {
			if stale.Confirm(r.Context()) != nil { // it may have waited for this term
				leave()
				refuse(s, w, r, stale.Message)
				return true
			}
			rt.term.answer(s, &response{ResponseWriter: w}, out.restore(r), leave)
			return true
		}
		if out == nil {
			if out = m.newOutgoing(s, w, r); out == nil {
				return true
			}
		}
		return rt.leader.forward(out)
	})
}

// await calls try with each route that leads somewhere, until it returns true or holdTime has passed.
func (m *member) await(try func(rt route, leave func()) bool) (outage error, ok bool) {
	for began := time.Now(); ; {
		rt, leave := m.router.enter()
		if (rt.term != nil || rt.leader != nil) && try(rt, leave) {
			return nil, true
		}
		if rt.outage != nil || time.Since(began) >= holdTime {
			return rt.outage, false
		}
		m.poll.Wake()
		sleep(context.Background(), retryEvery, rt.changed)
	}
}

// answer serves a call that the router has admitted.
func (t *term) answer(s service, w *response, r *http.Request, leave func()) {
	if s == consoleService && r.Header.Get("Upgrade") != "" {
		leave() // a handover does not wait for WebSockets, which the front end closes
	} else {
		defer leave()
	}
	w.term, w.service, w.request = t, s, r
	t.handlers[s].ServeHTTP(w, r)
	w.begin(http.StatusOK) // the handler may have written nothing
}

// A response is the leader's answer to a call.
type response struct {
	http.ResponseWriter
	verdict *guard.Verdict // of a forwarded call

	term    *term
	service service
	request *http.Request

	begun, replaced bool
}

// begin completes the header. It replaces an internal error that is due to the database with a retryable one.
func (w *response) begin(status int) {
	if w.begun || status == http.StatusContinue {
		return
	}
	w.begun = true
	w.replaced = status == http.StatusInternalServerError && w.service == apiService &&
		(w.term.Context().Err() != nil || w.term.m.router.current().outage != nil)
	if w.verdict != nil {
		w.Header()[verdictHeader] = []string{w.verdict.String()}
	}
	if w.replaced {
		refuse(w.service, w.ResponseWriter, w.request, interrupted)
	}
}

func (w *response) WriteHeader(status int) {
	if w.begin(status); !w.replaced {
		w.ResponseWriter.WriteHeader(status)
	}
}

func (w *response) Write(b []byte) (int, error) {
	if w.begin(http.StatusOK); w.replaced {
		return len(b), nil
	}
	return w.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (w *response) Unwrap() http.ResponseWriter { return w.ResponseWriter }

// interrupted is the message for a call whose outcome is unknown.
const interrupted = "The leading front end became unavailable during the call, which may or may not have taken " +
	"effect. Try again."

// noLeader returns the message for a call that was not started. Only operators get the database's error.
func noLeader(s service, outage error) string {
	switch {
	case s != adminService:
		return "The service is temporarily unavailable. Try again."
	case outage != nil:
		return "No front end leads, as far as this one can tell: " + outage.Error()
	}
	return "No front end leads at the moment. Try again, or see eucad frontend list."
}

// refuse answers 503 in the format of a service.
func refuse(s service, w http.ResponseWriter, r *http.Request, message string) {
	guard.Welcome(r.Context()) // it is not the client's fault
	w.Header().Set("Retry-After", "1")
	switch s {
	case apiService:
		protocol.Unavailable(w, r, message)
	case adminService:
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusServiceUnavailable)
		json.NewEncoder(w).Encode(admin.Error{Code: "Unavailable", Message: message})
	default:
		w.Header().Set("Cache-Control", "no-store")
		http.Error(w, message, http.StatusServiceUnavailable)
	}
}
