package query

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"eucad/store/cloud"
)

// Call runs an action of a Query API in this process, as the caller of the request in ctx.
// The call is admitted, validated and audited like one from the network, and it is a dry run
// if that request is. Never call it inside a transaction: it opens its own.
func (h *Handler) Call(ctx context.Context, service, action string, params url.Values) (out Output, err error) {
	outer := FromContext(ctx)
	if outer.Account == "" {
		return nil, fmt.Errorf("call %s:%s: the context has no caller", service, action)
	}
	i := slices.IndexFunc(h.Services, func(s *Service) bool { return s.Name == service })
	if i < 0 {
		return nil, fmt.Errorf("call %s:%s: no Query API has that name", service, action)
	}
	svc := h.Services[i]
	req := &Request{ID: newRequestID(), Service: service, Action: action, Version: svc.Version, Known: svc.Known[action],
		Account: outer.Account, AccessKeyID: outer.AccessKeyID, Principal: outer.Principal, RemoteAddr: outer.RemoteAddr,
		pageKey: h.PageKey}
	if h.Done != nil {
		// CloudTrail names the calling service in the user agent.
		r := &http.Request{URL: &url.URL{}, Header: http.Header{"User-Agent": {outer.Service + ".amazonaws.com"}}}
		defer func(start time.Time) {
			if req.Code = cloud.FaultCode(err); err != nil && req.Code == "" {
				req.Code = "InternalError"
			}
			if f, ok := errors.AsType[*cloud.Fault](err); ok {
				req.Refusal = Refusal(f)
			}
			h.Done(r.WithContext(ctx), req, time.Since(start))
		}(time.Now())
	}
	form := url.Values{}
	maps.Copy(form, params)
	if DryRun(ctx) {
		form.Set("DryRun", "true")
	}
	ps, err := parseForm(nil, form.Encode())
	if err != nil {
		return nil, err
	}
	if err := sortParams(ps); err != nil {
		return nil, err
	}
	return h.run(ctx, req, svc, ps)
}
