package query

import (
	"context"
	"errors"
	"net/http"

	"eucad/api/sigv4"
)

// identify records who made a request, and returns the context in which it runs.
func (h *Handler) identify(r *http.Request, req *Request, who sigv4.Identity) (context.Context, error) {
	req.Account, req.AccessKeyID, req.Principal = who.AccountID, who.AccessKeyID, who.Principal
	req.authorizer = h.Authorize
	if who.Principal != nil && (h.Identify == nil || h.Authorize == nil) { // or it would act as the root user
		return nil, errors.New("the handler cannot authorize users and roles")
	}
	if h.Identify == nil {
		return r.Context(), nil
	}
	return h.Identify(r, req)
}

// authorize asks Handler.Authorize about the current call. It passes on the decoded input, so that
// the decision and the action cannot read a request differently.
func authorize(ctx context.Context, input any) error {
	r := FromContext(ctx)
	if r.authorizer == nil {
		return nil
	}
	return r.authorizer(ctx, r, input)
}
