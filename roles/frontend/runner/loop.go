package runner

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"eucad/api/service"
	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/module/deletion"
)

// runLoop runs a loop of a service until ctx ends.
func runLoop(ctx context.Context, db *store.DB, l service.Loop) error {
	c := db.Clock()
	if l.RealTime {
		c = clock.System
	}
	run := loop.New(c, db.Troubles(), l.Name, l.Every, func(ctx context.Context) error {
		return recovering(func() error { return l.Do(ctx) })
	})
	if l.Until != nil {
		run = loop.Until(c, db.Troubles(), l.Name, l.Every, recoveringPass(l.Until))
	}
	written := db.Watch(l.On...)
	return run.WakeOn(l.Wake).RunOn(deletion.Automatic(ctx), func() <-chan struct{} { return written })
}

// recovering turns a panic into an error. Services evaluate tenants' stored rules, so a panic would otherwise stop the
// front end again after each restart.
func recovering(do func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	return do()
}

func recoveringPass(pass func(context.Context) (time.Time, error)) func(context.Context) (time.Time, error) {
	return func(ctx context.Context) (next time.Time, err error) {
		err = recovering(func() (err error) {
			next, err = pass(ctx)
			return err
		})
		return next, err
	}
}
