package lead

import (
	"context"
	"log/slog"

	"eucad/api/admin"
	"eucad/roles/frontend/notify"
	"eucad/store/base/clock"
)

// reportOutages notifies the operator while no front end leads, such as when the database is down. The leader sends
// all other notifications.
func (m *member) reportOutages(ctx context.Context) {
	n, err := notify.New(notify.Options{Config: m.cfg.Notifications, Cloud: notify.CloudName(m.cfg), Clock: clock.System,
		Troubles: m.troubles, Findings: m.outageFindings})
	if err == nil {
		err = n.Run(ctx)
	}
	if err != nil && ctx.Err() == nil {
		slog.Error("cannot notify the operator of outages", "err", err)
	}
}

func (m *member) outageFindings(context.Context) (_ []admin.Finding, complete bool) {
	rt := m.router.current()
	if rt.term != nil || rt.leader != nil && rt.outage == nil {
		return nil, true
	}
	what := "no front end leads, so all API calls fail"
	if rt.outage != nil {
		what += ": " + rt.outage.Error()
	}
	return []admin.Finding{{Host: m.name, Key: "leader", What: what,
		Fix: "check PostgreSQL, and run eucad status on this front end; guests keep running"}}, true
}
