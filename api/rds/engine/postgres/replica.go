package postgres

import (
	"context"
	"fmt"
	"net/netip"
	"regexp"
	"syscall"
	"time"

	"eucad/api/rds/engine"
)

// hopeless matches the messages of a replica that lacks log which its source has dropped, or has log which its source
// never had. No view shows them.
var hopeless = regexp.MustCompile(`requested WAL segment \w+ has already been removed|` +
	`can no longer (access|get changes from) replication slot|forked off current database system timeline|` +
	`is not in this server's history|is ahead of the WAL flush position|database system identifier differs`)

// A replica is what a server knows about following its source.
type replica struct {
	limits map[string]string // the parameters with which it was started, unless it was a primary then
	source netip.AddrPort
	log    tail
	broken string
	level  time.Time // when it last had applied everything
}

func (e *Engine) describeReplica(ctx context.Context, state *engine.State) error {
	rows, err := e.query(ctx, e.watch, `SELECT status = 'streaming' AND latest_end_lsn IS NOT NULL,
			pg_last_wal_replay_lsn() < greatest(latest_end_lsn, pg_last_wal_receive_lsn()),
			greatest(1, extract(epoch FROM now() - coalesce(pg_last_xact_replay_timestamp(), pg_postmaster_start_time()))
				* 1e6)::int8,
			latest_end_lsn - pg_last_wal_receive_lsn() < `+decimal(segmentSize)+`
		FROM pg_stat_get_wal_receiver()`)
	if err != nil {
		return fmt.Errorf("read the replica's state: %w", err)
	}
	if e.outgrown() {
		// Its recovery is paused for good. The supervisor starts it again, with the new limits.
		e.process.Signal(syscall.SIGINT)
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	r := &e.replica
	for _, message := range serverMessage.FindAllStringSubmatch(r.log.read(), -1) {
		if hopeless.MatchString(message[1]) {
			r.broken = message[1]
		}
	}
	state.Broken, state.Streaming = r.broken, rows[0][0] == "t" && r.broken == ""
	state.Received = state.Streaming && rows[0][3] == "t"
	switch {
	case rows[0][1] == "t": // the last commit's age alone would count the time in which the source was idle
		state.Lag = min(time.Duration(number(rows[0][2]))*time.Microsecond, time.Since(r.level))
	case state.Streaming:
		r.level = time.Now()
	}
	return nil
}

// outgrown reports whether a replica's log has come to a point at which its primary had higher limits.
func (e *Engine) outgrown() bool {
	e.mu.Lock()
	limits := e.replica.limits
	e.mu.Unlock()
	if limits == nil {
		return false
	}
	c, err := e.readControl() // it fails while the server is writing the file
	return err == nil && len(c.exceeding(limits)) > 0
}
