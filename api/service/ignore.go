package service

import (
	"context"
	"log/slog"
	"sync"

	"eucad/api/query"
)

var warned sync.Map // of account, action and parameter

// Ignore accepts a parameter that has no effect, because a release accepted it. If it is given, the log gets a warning,
// once for each account and action: AWS's protocols cannot warn the caller. The name must be a constant.
func Ignore(ctx context.Context, name string, given bool) {
	if given {
		r := query.FromContext(ctx)
		WarnIgnored(r.Account, r.Action, name)
	}
}

// WarnIgnored is Ignore for a request outside the pipeline.
func WarnIgnored(account, action, name string) {
	if _, seen := warned.LoadOrStore([3]string{account, action, name}, true); !seen {
		slog.Warn("a request has a parameter without effect", "account", account, "action", action, "parameter", name)
	}
}
