package mysql

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
)

// A scheduled event that arrives by replication is disabled, whether or not it is on the source. So a primary lists its
// disabled events in a table, and its successor enables the others.

const disabledEvents = "FROM information_schema.events WHERE status <> 'ENABLED'"

// listDisabledEvents updates the table if the events' digest has changed, and returns the digest that the table has.
func (s *server) listDisabledEvents(ctx context.Context, last string) (string, error) {
	digest, err := s.writer.value(ctx, "BIT_XOR(CRC32(CONCAT(event_schema, '.', event_name)))", disabledEvents)
	if err != nil || digest == last {
		return last, err
	}
	const events = "SELECT BINARY event_schema, BINARY event_name " + disabledEvents
	err = s.writer.exec(ctx, "DELETE FROM mysql.rds_disabled_events WHERE (db, name) NOT IN ("+events+")",
		"INSERT IGNORE INTO mysql.rds_disabled_events "+events)
	if err != nil {
		return last, err
	}
	return digest, nil
}

func (s *server) enableEvents(ctx context.Context) error {
	events, err := s.admin.query(ctx, "SELECT event_schema AS db, event_name AS name, definer AS owner "+
		"FROM information_schema.events WHERE status LIKE '%SIDE_DISABLED' AND "+
		"(BINARY event_schema, BINARY event_name) NOT IN (SELECT db, name FROM mysql.rds_disabled_events)")
	for _, event := range events {
		// Without DEFINER, the event would become the supervisor's.
		user, host, _ := strings.CutLast(event["owner"], "@")
		err := s.admin.exec(ctx, fmt.Sprintf("ALTER DEFINER = %s EVENT %s.%s ENABLE", account{user, host},
			identifier(event["db"]), identifier(event["name"])))
		if errorNumber(err) != 0 {
			slog.Warn("scheduled event stays disabled", "err", err)
		} else if err != nil {
			return err
		}
	}
	return err
}
