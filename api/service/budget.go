package service

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	"eucad/net/stale"
	"eucad/store/base/budget"
	"eucad/store/cloud"
)

// Anonymous is the account whose budget all unsigned requests share.
const Anonymous = "anonymous"

// OverBudget is the message of the throttling error for budget.ErrExceeded.
const OverBudget = "Rate exceeded. This account is using its whole share of the cloud's memory and CPU time. " +
	"Send fewer or smaller requests at once, read their responses promptly, and try again."

// graceTime lets a quick call finish without finding out whether its client has gone, or has only stopped sending.
const graceTime = 20 * time.Millisecond

// watchClient calls gone if the client of a request leaves. Call stop once, before the response begins.
func watchClient(client context.Context, gone func()) (stop func()) {
	stopping := make(chan struct{}) // closed once the watcher has stopped
	forget := context.AfterFunc(client, func() {
		defer close(stopping)
		select {
		case <-stopping:
		case <-time.After(graceTime):
			defer stale.AfterGone(client, gone)()
			<-stopping
		}
	})
	return func() {
		if !forget() {
			stopping <- struct{}{}
			<-stopping
		}
	}
}

// onlyReads reports whether an action can be interrupted anywhere. Others stop only where they use the budget.
func onlyReads(action string) bool {
	for _, verb := range [...]string{
		"Describe", "Filter", "Get", "List", "Lookup", "Search", "Simulate", "Test", "Validate",
	} {
		if strings.HasPrefix(action, verb) {
			return true
		}
	}
	return false
}

// budgetFault explains why the budget has ended a call from the network. Other errors stay as they are.
func (c *call) budgetFault(ctx context.Context, err error) error {
	switch {
	case err == nil || cloud.FaultCode(err) != "":
	case errors.Is(err, budget.ErrExceeded), errors.Is(err, context.DeadlineExceeded) && budget.Spent(ctx) > time.Second:
		return c.service.fault(cmp.Or(c.service.Codes.Throttled, cloud.TooManyCalls), OverBudget)
	case errors.Is(err, context.Canceled) && c.client.Err() != nil:
		return cloud.Faultf(cloud.Unavailable, stale.Message)
	}
	return err
}
