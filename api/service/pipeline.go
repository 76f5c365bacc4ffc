package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"runtime/debug"

	"eucad/api/authz"
	"eucad/api/protocol"
	"eucad/api/query"
	"eucad/store/base/budget"
	"eucad/store/cloud"
)

// A call is a Request on its way through the pipeline.
type call struct {
	query.Request
	exchange *protocol.Exchange
	service  *Service
	options  Options
	input    any

	clientToken string
	origin, key string // of an internal call: the service that makes it, and its idempotency key
	hooks       Hooks

	client, polls context.Context // of a call from the network; see Polling
	host          string
	secure        bool

	response *budget.Response // of a call from the network
	unsized  bool             // its answer is being built without a reservation, and can be built again

	paged    bool
	nextPage *string
}

type callKey struct{}

func callOf(ctx context.Context) *call {
	if c, ok := ctx.Value(callKey{}).(*call); ok {
		return c
	}
	return &call{service: new(Service)}
}

// run takes a call whose caller is in ctx through the rest of the pipeline. A panic costs only this call.
func (h *Handler) run(ctx context.Context, c *call) (out any, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	x := c.exchange
	if x.Form, err = x.Form.Normalize(c.options.KeepEmpty); err != nil {
		return nil, err
	}
	action, ok := c.service.Actions[c.Action]
	if !ok {
		return h.listNothing(ctx, c)
	}
	if err := h.admit(ctx, c); err != nil {
		return nil, err
	}
	dry, err := x.Form.DryRun()
	if err = cmp.Or(err, c.decode(action.input)); err != nil {
		return nil, err
	}
	dry = dry || query.DryRun(ctx)
	ctx = query.WithRequest(context.WithValue(ctx, callKey{}, c), &c.Request, dry)
	if c.service.ResourcePolicies || authz.Restricted(ctx) {
		// The declaration gets the decoded input, so that it cannot read the request differently from the action.
		if err := c.service.Permissions.Run(ctx, c.Action, c.input); err != nil {
			return nil, err
		}
	}
	out, err = c.build(ctx, action)
	switch {
	case dry && (err == nil || errors.Is(err, cloud.ErrDryRun)):
		return nil, dryRunSucceeded()
	case err != nil:
		return nil, err
	}
	if out = orEmpty(out); c.paged {
		if c.nextPage != nil { // an API may end its listings with an empty token
			*protocol.Member[string](out, "page-token") = c.nextPage
		}
		*protocol.Member[bool](out, "truncated") = new(c.nextPage != nil)
	}
	return out, nil
}

func dryRunSucceeded() error {
	return cloud.Faultf("DryRunOperation", "Request would have succeeded, but DryRun flag is set.")
}

// admit applies the limits on a call's size and rate.
func (h *Handler) admit(ctx context.Context, c *call) error {
	if c.origin == "" && int64(len(c.exchange.Body)) > c.options.MaxBody {
		return tooLarge(c.options.MaxBody)
	}
	if c.Params, c.Rate = c.exchange.Form, c.options.Rate; h.Admit == nil {
		return nil
	}
	err := h.Admit(ctx, &c.Request)
	// Other services need to know only one code.
	if f, ok := errors.AsType[*cloud.Fault](err); ok && f.Code == cloud.TooManyCalls && c.origin == "" {
		return c.service.fault(cmp.Or(c.service.Codes.Throttled, f.Code), f.Msg)
	}
	return err
}

// decode reads and validates the call's input.
func (c *call) decode(input reflect.Type) error {
	c.input = reflect.New(input.Elem()).Interface()
	if _, ec2 := c.input.(query.Input); ec2 { // its model has no constraints
		c.clientToken = cmp.Or(c.Param("ClientToken"), c.Param("SpotFleetRequestConfig.ClientToken"))
		if len(c.clientToken) > c.options.MaxClientToken {
			return cloud.Faultf("InvalidParameterValue", "The client token '%s' is longer than %d characters",
				cloud.Clip(c.clientToken), c.options.MaxClientToken)
		}
		return c.exchange.Decode(c.input)
	}
	c.exchange.SkipUnknown = c.options.FromAgent
	if err := c.exchange.Decode(c.input); err != nil {
		return err
	}
	if v := protocol.Validate(c.input); v != nil && v.Unsupported {
		return c.service.fault(c.service.Codes.Unsupported, v.Message())
	} else if v != nil {
		return c.service.fault("", v.Message())
	}
	if c.Params == nil {
		protocol.Strings(c.input, func(name, value string) { c.Note(name, value) })
	}
	c.clientToken = query.Val(*protocol.Member[string](c.input, "client-token"))
	return nil
}

// failed records a call's error, and returns what the caller may know of it.
func (h *Handler) failed(c *call, err error) *cloud.Fault {
	f, ok := errors.AsType[*cloud.Fault](err)
	if c.hooks.Redact != nil {
		err = errors.New(c.hooks.Redact(err.Error()))
	}
	if !ok {
		h.log().Error("call failed", "req", c.ID, "account", c.Account, "action", c.Action, "err", err)
		f = c.exchange.InternalFault()
	} else if f.Detail != "" {
		h.log().Info("call refused", "req", c.ID, "account", c.Account, "action", c.Action, "err", err)
	}
	c.Code, c.Refusal = f.Code, query.Refusal(f)
	return f
}
