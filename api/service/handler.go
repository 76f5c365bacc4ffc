package service

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"eucad/api/authz"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/api/sigv4"
	"eucad/store/base/budget"
	"eucad/store/cloud"
)

// A Handler is the HTTP endpoint of all services. A copy serves the same ones.
type Handler struct {
	S3 http.Handler // set by Add; if it is nil, S3's requests are refused

	// Healthy answers HealthPath; if it is nil, that is a path like any other.
	Healthy func(context.Context) error

	// Verify checks the signature of a request whose body has been read. The signature covers all of an input.
	Verify func(r *http.Request, body []byte) (sigv4.Identity, error)

	// Look refuses a request by its head, and reports whether that names a key. Without one, only a small body is
	// read. Nil reads every body.
	Look func(r *http.Request) (named bool, err error)

	// Identify returns the context in which an authenticated request runs, with its authz.Caller.
	// Nil accepts only root users.
	Identify func(r *http.Request, req *query.Request) (context.Context, error)

	// Admit says whether the account may make one more call now; nil: it always may.
	Admit func(ctx context.Context, r *query.Request) error

	// Budget also ends the calls whose clients have gone. It may be nil.
	Budget *budget.Budget

	Done query.Done // may be nil; S3 has its own

	// PageKey authenticates page tokens. All front ends of a cloud must have the same.
	PageKey []byte

	// Log takes what callers must not see; slog's default when nil.
	Log *slog.Logger

	services []*Service
	models   []*protocol.Model // of services
	unseen   *atomic.Int64     // bytes of large bodies whose signature is not verified yet
	polls    context.Context   // ends with EndPolls
	endPolls func()
}

// Add routes the requests of services to them, and returns h. Call it before h serves.
func (h *Handler) Add(services ...Service) *Handler {
	for _, s := range services {
		for _, o := range s.Options {
			s.maxBody = max(s.maxBody, o.MaxBody)
		}
		h.services, h.models = append(h.services, &s), append(h.models, s.Model)
		if s.Streaming != nil {
			h.S3 = s.Streaming
		}
		if s.AgentAPIs != nil {
			h.Add(s.AgentAPIs...)
		}
	}
	h.unseen = new(atomic.Int64)
	h.polls, h.endPolls = context.WithCancel(context.Background())
	return h
}

// answerTime bounds a call. AWS's clients wait so long for an answer.
const answerTime = time.Minute

// ServeHTTP answers one call. It ignores the end of the request's context, which also ends when a client only shuts
// down its sending side. net/stale tells whether the client has gone.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if h.isHealthCheck(r) {
		h.serveHealth(w, r)
		return
	}
	if file := h.file(r); file != nil {
		file(w, r)
		return
	}
	if h.S3 != nil && protocol.IsS3(r) || protocol.ListsBucket(h.S3, r) {
		h.S3.ServeHTTP(w, r)
		return
	}
	start, client := time.Now(), r.Context()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(client), answerTime)
	defer cancel()
	r = r.WithContext(ctx)
	c, out, err := h.serve(client, w, r, cancel)
	defer c.response.End()
	x := c.exchange
	if h.Done != nil {
		defer func() { h.Done(r, &c.Request, time.Since(start)) }()
	}
	if _, inProcess := w.(query.Receiver); !inProcess {
		w = c.response.Send(w)
	}
	if own, ok := out.(http.Handler); ok && err == nil {
		own.ServeHTTP(w, r)
	} else if err == nil {
		x.Respond(w, out)
	} else {
		x.Fail(w, h.failed(c, err))
	}
	h.log().Debug("call", "req", c.ID, "account", c.Account, "action", c.Action, "took", time.Since(start),
		"code", c.Code)
}

// serve runs a call within its account's budget. Only the call's response still counts afterwards.
func (h *Handler) serve(client context.Context, w http.ResponseWriter, r *http.Request, cancel func()) (
	c *call, out any, err error,
) {
	var who sigv4.Identity
	var body []byte
	x, err := protocol.Open(protocol.NewID(), r, h.models)
	if err == nil {
		who, body, err = h.signer(w, r, x)
	}
	account := cmp.Or(who.AccountID, Anonymous)
	budgeted, work := h.Budget.Begin(r.Context(), account, budget.Request)
	defer work.End()
	var reads atomic.Bool
	if work != nil {
		defer watchClient(client, func() {
			if work.Abandon(); reads.Load() {
				cancel()
			}
		})()
	}
	if *r = *r.WithContext(budgeted); body != nil {
		err = cmp.Or(h.parse(w, r, x, body), err)
	}
	c, err = h.newCall(x), x.Model.AuthFault(err)
	c.client, c.polls, c.host, c.secure = client, h.polls, r.Host, r.TLS != nil
	c.response = h.Budget.NewResponse(client, account)
	c.Account, c.AccessKeyID, c.Principal = who.AccountID, who.AccessKeyID, who.Principal
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	c.RemoteAddr = cmp.Or(host, r.RemoteAddr)
	reads.Store(onlyReads(c.Action))
	var ctx context.Context
	if err == nil || cloud.FaultCode(err) == cloud.NotSigned && c.options.Unsigned {
		ctx, err = h.identify(r, &c.Request)
	}
	if err == nil {
		out, err = h.run(ctx, c)
	}
	return c, out, c.budgetFault(budgeted, err)
}

// file returns the one of Service.Files or Uploads that r asks for, or nil.
func (h *Handler) file(r *http.Request) http.HandlerFunc {
	if !h.isOwnPath(r) {
		return nil
	}
	for _, s := range h.services {
		if file := s.Files[r.URL.Path]; file != nil && reads(r) {
			return file
		}
		if upload := s.Uploads[r.URL.Path]; upload != nil && r.Method == http.MethodPut {
			return upload
		}
	}
	return nil
}

func (h *Handler) newCall(x *protocol.Exchange) *call {
	c := &call{exchange: x, Request: query.Request{ID: x.ID, Service: x.Model.Name, Action: x.Action,
		Known: x.Model.Knows(x.Action), PageKey: h.PageKey}}
	c.service = h.serviceOf(x)
	c.options = c.service.options(c.Action)
	c.DataPlane = c.options.DataPlane
	return c
}

func (h *Handler) serviceOf(x *protocol.Exchange) *Service {
	if i := slices.Index(h.models, x.Model); i >= 0 {
		return h.services[i]
	}
	return new(Service)
}

func (h *Handler) identify(r *http.Request, req *query.Request) (context.Context, error) {
	switch {
	case h.Identify != nil:
		return h.Identify(r, req)
	case req.Principal != nil:
		return nil, errors.New("the handler cannot authorize users and roles")
	}
	return authz.With(r.Context(), authz.NewCaller(&authz.Identity{Account: req.Account}, req.Service, nil)), nil
}

func (h *Handler) log() *slog.Logger { return cmp.Or(h.Log, slog.Default()) }
