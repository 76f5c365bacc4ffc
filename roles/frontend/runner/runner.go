// Package runner runs the front end's background work: its own tasks, and the loops and controllers that services
// declare. service.Controller describes the rules that it applies to work for tenants.
package runner

import (
	"context"
	"fmt"
	"runtime/pprof"

	"golang.org/x/sync/errgroup"

	"eucad/api/service"
)

// A Task runs until its context ends. Its error stops the front end.
type Task struct {
	Name string // in that error, in profiles and in stack dumps
	Run  func(context.Context) error
}

// Run runs tasks until all have returned. The first error ends the others.
func Run(ctx context.Context, tasks ...Task) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, t := range tasks {
		g.Go(func() (err error) {
			pprof.Do(ctx, pprof.Labels("task", t.Name), func(ctx context.Context) { err = t.Run(ctx) })
			if err != nil {
				return fmt.Errorf("%s: %w", t.Name, err)
			}
			return nil
		})
	}
	return g.Wait()
}

// Services returns the tasks for the background work of services.
func Services(d service.Deps, services ...service.Service) []Task {
	var tasks []Task
	var controllers []*controller
	for _, s := range services {
		for _, l := range s.Loops {
			tasks = append(tasks, Task{l.Name, func(ctx context.Context) error { return runLoop(ctx, d.DB, l) }})
		}
		for _, declared := range s.Controllers {
			c := newController(d, declared)
			tasks, controllers = append(tasks, Task{c.Name, c.run}), append(controllers, c)
		}
	}
	return append(tasks, Task{"clock", func(ctx context.Context) error { return watchClock(ctx, d.DB, controllers) }})
}
