package mysql

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"strconv"
	"time"

	"eucad/api/rds/engine"
)

const (
	relayLog = "relay"

	errUnknownThread = 1094
	errSourceLog     = "13114" // the source cannot send what the replica needs

	// clientGrace is how long clients' locks may delay a promotion.
	clientGrace = time.Second
)

// A following is what the receiver was started with.
type following struct {
	source      netip.AddrPort
	secret      string
	acknowledge bool
}

// replicaStatus returns nil if the server has no relay log.
func replicaStatus(ctx context.Context, s session) (row, error) {
	return s.first(ctx, "SHOW REPLICA STATUS")
}

// broken returns why a replica cannot continue, or "".
func broken(status row) string {
	switch {
	case status["Replica_SQL_Running"] == "No" && status["Last_SQL_Errno"] != "0":
		// The message may quote a statement, with its data.
		return "cannot apply a transaction of the source: MySQL error " + status["Last_SQL_Errno"]
	case status["Replica_IO_Running"] == "No" && status["Last_IO_Errno"] == errSourceLog:
		return status["Last_IO_Error"]
	}
	return ""
}

// diverged reports whether a replica has transactions of a former primary that its source lacks. MySQL would go on
// regardless, so a promotion records what it has inherited in a table that replicates.
func diverged(ctx context.Context, s session, status row) (bool, error) {
	const all = "':1-9223372036854775806,'"
	subset, err := s.value(ctx, fmt.Sprintf("GTID_SUBSET(%s, CONCAT(server_uuid, %s, @@server_uuid, %[2]s, inherited))",
		quote(status["Executed_Gtid_Set"]), all),
		"FROM mysql.rds_promotion WHERE server_uuid = "+quote(status["Source_UUID"]))
	return subset == "0", err
}

// follow starts replication, or changes its source. It keeps what the relay log has.
func (s *server) follow(ctx context.Context, want engine.Settings) error {
	s.channel.Lock()
	defer s.channel.Unlock()
	next := following{want.Source, want.Secret, want.Acknowledge && !want.CatchingUp}
	if next == s.following {
		return nil
	}
	if next.acknowledge && !s.record.Acknowledged {
		if err := s.change(func(r *record) { r.Acknowledged = true }); err != nil {
			return err
		}
	}
	status, err := replicaStatus(ctx, s.admin)
	if err != nil {
		return err
	}
	s.following = following{}
	var statements []string
	if status != nil {
		// A change of source deletes the relay log unless the applier runs.
		statements = append(statements, "STOP REPLICA IO_THREAD", "START REPLICA SQL_THREAD")
	}
	// The receiver acknowledges an event when it has written it, and skips what the relay log has already. So all of
	// that must be on the disk.
	syncEvery := 10000
	if next.acknowledge {
		syncEvery = 1
	}
	statements = append(statements, fmt.Sprintf(
		"SET GLOBAL sync_relay_log = %d, GLOBAL rpl_semi_sync_replica_enabled = %s", syncEvery, onOff(next.acknowledge)))
	host, port := next.source.Addr().String(), strconv.Itoa(int(next.source.Port()))
	address := "CHANGE REPLICATION SOURCE TO SOURCE_HOST = " + quote(host) + ", SOURCE_PORT = " + port
	switch {
	case !next.source.IsValid():
	case status == nil:
		if !s.host.Listen.IsUnspecified() {
			address += ", SOURCE_BIND = " + quote(s.host.Listen.String())
		}
		statements = append(statements, address+", SOURCE_AUTO_POSITION = 1, SOURCE_SSL = 1, SOURCE_CONNECT_RETRY = 1, "+
			"SOURCE_RETRY_COUNT = 2000000000, SOURCE_HEARTBEAT_PERIOD = 1")
	case status["Source_Host"] != host || status["Source_Port"] != port:
		statements = append(statements, address+", SOURCE_HEARTBEAT_PERIOD = 1")
	}
	err = s.admin.exec(ctx, statements...)
	if err == nil && next.acknowledge {
		err = s.syncRelayLog()
	}
	if err == nil {
		err = next.start(ctx, s.admin)
	}
	if err != nil {
		return fmt.Errorf("follow %s: %w", next.source, err)
	}
	s.following = next
	return nil
}

// start passes the password in the statement, which the server rewrites for its logs. As an option of the channel, it
// would be stored as plain text, in a table that the master user reads.
func (f following) start(ctx context.Context, s session) error {
	if !f.source.IsValid() {
		return nil
	}
	return s.exec(ctx, "START REPLICA USER = "+quote(replicaUser)+" PASSWORD = "+quote(replicaPassword(f.secret)))
}

// resume restarts replication after an error that the server does not retry, such as a full disk.
func (s *server) resume(ctx context.Context) error {
	if !s.channel.TryLock() {
		return nil
	}
	defer s.channel.Unlock()
	status, err := replicaStatus(ctx, s.writer)
	if status["Replica_IO_Running"] != "No" || broken(status) != "" {
		return err
	}
	return s.following.start(ctx, s.writer)
}

// change updates the record.
func (s *server) change(edit func(*record)) error {
	r := s.record
	edit(&r)
	if err := s.writeRecord(r); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.record = r
	return nil
}

// Promote implements engine.Engine.
func (e *Engine) Promote(ctx context.Context) error {
	s, err := e.running()
	if err != nil || !s.record.Replica {
		return err
	}
	s.channel.Lock()
	defer s.channel.Unlock()
	s.following = following{}
	if err := s.drainRelayLog(ctx); err != nil {
		return err
	}
	// Clients may write only when the volume says that this is a primary. So once it does, the rest must follow.
	if err := s.admin.exec(ctx, "SET GLOBAL super_read_only = OFF"); err != nil {
		return err
	}
	err = s.writer.exec(ctx, "REPLACE INTO mysql.rds_promotion VALUES (1, @@server_uuid, @@gtid_executed)")
	if err != nil {
		return err
	}
	if err := errors.Join(s.enableEvents(ctx), s.admitReplicas(ctx, s.settings.Secret)); err != nil {
		return err
	}
	if err := s.change(func(r *record) { r.Replica, r.Acknowledged = false, false }); err != nil {
		return err
	}
	err = s.admin.exec(ctx, "SET GLOBAL rpl_semi_sync_source_enabled = "+onOff(s.settings.Standby != ""),
		"SET GLOBAL read_only = OFF")
	if err == nil {
		err = s.admit(ctx, s.settings)
	}
	if err != nil {
		e.Kill()
	}
	return err
}

// drainRelayLog applies its whole transactions, and deletes it.
func (s *server) drainRelayLog(ctx context.Context) error {
	status, err := replicaStatus(ctx, s.admin)
	if status == nil {
		return err
	}
	if err := s.admin.exec(ctx, "STOP REPLICA IO_THREAD", "START REPLICA SQL_THREAD"); err != nil {
		return err
	}
	if status, err = replicaStatus(ctx, s.admin); err != nil {
		return err
	}
	if err := s.awaitApplied(ctx, status["Retrieved_Gtid_Set"]); err != nil {
		return err
	}
	return s.dropRelayLog(ctx)
}

func (s *server) awaitApplied(ctx context.Context, gtids string) error {
	start, closed := time.Now(), false
	return poll(ctx, func() (bool, error) {
		late, err := s.admin.value(ctx, "WAIT_FOR_EXECUTED_GTID_SET("+quote(gtids)+", 1)", "")
		if err != nil || late == "0" {
			return true, err
		}
		status, err := replicaStatus(ctx, s.admin)
		if err == nil && status["Replica_SQL_Running"] != "Yes" {
			err = fmt.Errorf("the applier has stopped with MySQL error %s", status["Last_SQL_Errno"])
		}
		if err == nil && !closed && time.Since(start) > clientGrace {
			closed, err = true, s.admin.exec(ctx, "SET GLOBAL offline_mode = ON")
		}
		return false, err
	})
}

func (s *server) dropRelayLog(ctx context.Context) error {
	if err := s.stopReplication(ctx); err != nil {
		return err
	}
	return s.admin.exec(ctx, "RESET REPLICA ALL")
}

// stopReplication kills the applier. If it were asked to stop, it would wait a minute for the rest of a transaction
// that the relay log has only partly.
func (s *server) stopReplication(ctx context.Context) error {
	s.following = following{}
	if status, err := replicaStatus(ctx, s.admin); status == nil {
		return err
	}
	if err := s.admin.exec(ctx, "STOP REPLICA IO_THREAD"); err != nil {
		return err
	}
	err := poll(ctx, func() (bool, error) {
		// The coordinator has started the workers, and stops them.
		id, err := s.admin.value(ctx, "MIN(id)", "FROM information_schema.processlist WHERE user = 'system user'")
		if id == "" {
			return true, err
		}
		if err := s.admin.exec(ctx, "KILL "+id); errorNumber(err) != errUnknownThread {
			return false, err
		}
		return false, nil
	})
	if err != nil {
		return err
	}
	return s.admin.exec(ctx, "STOP REPLICA")
}

// useRelayLog calls use with the relay log's last file, if there is one. The server has flushed the others.
func (e *Engine) useRelayLog(use func(*os.File) error) error {
	names, err := e.readIndex(relayLog)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if len(names) == 0 {
		return err
	}
	f, err := e.openLog(names[len(names)-1])
	if err != nil {
		return err
	}
	return errors.Join(use(f), f.Close())
}

func (e *Engine) syncRelayLog() error { return e.useRelayLog((*os.File).Sync) }

// repairRelayLog removes an event that a crash has torn, at which the applier would stop.
func (e *Engine) repairRelayLog() error {
	return e.useRelayLog(func(f *os.File) error {
		end, err := intactEvents(f)
		if err != nil {
			return err
		}
		return errors.Join(f.Truncate(end), f.Sync())
	})
}
