package service

import (
	"context"
	"time"

	"eucad/net/stale"
	"eucad/store/base/budget"
)

// lastPollTime is how long a poll waits after EndPolls. With no wait at all, clients would spin during a slow handover.
const lastPollTime = 100 * time.Millisecond

// EndPolls cuts long polls short from now on, so that they delay neither a handover nor a shutdown.
func (h *Handler) EndPolls() { h.endPolls() }

// Polling returns the context in which the current call may wait for something to return. It ends when the client has
// gone, and with EndPolls. Call stop once, before the action returns.
func Polling(ctx context.Context) (wait context.Context, stop func()) {
	budget.Idle(ctx)
	c := callOf(ctx)
	c.response.Release()
	if c.client == nil {
		return context.WithCancel(ctx)
	}
	if c.polls.Err() != nil {
		return context.WithTimeout(ctx, lastPollTime)
	}
	wait, cancel := context.WithCancel(ctx)
	forgetServer, forgetClient := context.AfterFunc(c.polls, cancel), stale.AfterGone(c.client, cancel)
	return wait, func() {
		forgetServer()
		forgetClient()
		cancel()
	}
}
