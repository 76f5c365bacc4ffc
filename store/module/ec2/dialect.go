package ec2

import (
	"eucad/store"
	"eucad/store/sql/sqldb"
)

// SQLite uses a partial index only for a condition that has the index's own words, and these are not boolean on
// PostgreSQL.

// isSet returns the condition that an integer column is 1, for a column with a partial index.
func isSet(rx store.Rx, column string) string {
	if rx.Dialect() == sqldb.PostgreSQL {
		return column + " = 1"
	}
	return column
}

// isRestarting returns the condition that an instance is to restart on another node.
func isRestarting(rx store.Rx) string {
	if rx.Dialect() == sqldb.PostgreSQL {
		return `body -> '$.Relocation.Restart' = 'true'`
	}
	return `json_valid(body) AND json_extract(body, '$.Relocation.Restart')`
}
