package frontend

import (
	"context"
	"log/slog"
	"net"
	"net/http"

	"eucad/net/guard"
	"eucad/roles/config"
	"eucad/store/base/metric"
	"eucad/store/base/trouble"
)

// gauges tells how the cloud is, and this host.
func (f *FrontEnd) gauges(ctx context.Context, set metric.Set) {
	set(metric.Queue, float64(f.db.Waiting()), "writes")
	f.trafficGauges(set)
	if f.opt.Gauges != nil {
		f.opt.Gauges(set)
	}
	if last, err := f.lastBackup(ctx); err == nil && last.Problem() != "" {
		set(metric.LastFullBackup, 0)
	} else if err == nil {
		set(metric.LastFullBackup, float64(max(0, last.Made.Unix())))
	}
	for place, lag := range f.log.Lags() {
		set(metric.LogLag, lag.Seconds(), place)
	}
	if err := f.admin.Gauges(ctx, set); err != nil && ctx.Err() == nil {
		slog.Warn("cannot collect the cloud's metrics", "err", err)
	}
	if err := f.admin.SLAGauges(ctx, set); err != nil && ctx.Err() == nil {
		slog.Warn("cannot collect the service-level metrics", "err", err)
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

// ServeMetrics serves them to whoever reaches an address, until ctx ends; "" is none. An address that
// can't be had is no reason for guests to be without their eucad.
func ServeMetrics(ctx context.Context, addr string, troubles *trouble.List, metrics http.Handler) error {
	if addr == "" {
		return nil
	}
	l, err := net.Listen("tcp", addr)
	if err != nil {
		troubles.Set("the metrics listener", err, "choose another address for --metrics")
		return nil
	}
	mux, door := http.NewServeMux(), guard.New()
	mux.Handle("GET /metrics", metrics)
	return serve(ctx, door.Server(mux), door.Listen(l, guard.Source))
}
