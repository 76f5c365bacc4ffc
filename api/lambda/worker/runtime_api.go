package worker

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// An invocation is a call that a runtime can fetch.
type invocation struct {
	Call
	deadline time.Time
}

// ServeHTTP serves AWS's Runtime API, with two additions for the loaders. A spare fetches its variables from
// "environment". The query "next" on a response or error asks for the next call at once, which halves the requests.
func (p *process) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header()["Date"] = nil
	path := strings.TrimPrefix(r.URL.Path, "/2018-06-01/runtime/")
	rest, isInvocation := strings.CutPrefix(path, "invocation/")
	id, verb, _ := strings.Cut(rest, "/")
	switch post := r.Method == http.MethodPost; {
	case !post && path == "invocation/next":
		p.next(w, r)
	case post && isInvocation && (verb == "response" || verb == "error"):
		p.finish(w, r, id, verb == "error")
	case post && path == "init/error":
		o, _ := readOutcome(r, true)
		status := http.StatusForbidden
		p.initialized.Do(func() {
			p.outcomes <- o
			status = http.StatusAccepted
		})
		reply(w, status)
	case !post && path == "environment":
		select {
		case env := <-p.environment:
			body, _ := json.Marshal(env) // strings only
			send(w, http.StatusOK, body)
		case <-r.Context().Done():
		}
	default:
		http.NotFound(w, r)
	}
}

func (p *process) next(w http.ResponseWriter, r *http.Request) {
	p.initialized.Do(func() { p.outcomes <- outcome{} })
	call := p.current.Load() // as on AWS, a runtime gets an unanswered call again
	if call == nil {
		select {
		case call = <-p.calls:
			p.current.Store(call)
		case <-r.Context().Done():
			return
		}
	}
	h := w.Header()
	h["Lambda-Runtime-Aws-Request-Id"] = []string{call.RequestID}
	h["Lambda-Runtime-Deadline-Ms"] = []string{strconv.FormatInt(call.deadline.UnixMilli(), 10)}
	h["Lambda-Runtime-Invoked-Function-Arn"] = []string{call.InvokedARN}
	if call.TraceID != "" {
		h["Lambda-Runtime-Trace-Id"] = []string{call.TraceID}
	}
	if call.ClientContext != "" {
		h["Lambda-Runtime-Client-Context"] = []string{call.ClientContext}
	}
	send(w, http.StatusOK, call.Payload)
}

func (p *process) finish(w http.ResponseWriter, r *http.Request, id string, failed bool) {
	o, status := readOutcome(r, failed)
	call := p.current.Load()
	if status == http.StatusBadRequest || call == nil || call.RequestID != id || !p.current.CompareAndSwap(call, nil) {
		reply(w, http.StatusBadRequest)
		return
	}
	p.outcomes <- o
	if r.URL.RawQuery == "next" {
		p.next(w, r)
		return
	}
	reply(w, status)
}

func readOutcome(r *http.Request, failed bool) (o outcome, status int) {
	body, err := io.ReadAll(io.LimitReader(r.Body, maxPayload+1))
	switch {
	case err != nil:
		return failure("Runtime.TruncatedResponse", err.Error()), http.StatusBadRequest
	case len(body) > maxPayload:
		io.Copy(io.Discard, r.Body) // the runtime reads its answer only after it has written everything
		message := fmt.Sprintf("Response payload size exceeded maximum allowed payload size (%d bytes).", maxPayload)
		return failure("Function.ResponseSizeTooLarge", message), http.StatusRequestEntityTooLarge
	}
	return outcome{body, failed}, http.StatusAccepted
}

func failure(kind, message string) outcome {
	payload, _ := json.Marshal(map[string]string{"errorType": kind, "errorMessage": message}) // strings only
	return outcome{payload, true}
}

var replies = map[int][]byte{
	http.StatusAccepted:              []byte(`{"status":"OK"}`),
	http.StatusBadRequest:            failure("InvalidRequestID", "Invalid request ID").payload,
	http.StatusForbidden:             failure("InvalidStateTransition", "The runtime is already initialized").payload,
	http.StatusRequestEntityTooLarge: failure("RequestEntityTooLarge", "Exceeded maximum allowed payload size").payload,
}

func reply(w http.ResponseWriter, status int) { send(w, status, replies[status]) }

// send sets the length, because the loaders do not read chunks.
func send(w http.ResponseWriter, status int, body []byte) {
	w.Header()["Content-Type"] = []string{"application/json"}
	w.Header()["Content-Length"] = []string{strconv.Itoa(len(body))}
	w.WriteHeader(status)
	w.Write(body)
}
