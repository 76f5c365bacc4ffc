package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"syscall"

	"eucad/api/rds/engine"
)

// Configure implements engine.Engine.
func (e *Engine) Configure(ctx context.Context, s engine.Settings) ([]string, error) {
	// A failure here must not keep waiting commits from being released, nor clients from being shut out.
	err := e.provide(ctx, s)
	if err != nil {
		s.Open = s.Open && e.run.open
	}
	e.expect(s)
	rejected, loadErr := e.load(ctx, s)
	if loadErr != nil {
		return nil, loadErr
	}
	if e.run.open && !s.Open {
		if err := e.exec(ctx, "SELECT pg_terminate_backend(pid, 5000) FROM "+clients); err != nil {
			return nil, fmt.Errorf("disconnect the clients: %w", err)
		}
	}
	e.run.open = s.Open
	if err != nil {
		return nil, err
	}
	if err := e.enforceStandby(ctx); err != nil {
		return nil, err
	}
	return rejected, e.confirmPassword(ctx, s.Standby)
}

// provide gives a primary its roles and its slots.
func (e *Engine) provide(ctx context.Context, s engine.Settings) error {
	if e.isStandby() {
		return nil
	}
	if err := e.setSlots(ctx, s); err != nil {
		return fmt.Errorf("set the replication slots: %w", err)
	}
	return e.setRoles(ctx, s)
}

// load makes the server use the files for s, without the parameters that it refuses.
func (e *Engine) load(ctx context.Context, s engine.Settings) (rejected []string, err error) {
	s.Parameters = maps.Clone(s.Parameters)
	for {
		parameters, unusable := e.parameters(s)
		files := e.files(s, parameters)
		if !maps.Equal(files, e.run.files) {
			if err := e.writeFiles(files); err != nil {
				return nil, err
			}
			refused, err := e.refused(ctx, s)
			if err != nil {
				return nil, err
			}
			if len(refused) > 0 { // an unknown name hides all other errors, so look again
				rejected = append(rejected, refused...)
				maps.DeleteFunc(s.Parameters, func(name, _ string) bool { return slices.Contains(refused, name) })
				continue
			}
			if err := e.reload(ctx); err != nil {
				return nil, err
			}
			e.run.files = files
		}
		return slices.Sorted(slices.Values(append(rejected, unusable...))), nil
	}
}

// refused returns the parameters of s that are wrong in the configuration file.
func (e *Engine) refused(ctx context.Context, s engine.Settings) (names []string, err error) {
	// A valid value that needs a restart is an error too, but the first statement then marks it as pending.
	rows, err := e.query(ctx, e.admin, `SELECT name FROM pg_file_settings WHERE error IS NOT NULL;
		SELECT '+' || name FROM pg_settings WHERE pending_restart`)
	if err != nil {
		return nil, fmt.Errorf("check the parameters: %w", err)
	}
	found := slices.Concat(rows...)
	for name := range s.Parameters {
		if slices.Contains(found, name) && !slices.Contains(found, "+"+name) {
			names = append(names, name)
		}
	}
	return names, nil
}

// reload returns when the main process is loading the files. It accepts no connection before it has finished.
func (e *Engine) reload(ctx context.Context) error {
	e.process.Signal(syscall.SIGHUP)
	err := poll(ctx, func() (bool, error) {
		return e.holds(ctx, "current_setting('rds.generation') = "+literal(decimal(e.generation)))
	})
	if err != nil {
		return fmt.Errorf("reload the configuration: %w", err)
	}
	return nil
}
