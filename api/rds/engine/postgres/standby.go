package postgres

import (
	"context"
	"fmt"

	"eucad/api/rds/engine"
)

// A standby is what a primary knows of Settings.Standby. Engine.mu guards all but its name.
type standby struct {
	name     string
	enforced bool // no commit is reported without it any more

	// The log's end when the process sender was first seen to serve it while it was enforced. Every commit that it has
	// not confirmed itself lies before that.
	sender string
	needed uint64
}

// enforceStandby returns when all commits wait for a new standby.
//
// Whether they wait depends on a flag in shared memory, not on their own session's parameters. The checkpointer sets it
// when it reloads the configuration, which it may put off for long, but not beyond the end of a checkpoint.
func (e *Engine) enforceStandby(ctx context.Context) error {
	e.mu.Lock()
	s := e.standby
	done := s == nil || s.enforced
	e.mu.Unlock()
	if done {
		return nil
	}
	// Once a second reload has begun, the first has been signalled to every process.
	if err := e.writeFiles(map[string]string{configFile: e.run.files[configFile]}); err != nil {
		return err
	}
	if err := e.reload(ctx); err != nil {
		return err
	}
	if err := e.exec(ctx, "CHECKPOINT; CHECKPOINT"); err != nil {
		return fmt.Errorf("make commits wait for the standby: %w", err)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	s.enforced = true
	return nil
}

func (e *Engine) describeStandby(ctx context.Context, state *engine.State) error {
	e.mu.Lock()
	s := e.standby
	enforced := s != nil && s.enforced
	e.mu.Unlock()
	if s == nil {
		return nil
	}
	rows, err := e.query(ctx, e.watch, `SELECT application_name, pid, flush_lsn - '0/0', sync_priority
		FROM pg_stat_replication WHERE flush_lsn IS NOT NULL; SELECT pg_current_wal_flush_lsn() - '0/0'`)
	if err != nil {
		return fmt.Errorf("read the standby's state: %w", err)
	}
	var sender string
	for _, row := range rows[:len(rows)-1] {
		if row[0] == s.name {
			sender, state.StandbyConnected, state.Acknowledged = row[1], true, number(row[2])
		} else if number(row[3]) > 0 { // the sender of an earlier standby still releases commits
			enforced = false
		}
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if !enforced || sender == "" || e.standby != s {
		return nil
	}
	if s.sender != sender {
		s.sender, s.needed = sender, number(rows[len(rows)-1][0])
	}
	state.StandbyHasAll = state.Acknowledged >= s.needed
	return nil
}
