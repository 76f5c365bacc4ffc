package mysql

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"strconv"
	"time"

	"eucad/api/rds/engine"
)

// State implements engine.Engine.
func (e *Engine) State(ctx context.Context) (engine.State, error) {
	s, err := e.running()
	if err != nil {
		return engine.State{}, err
	}
	defer s.wakeUp()
	return s.state(ctx)
}

func (s *server) state(ctx context.Context) (state engine.State, _ error) {
	clients, err := s.monitor.value(ctx, "COUNT(*)", "FROM information_schema.processlist WHERE user NOT IN ("+
		quote(adminUser)+", "+quote(replicaUser)+", 'system user', 'event_scheduler', 'unauthenticated user')")
	if err != nil {
		return state, err
	}
	state.Connections, _ = strconv.Atoi(clients)
	s.mu.Lock()
	state.Replica, state.StandbyHasAll = s.record.Replica, s.synced == s.term
	standby := s.settings.Standby
	s.mu.Unlock()
	switch {
	case state.Replica:
		err = s.describeReplica(ctx, &state)
	case standby != "":
		err = s.describeStandby(ctx, &state, standby)
	}
	return state, err
}

func (s *server) describeReplica(ctx context.Context, state *engine.State) error {
	status, err := replicaStatus(ctx, s.monitor)
	if status == nil {
		return err
	}
	state.Streaming = status["Replica_IO_Running"] == "Yes"
	state.Received = state.Streaming && s.keepsUp()
	if s.channel.TryLock() { // otherwise the supervisor may be killing the applier
		state.Broken = broken(status)
		s.channel.Unlock()
	}
	if ahead, err := diverged(ctx, s.monitor, status); err != nil {
		return err
	} else if ahead {
		state.Broken = "it has transactions that were lost in a failover"
	}
	applied, err := s.monitor.value(ctx, "GTID_SUBSET("+quote(status["Retrieved_Gtid_Set"])+", @@gtid_executed)", "")
	if applied != "1" {
		seconds, _ := strconv.Atoi(status["Seconds_Behind_Source"])
		state.Lag = max(time.Duration(seconds)*time.Second, time.Millisecond)
	}
	return err
}

// A receipt describes the relay log's last file.
type receipt struct {
	engine.LogFile
	grown     time.Time
	end       int64     // of its last whole transaction
	committed time.Time // on the source
}

// keepsUp reports whether the last transaction that a replica has received is new, or the source has no more. MySQL
// shows only how far the applier is behind.
func (s *server) keepsUp() bool {
	const recent = 2 * time.Second
	s.mu.Lock()
	last := s.receipt
	s.mu.Unlock()
	next := last
	err := s.useRelayLog(func(f *os.File) error {
		info, err := f.Stat()
		if err != nil {
			return err
		}
		if next.LogFile = (engine.LogFile{Name: f.Name(), Size: info.Size()}); next.Name != last.Name {
			next.end = 0
		}
		next.end, err = scan(f, next.end, next.Size, func(t transaction) bool {
			next.committed = t.committed
			return true
		})
		return err
	})
	if err != nil { // the server is replacing the file
		return false
	}
	if next.LogFile != last.LogFile {
		next.grown = time.Now()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.receipt = next
	return time.Since(next.committed) < recent || time.Since(next.grown) > recent
}

func (s *server) describeStandby(ctx context.Context, state *engine.State, standby string) error {
	const prefix = "Rpl_semi_sync_source_"
	rows, err := s.monitor.query(ctx, "SHOW GLOBAL STATUS LIKE '"+prefix+"%'")
	if err != nil {
		return err
	}
	counters := map[string]uint64{}
	for _, r := range rows {
		counters[r["Variable_name"]], _ = strconv.ParseUint(r["Value"], 10, 64)
	}
	state.Waiting, state.Acknowledged = counters[prefix+"wait_sessions"] > 0, counters[prefix+"yes_tx"]
	// The server takes the first acknowledgement, and does not say whose. So a former standby must have gone.
	connected, err := connectedReplicas(ctx, s.monitor)
	state.StandbyConnected = counters[prefix+"clients"] == 1 && slices.Contains(connected, standby)
	return err
}

// connectedReplicas returns their Settings.Server.
func connectedReplicas(ctx context.Context, s session) (names []string, _ error) {
	rows, err := s.query(ctx, "SHOW REPLICAS")
	for _, r := range rows {
		names = append(names, r["Host"])
	}
	return names, err
}

func (s *server) wakeUp() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// maintain does the work that can wait for a standby, which State and Release must not. Their calls pace it.
func (s *server) maintain(ctx context.Context) {
	var events string
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.wake:
		}
		s.mu.Lock()
		replica := s.record.Replica
		s.mu.Unlock()
		err := s.purge(ctx)
		if replica {
			err = errors.Join(err, s.resume(ctx))
		} else {
			err = errors.Join(err, s.probeStandby(ctx))
			digest, listErr := s.listDisabledEvents(ctx, events)
			events, err = digest, errors.Join(err, listErr)
		}
		if errorNumber(err) != 0 { // other errors mean that the server has exited
			slog.Warn("database maintenance failed", "err", err)
		}
	}
}

// probeStandby commits once in each term. MySQL does not show the standby's position, but a standby that confirms one
// commit has all earlier ones, and later ones wait for it.
func (s *server) probeStandby(ctx context.Context) error {
	s.mu.Lock()
	standby, term, synced := s.settings.Standby, s.term, s.synced
	s.mu.Unlock()
	if standby == "" || synced == term {
		return nil
	}
	var state engine.State
	if err := s.describeStandby(ctx, &state, standby); err != nil || !state.StandbyConnected {
		return err
	}
	if err := s.writer.exec(ctx, "UPDATE mysql.rds_heartbeat SET beats = beats + 1"); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.synced = term // if the commit was released instead, that term is over
	return nil
}
