package postgres

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"eucad/api/rds/engine"
)

var errExited = errors.New("PostgreSQL has exited")

// Start implements engine.Engine.
func (e *Engine) Start(ctx context.Context, s engine.Settings) error {
	if e.Running() {
		return nil
	}
	return e.start(ctx, s, false)
}

// start with restore makes a standby apply the log that it has, and become a primary.
func (e *Engine) start(ctx context.Context, s engine.Settings, restore bool) error {
	for {
		err := e.launch(ctx, s, restore)
		if err == nil {
			err = e.provide(ctx, s)
		}
		if err == nil {
			return nil
		}
		e.Kill()
		if !errors.Is(err, errExited) || !e.outgrown() {
			return err
		}
	}
}

// launch starts the server, and waits until it answers.
func (e *Engine) launch(ctx context.Context, s engine.Settings, restore bool) error {
	e.Kill() // the sessions of a main process that has crashed
	if err := e.prepare(ctx, s, restore); err != nil {
		return err
	}
	log, err := e.openTextLog()
	if err != nil {
		return err
	}
	defer log.Close()
	output := e.followTextLog()
	c := e.host.Command(context.WithoutCancel(ctx), filepath.Join(e.host.Pack, "bin/postgres"),
		"-D", e.data(""), "--config-file="+e.runFile(configFile))
	c.Env = append(c.Env, "LOCPATH=/usr/lib/locale:"+filepath.Join(e.host.Pack, "lib/locale"),
		"LD_LIBRARY_PATH="+filepath.Join(e.host.Pack, "lib/x86_64-linux-gnu")) // of a pack from Debian
	c.Stdout, c.Stderr = log, log
	if err := e.process.Start(c); err != nil {
		return err
	}
	if restore {
		if err = e.awaitStatus(ctx, "standby"); err == nil {
			err = e.askToPromote()
		}
	}
	if err == nil {
		err = e.awaitStatus(ctx, "ready")
	}
	if errors.Is(err, errExited) {
		return fmt.Errorf("%w: %s", err, lastMessages(output.read()))
	}
	if err != nil {
		return err
	}
	_, err = e.query(ctx, e.watch, "")
	return errors.Join(err, e.exec(ctx, ""))
}

// prepare writes the configuration of a new run.
func (e *Engine) prepare(ctx context.Context, s engine.Settings, restore bool) error {
	e.run = run{started: s, open: s.Open}
	e.admin.reset(ctx, s.Port)
	e.watch.reset(ctx, s.Port)
	var limits map[string]string
	switch {
	case restore: // without queries, recovery is quicker and ignores the old primary's limits
		e.run.pinned = map[string]string{"hot_standby": "off"}
	case e.isStandby():
		c, err := e.readControl()
		if err != nil {
			return err
		}
		wanted, _ := e.parameters(s)
		e.run.pinned = c.exceeding(wanted)
		limits, _ = e.parameters(s)
	}
	e.mu.Lock()
	e.replica, e.standby = replica{limits: limits, source: s.Source, log: e.followTextLog()}, nil
	if s.Standby != "" {
		e.standby = &standby{name: s.Standby, enforced: true}
	}
	e.mu.Unlock()

	// After a reboot, the process that these files name may be another.
	for _, lock := range []string{e.data(pidFile), e.runFile(fmt.Sprintf(".s.PGSQL.%d.lock", s.Port))} {
		if err := os.RemoveAll(lock); err != nil {
			return err
		}
	}
	parameters, rejected := e.parameters(s)
	if len(rejected) > 0 {
		return fmt.Errorf("invalid parameters: %s", strings.Join(rejected, ", "))
	}
	files := e.files(s, parameters)
	if err := e.writeFiles(files); err != nil {
		return err
	}
	e.run.files = files
	return nil
}

// awaitStatus reads the main process's status from its file, as pg_ctl does. Each attempt to connect would cost a
// process.
func (e *Engine) awaitStatus(ctx context.Context, status string) error {
	const line = 7
	return poll(ctx, func() (bool, error) {
		if !e.Running() {
			return false, errExited
		}
		text, _ := os.ReadFile(e.data(pidFile)) // it may not exist yet
		lines := strings.Split(string(text), "\n")
		return len(lines) > line && strings.TrimSpace(lines[line]) == status, nil
	})
}

// Promote implements engine.Engine.
func (e *Engine) Promote(ctx context.Context) error {
	if e.isStandby() {
		if err := e.askToPromote(); err != nil {
			return err
		}
	}
	return poll(ctx, func() (bool, error) { return e.holds(ctx, "NOT pg_is_in_recovery()") })
}

// askToPromote does what pg_ctl promote does.
func (e *Engine) askToPromote() error {
	if err := os.WriteFile(e.data(promoteFile), nil, 0o644); err != nil {
		return err
	}
	e.process.Signal(syscall.SIGUSR1)
	return nil
}
