package lambda

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"eucad/api/query"
	"eucad/store/base/budget"
	"eucad/store/cloud"
)

// HTTP calls functions for the clients of their URLs (url_serve.go) and of load balancers (http_balancer.go).
//
// Anybody may be such a client. So these calls bypass the API's pipeline, which would record each refusal, and have
// a budget and a rate apart from those of the account's own calls.
type HTTP struct {
	// ConsoleURL is that of the web console, or "".
	ConsoleURL string

	// OwnHosts says that clients can reach the host names of URLs. Otherwise the API shows paths of its endpoint.
	OwnHosts bool

	s            *server // set by New
	loggedMinute atomic.Int64
}

const (
	httpRate  = 10_000      // requests per second of an account with the default quota, as for Invoke
	startTime = time.Minute // for a guest, as for Invoke
)

// begin starts the Work of a request for one of an account's functions.
func (h *HTTP) begin(ctx context.Context, owner string) (context.Context, *budget.Work) {
	return h.s.Budget.Begin(ctx, httpBudget(owner), budget.Request)
}

func httpBudget(owner string) string { return owner + " (HTTP clients)" }

// admit refuses a request if the function's account is suspended, or gets too many.
func (h *HTTP) admit(ctx context.Context, owner string) error {
	return h.s.Client.Admit(ctx,
		&query.Request{Service: "lambda", Action: "Invoke", Account: owner, InvokedBy: "http", Rate: httpRate})
}

func (h *HTTP) run(ctx context.Context, c call) (*outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	return h.s.run(ctx, c)
}

var errBusy = &cloud.Fault{Code: tooManyRequests, Msg: "Rate Exceeded."}

// fault returns an error as one of Lambda's Faults. Of those that the operator must see, it logs one each minute.
func (h *HTTP) fault(err error) *cloud.Fault {
	f, isFault := errors.AsType[*cloud.Fault](err)
	switch {
	case errors.Is(err, budget.ErrExceeded) || errors.Is(err, context.DeadlineExceeded):
		return errBusy
	case isFault && (f.Code == blocked || cloud.IsDenial(f.Code)):
		return errForbidden
	}
	minute := time.Now().Unix() / 60
	if (!isFault || f.Detail != "") && !errors.Is(err, context.Canceled) && h.loggedMinute.Swap(minute) != minute {
		slog.Warn("cannot call a function for an HTTP client; this is logged at most once a minute", "err", err)
	}
	switch {
	case !isFault:
		return &cloud.Fault{Code: serviceException, Msg: "The cloud's operator finds the cause in the log."}
	case f.Code == tooManyRequests || f.Code == cloud.TooManyCalls:
		return errBusy
	}
	return f
}

// errForbidden has no details, because its reader may be anybody.
var errForbidden = &cloud.Fault{Code: cloud.AccessDeniedJSON, Msg: "Forbidden"}
