package lambda

import (
	"cmp"
	"context"

	"eucad/api/messaging"
	"eucad/api/protocol"
	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/base/budget"
	"eucad/store/cloud"
)

var targetFailures = map[string]balancer.Failure{
	cloud.AccessDeniedJSON: balancer.FunctionDenied,
	notFound:               balancer.FunctionMissing,
	tooManyRequests:        balancer.FunctionThrottled,
}

// InvokeTarget calls a function for a load balancer's target group, if its policy allows that.
func (h *HTTP) InvokeTarget(
	ctx context.Context, group service.Source, function, trace string, event []byte,
) balancer.Result {
	ctx, work := h.begin(h.s.AsService(ctx, group), group.Account)
	defer work.End()
	c := call{requestID: protocol.NewID(), trace: messaging.TraceHeader(trace), payload: event}
	err := cmp.Or(h.admit(ctx, group.Account), budget.Hold(ctx, int64(len(event))))
	if err == nil {
		err = h.s.DB.Read(ctx, func(rx store.Rx) (err error) {
			c.snapshot, err = h.s.resolve(ctx, rx, function, "")
			return err
		})
	}
	var result *outcome
	if err == nil {
		result, err = h.run(ctx, c)
	}
	switch {
	case err != nil:
		code := h.fault(err).Code
		return balancer.Result{Failure: cmp.Or(targetFailures[code], balancer.Failure("Lambda"+code))}
	case result.Failed:
		return balancer.Result{Failure: balancer.FunctionFailed}
	case len(result.Payload) > balancer.MaxFunctionBody:
		return balancer.Result{Failure: balancer.ResponseTooLarge}
	}
	return balancer.Result{Payload: result.Payload}
}
