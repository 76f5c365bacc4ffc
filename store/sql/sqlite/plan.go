package sqlite

import sqlite3 "modernc.org/sqlite/lib"

// KeepPlans turns on SQLite's query planner stability guarantee. Without it, SQLite compiles a statement again at
// every call if a bound value might permit another partial index, which takes longer than running it.
func (c *Conn) KeepPlans() error { return c.configure(sqlite3.SQLITE_DBCONFIG_ENABLE_QPSG, 1) }

// Counts say what a statement has cost.
type Counts struct {
	Runs       int
	Scanned    int // rows visited by scans of a whole table or index
	Recompiled int
}

// TakeCounts adds the counts of each prepared statement to sum, by its text, and resets them.
func (c *Conn) TakeCounts(sum map[string]Counts) {
	for query, s := range c.stmts {
		take := func(counter int32) int { return int(sqlite3.Xsqlite3_stmt_status(c.tls, s.p, counter, 1)) }
		n := sum[query]
		n.Runs += take(sqlite3.SQLITE_STMTSTATUS_RUN)
		n.Scanned += take(sqlite3.SQLITE_STMTSTATUS_FULLSCAN_STEP) + take(sqlite3.SQLITE_STMTSTATUS_AUTOINDEX)
		n.Recompiled += take(sqlite3.SQLITE_STMTSTATUS_REPREPARE)
		sum[query] = n
	}
}
