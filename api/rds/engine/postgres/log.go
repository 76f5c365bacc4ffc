package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5/pgconn"

	"eucad/api/rds/engine"
)

const (
	archiveSlot = "archive"
	objectInUse = "55006" // SQLSTATE
)

func replicaSlot(server string) string { return "replica_" + server }

// setSlots leaves one that holds log for each replica, and for the archive. It replaces those that LogLimit has
// invalidated.
func (e *Engine) setSlots(ctx context.Context, s engine.Settings) error {
	var missing []string
	for _, server := range s.Replicas {
		missing = append(missing, replicaSlot(server))
	}
	if s.Archive {
		missing = append(missing, archiveSlot)
	}
	rows, err := e.query(ctx, e.watch, "SELECT slot_name, wal_status FROM pg_replication_slots")
	if err != nil {
		return err
	}
	for _, row := range rows {
		if slices.Contains(missing, row[0]) && row[1] != "lost" {
			missing = slices.DeleteFunc(missing, func(name string) bool { return name == row[0] })
		} else if err := e.dropSlot(ctx, row[0]); err != nil {
			return err
		}
	}
	for _, name := range missing {
		if err := e.createSlot(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (e *Engine) createSlot(ctx context.Context, name string) error {
	_, err := e.query(ctx, e.watch, fmt.Sprintf(`SELECT pg_create_physical_replication_slot(%s, true)
		WHERE NOT EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = %[1]s)`, literal(name)))
	return err
}

// dropSlot disconnects its replica, again if that is quick to return.
func (e *Engine) dropSlot(ctx context.Context, name string) error {
	return poll(ctx, func() (bool, error) {
		_, err := e.query(ctx, e.watch, fmt.Sprintf(`SELECT pg_terminate_backend(active_pid) FROM %s;
			SELECT pg_drop_replication_slot(slot_name) FROM %[1]s`, "pg_replication_slots WHERE slot_name = "+literal(name)))
		if refusal, ok := errors.AsType[*pgconn.PgError](err); ok && refusal.Code == objectInUse {
			return false, nil
		}
		return true, err
	})
}

// LogDir implements engine.Engine.
func (e *Engine) LogDir() string { return e.data("pg_wal") }

// LogFiles implements engine.Engine. It lists the current timeline.
func (e *Engine) LogFiles(ctx context.Context) ([]engine.LogFile, error) {
	rows, err := e.query(ctx, e.watch, `SELECT l - '0/0', left(pg_walfile_name(l), 8) FROM pg_current_wal_flush_lsn() l;
		SELECT FROM pg_get_replication_slots() WHERE wal_status = 'lost' AND slot_name = `+literal(archiveSlot))
	if err != nil {
		return nil, fmt.Errorf("find the end of the log: %w", err)
	}
	if len(rows) > 1 { // the archive has a gap, and restarts
		if err := errors.Join(e.dropSlot(ctx, archiveSlot), e.createSlot(ctx, archiveSlot)); err != nil {
			return nil, err
		}
	}
	names, err := listSegments(e.LogDir())
	if err != nil {
		return nil, err
	}
	// Files beyond the end are old ones that wait to be overwritten.
	end, timeline := number(rows[0][0]), rows[0][1]
	var files []engine.LogFile
	for _, name := range names {
		if start := segmentStart(name); name[:len(timeline)] == timeline && start < end {
			files = append(files, engine.LogFile{Name: name, Size: int64(min(end-start, segmentSize))})
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("%s has no file of the timeline %s", e.LogDir(), timeline)
	}
	return files, nil
}

// Release implements engine.Engine. The next checkpoint removes the files.
func (e *Engine) Release(ctx context.Context, upTo engine.LogFile) error {
	if !segmentName.MatchString(upTo.Name) {
		return fmt.Errorf("%q is no file of the log", upTo.Name)
	}
	start := segmentStart(upTo.Name)
	_, err := e.query(ctx, e.watch, fmt.Sprintf(`SELECT pg_replication_slot_advance(slot_name, '%X/%X')
		FROM pg_get_replication_slots() WHERE slot_name = %s AND restart_lsn < '%[1]X/%[2]X' AND wal_status <> 'lost'`,
		start>>32, uint32(start), literal(archiveSlot)))
	return err
}
