package balancing

import (
	"context"

	"eucad/api/service"
	"eucad/net/balancer"
	"eucad/store"
	"eucad/store/module/elb"
)

// Functions calls the Lambda functions that are targets, for the hosts of load balancer nodes.
type Functions struct {
	DB *store.DB

	// Invoke checks the function's policy.
	Invoke func(ctx context.Context, group service.Source, function, trace string, event []byte) balancer.Result
}

// Call makes a call that a host has relayed, if that host runs a node which forwards to the function.
func (f *Functions) Call(ctx context.Context, host string, c balancer.Call) balancer.Result {
	var t elb.Target
	var ok bool
	err := f.DB.Read(ctx, func(rx store.Rx) (err error) {
		t, ok, err = elb.FindFunction(ctx, rx, host, &c)
		return err
	})
	switch {
	case err != nil: // eucad doctor reports the store, and clients must not flood the log
		return balancer.Result{Failure: balancer.ServiceFailed}
	case !ok: // also while a node's plan is out of date
		return balancer.Result{Failure: balancer.FunctionDenied}
	case len(c.Event) > balancer.MaxEvent:
		return balancer.Result{Failure: balancer.RequestTooLarge}
	}
	group := service.Source{Service: elb.Principal, Account: t.AccountID, ARN: t.Group}
	return f.Invoke(ctx, group, t.Function, c.Trace, c.Event)
}
