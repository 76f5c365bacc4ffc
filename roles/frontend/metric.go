package frontend

import (
	"context"
	"log/slog"
	"net/http"

	"eucad/roles/config"
	"eucad/store/base/metric"
	"eucad/store/base/trouble"
)

// gauges tells how the cloud is, and this host.
func (f *FrontEnd) gauges(ctx context.Context, set metric.Set) {
	set(metric.Queue, float64(f.db.Waiting()), "writes")
	f.trafficGauges(set)
	f.admin.CapacityGauges(set)
	f.admin.FindingGauges(ctx, set)
	set(metric.NotificationsWaiting, float64(f.notifier.Waiting()))
	if f.opt.Gauges != nil {
		f.opt.Gauges(set)
	}
	if last, err := f.backups.Last(ctx); err == nil && last.Problem() != "" {
		set(metric.LastFullBackup, 0)
	} else if err == nil {
		set(metric.LastFullBackup, float64(max(0, last.Made.Unix())))
	}
	for place, lag := range f.backups.Log.Lags() {
		set(metric.LogLag, lag.Seconds(), place)
	}
	if err := f.admin.Gauges(ctx, set); err != nil && ctx.Err() == nil {
		slog.Warn("cannot collect the cloud's metrics", "err", err)
	}
	if err := f.admin.SLAGauges(ctx, set); err != nil && ctx.Err() == nil {
		slog.Warn("cannot collect the service-level metrics", "err", err)
	}
}

func (f *FrontEnd) trafficGauges(set metric.Set) {
	for _, k := range f.upkeep {
		up := 0.0
		if k.DB.Up() {
			up = 1
		}
		set(metric.DatabaseUp, up, string(k.DB.Name))
		set(metric.DatabaseBytes, float64(k.DB.Size()), string(k.DB.Name))
	}
}

// Metrics returns the handler of /metrics of a host, whatever its roles.
func Metrics(troubles *trouble.List, look func(context.Context, metric.Set)) http.Handler {
	return metric.Handler(func(ctx context.Context, set metric.Set) {
		set(metric.Build, 1, config.Version)
		set(metric.Troubles, float64(len(troubles.All())))
		look(ctx, set)
	})
}
