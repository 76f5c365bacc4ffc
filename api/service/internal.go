package service

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"reflect"
	"strings"
	"time"

	"eucad/api/authz"
	"eucad/api/protocol"
	"eucad/api/query"
)

// Call runs the action whose input is in, for the principal of ctx. The call is throttled, validated, authorized and
// audited like one from the network, and is a dry run if the current call is. It opens its own transaction.
//
// With an idempotency key, a write is done once, and later calls return its output. The key may be "".
func Call[Out any](ctx context.Context, h *Handler, in any, key string) (*Out, error) {
	out, err := h.call(ctx, in, key)
	if lazy, ok := out.(query.Lazy); ok {
		out = lazy.Wire()
	}
	typed, ok := out.(*Out)
	if err == nil && !ok {
		err = fmt.Errorf("the output for a %T is a %T, not a %T", in, out, typed)
	}
	return typed, err
}

func (h *Handler) call(ctx context.Context, in any, key string) (any, error) {
	start, outer := time.Now(), query.FromContext(ctx)
	if authz.From(ctx) == nil || outer.Account == "" {
		return nil, authz.ErrNoPrincipal
	}
	s, action := h.find(reflect.TypeOf(in))
	switch {
	case s == nil:
		return nil, fmt.Errorf("no action takes a %T", in)
	case key != "" && !s.Actions[action].idempotent:
		return nil, fmt.Errorf("%s:%s opens its own transactions, and so takes no idempotency key", s.Name, action)
	}
	c := h.newCall(protocol.Internal(protocol.NewID(), s.Model, action, in))
	c.Account, c.AccessKeyID, c.Principal = outer.Account, outer.AccessKeyID, outer.Principal
	c.RemoteAddr, c.origin, c.key = outer.RemoteAddr, outer.Service, key
	out, err := h.run(authz.Via(ctx, c.origin), c)
	if err != nil {
		h.failed(c, err)
	}
	if h.Done != nil { // CloudTrail names the calling service in the user agent
		r := &http.Request{URL: &url.URL{}, Header: http.Header{"User-Agent": {c.origin + ".amazonaws.com"}}}
		h.Done(r.WithContext(ctx), &c.Request, time.Since(start))
	}
	return out, err
}

func (h *Handler) find(input reflect.Type) (*Service, string) {
	action := strings.TrimSuffix(input.Elem().Name(), "Input")
	for _, s := range h.services {
		if s.Actions[action].input == input {
			return s, action
		}
	}
	return nil, ""
}

// IsInternal reports whether the current call comes from Call.
func IsInternal(ctx context.Context) bool { return callOf(ctx).origin != "" }
