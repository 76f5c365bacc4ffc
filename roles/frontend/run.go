package frontend

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/api/admin"
	"eucad/roles/config"
	"eucad/roles/frontend/periodic"
	"eucad/roles/frontend/runner"
	"eucad/roles/loop"
)

// lastUploadTime limits how long an unreachable S3 backend can delay a handover.
const lastUploadTime = 5 * time.Second

// Run serves until ctx ends, and then lets answers under way finish.
func (f *FrontEnd) Run(ctx context.Context) error {
	servers, err := f.Sockets.Tasks(f.Endpoint(), f.web.Handler, f.Admin(), f.admin.Metrics)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	if f.Hosts.HasPeers() && f.opt.Group == nil {
		ctx = endsAfter(ctx, g, func(ctx context.Context) error { // its goodbye takes longer than the rest of a restart
			return runner.Run(ctx, runner.Task{Name: "gossip", Run: f.Hosts.Gossip})
		})
	}
	context.AfterFunc(ctx, f.EndPolls)
	for _, task := range slices.Concat(servers, f.controllerTasks(), f.operatorTasks(), f.serviceTasks(), f.gate.Tasks(),
		f.Endpoints.Tasks(f.Hosts.WhileLeading), f.Pools.Tasks(), f.Disks.Tasks(), f.backups.Tasks(), f.Hosts.Tasks(),
		f.web.Tasks()) {
		g.Go(func() error { return runner.Run(ctx, task) }) // singly, so that the rest outlasts the goodbye if one fails
	}
	defer f.backups.Log.Start(ctx)() // it ends after the last write
	slog.Info("ready", "endpoint", f.cfg.Endpoint)
	err = g.Wait()
	f.gate.Trail.Flush()
	if errors.Is(err, config.ErrRestart) { // a migration has paused the writers
		return err
	}
	if err := f.Series.Stop(context.WithoutCancel(ctx)); err != nil {
		slog.Warn("the last minutes of metrics were not stored", "err", err)
	}
	f.deliverLastLogs(context.WithoutCancel(ctx))
	if err := f.Books.Note(context.WithoutCancel(ctx), true); err != nil {
		slog.Warn("the last minute of S3 usage was not recorded", "err", err)
	}
	return err
}

func (f *FrontEnd) controllerTasks() []runner.Task {
	tasks := []runner.Task{
		{Name: "control", Run: f.Control.Run},
		{Name: "plans", Run: f.Sender.Run},
		{Name: "rescue", Run: f.Rescuer.Run},
		{Name: "consolidation", Run: f.Rescuer.Consolidate},
		{Name: "load balancers", Run: f.Balancing.Run},
		{Name: "deletion watch", Run: f.deletions.Run},
		{Name: "volumes", Run: f.keeper.Run},
		{Name: "orphans", Run: f.locator.Manager.Reconcile},
		{Name: "guest location", Run: f.locator.Run},
		{Name: "local disk migration", Run: f.migrator.Run},
		{Name: "metric collection", Run: f.collector.Run},
		{Name: "periodic metrics", Run: periodic.New(f.db, f.Series, f.objects.Store, f.Books.Prices).Run},
	}
	for _, k := range f.upkeep {
		tasks = append(tasks, runner.Task{Name: "upkeep of " + string(k.DB.Name),
			Run: func(ctx context.Context) error { return k.Run(ctx, f.wakeControl.Wake) }})
	}
	return tasks
}

func (f *FrontEnd) operatorTasks() []runner.Task {
	closed := loop.New(f.db.Clock(), f.db.Troubles(), "closed accounts", time.Hour, f.admin.DeleteClosedAccounts)
	indexes := loop.New(f.db.Clock(), f.db.Troubles(), "report indexes", admin.IndexEvery, f.admin.UpdateIndexes)
	return []runner.Task{
		{Name: "capacity", Run: f.capacity.Run},
		{Name: "checkups", Run: f.admin.RunCheckups},
		{Name: "closed accounts", Run: closed.Run},
		{Name: "database migration", Run: f.databases.run},
		{Name: "notifications", Run: f.notifier.Run},
		{Name: "report indexes", Run: indexes.Run},
		{Name: "restore cleanup", Run: f.restorer.Clean},
		{Name: "tenant restores", Run: f.restores.Run},
		{Name: "self-test cleanup", Run: f.tester.Clean},
	}
}

func (f *FrontEnd) serviceTasks() []runner.Task {
	tasks := append(runner.Services(f.deps, f.services...),
		runner.Task{Name: "instance streams", Run: f.streams.Run}, runner.Task{Name: "SSM agents", Run: f.agents.Run})
	tasks = append(append(tasks, f.functions.tasks()...), runner.Task{Name: "databases", Run: f.rds.Run})
	if f.hostKey != nil {
		tasks = append(tasks, runner.Task{Name: "serial SSH",
			Run: func(ctx context.Context) error { return f.streams.ServeSSH(ctx, f.Sockets.SSH, f.hostKey) }})
	}
	return tasks
}

// endsAfter runs first in g until ctx ends, and returns a context that ends when first has returned.
func endsAfter(ctx context.Context, g *errgroup.Group, first func(context.Context) error) context.Context {
	later, end := context.WithCancel(context.WithoutCancel(ctx))
	g.Go(func() error {
		defer end()
		return first(ctx)
	})
	return later
}

// deliverLastLogs delivers the S3 access logs at a stop, and hands the end of the audit trail and of flow
// logs to the next leader.
func (f *FrontEnd) deliverLastLogs(ctx context.Context) {
	if f.opt.Term != nil {
		var cancel func()
		ctx, cancel = context.WithTimeout(ctx, lastUploadTime)
		defer cancel()
	}
	if err := f.objects.DeliverLogs(ctx); err != nil { // first, because they are only in memory
		slog.Warn("the last S3 access log records were not delivered", "err", err)
	}
	if f.opt.Term == nil || f.opt.Term.Context().Err() != nil {
		return
	}
	if err := errors.Join(f.gate.Trail.Upload(ctx), f.FlowLogs.Finish(ctx)); err != nil {
		slog.Warn("the last audit events or flow log records stay on this host until it leads again", "err", err)
	}
}
