package postgres

import (
	"context"
	"fmt"

	"eucad/api/rds/engine"
)

// clients selects the sessions of users. adminRole has the OID 10.
const clients = "pg_stat_get_activity(NULL) WHERE backend_type = 'client backend' AND usesysid <> 10"

// State implements engine.Engine.
func (e *Engine) State(ctx context.Context) (engine.State, error) {
	rows, err := e.query(ctx, e.watch,
		"SELECT pg_is_in_recovery(), count(*), bool_or(wait_event = 'SyncRep'), "+
			"(SELECT max(age(datfrozenxid)) FROM pg_database) FROM "+clients)
	if err != nil {
		return engine.State{}, fmt.Errorf("read the server's state: %w", err)
	}
	s := engine.State{Replica: rows[0][0] == "t", Connections: int(number(rows[0][1])), Waiting: rows[0][2] == "t",
		UsedTransactionIDs: int(number(rows[0][3]))}
	if s.Replica {
		err = e.describeReplica(ctx, &s)
	} else {
		err = e.describeStandby(ctx, &s)
	}
	return s, err
}

// expect forgets what is known of a standby or a source that s replaces. It precedes the change.
func (e *Engine) expect(s engine.Settings) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case s.Standby == "":
		e.standby = nil
	case e.standby == nil || e.standby.name != s.Standby:
		e.standby = &standby{name: s.Standby}
	}
	if s.Source != e.replica.source {
		e.replica = replica{limits: e.replica.limits, source: s.Source, log: e.followTextLog()}
	}
}
