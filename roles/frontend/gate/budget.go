package gate

import (
	"cmp"
	"log/slog"
	"strings"
	"sync"
	"time"

	"eucad/api/query"
	"eucad/api/s3"
	"eucad/api/service"
	"eucad/store/base/budget"
	"eucad/store/base/metric"
	"eucad/store/cloud"
)

func newBudget() *budget.Budget {
	return budget.New(func(account string, d time.Duration) {
		metric.BudgetWait.WithLabelValues(account).Add(d.Seconds())
		noteContention()
	})
}

// A throttleLog shows the operator which accounts are throttled.
type throttleLog struct {
	logged sync.Map // account → the minute of its last warning
}

func (l *throttleLog) note(req *query.Request) {
	if req.Code != cloud.TooManyCalls && req.Code != s3.SlowDown && !strings.Contains(req.Code, "Throttl") {
		return
	}
	account, minute := cmp.Or(req.Account, service.Anonymous), time.Now().Unix()/60
	metric.Throttled.WithLabelValues(account).Inc()
	if last, _ := l.logged.Swap(account, minute); last != minute {
		slog.Warn("account throttled", "account", account, "action", cloud.Clip(req.Action), "code", req.Code)
	}
}
