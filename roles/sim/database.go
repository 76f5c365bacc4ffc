package sim

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"golang.org/x/sync/errgroup"

	"eucad/roles/frontend"
	"eucad/roles/frontend/lead"
	"eucad/store/sql/postgres"
)

const (
	frontEndName = "sim"
	resignTime   = 5 * time.Second
)

// lead runs the front end on Config.Database as production does, with an election, until ctx ends.
func (c *Cloud) lead(ctx context.Context) error {
	start := func(ctx context.Context, f *frontend.FrontEnd) (stop func() error, _ error) {
		hosts, life := c.Hosts(), &frontEnd{FrontEnd: f}
		if err := errors.Join(f.Disks.RecordNeverStored(ctx), c.register(ctx, f, hosts)); err != nil {
			return nil, err
		}
		c.connect(life, hosts)
		return func() error {
			c.disconnect()
			life.calls.Wait()
			return nil
		}, nil
	}
	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return c.Wait(ctx) })
	g.Go(func() error {
		return lead.Run(ctx, c.opt.Config, lead.Options{FrontEnd: c.frontEndOptions(), Start: start})
	})
	return g.Wait()
}

// takeOver starts a term without an election. It returns nil for a cloud in SQLite.
func (c *Cloud) takeOver(ctx context.Context) (_ *postgres.Term, err error) {
	cfg, db := c.opt.Config, c.opt.Database
	if cfg.Database == "" {
		return nil, nil
	}
	if db == nil {
		if db, err = postgres.Parse(cfg.Database, cfg.DatabasePasswordFile); err != nil {
			return nil, err
		}
	}
	e := db.Election()
	defer e.Close()
	seen, err := e.Leader(ctx)
	if err != nil {
		return nil, err
	}
	return e.TakeOver(ctx, seen, frontEndName, "")
}

// resign ends a term of takeOver, which may be nil.
func resign(t *postgres.Term) {
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), resignTime)
	defer cancel()
	e := t.Database().Election()
	defer e.Close()
	if err := e.Resign(ctx, t); err != nil {
		slog.Debug("cannot resign; the next start takes over anyway", "err", err)
	}
}
