package sqlite

import "eucad/store/sql/sqldb"

// An Engine is a Conn behind the interface that it shares with PostgreSQL.
type Engine struct {
	*Conn
	ReadOnly bool // its transactions take no write lock
}

var _ sqldb.Conn = (*Engine)(nil)

// Dialect returns sqldb.SQLite.
func (*Engine) Dialect() sqldb.Dialect { return sqldb.SQLite }

// Queue runs the statement at once, since there is no round trip to save.
func (e *Engine) Queue(query string, args ...any) error { return e.Exec(query, args...) }

// Query implements sqldb.Conn.
func (e *Engine) Query(query string, args ...any) (sqldb.Rows, error) {
	rows, err := e.Conn.Query(query, args...)
	if err != nil {
		return nil, err
	}
	return rows, nil
}

// Row implements sqldb.Conn.
func (e *Engine) Row(query string, args ...any) sqldb.Row {
	rows, err := e.Conn.Query(query, args...)
	if err != nil {
		return Row{err: err}
	}
	return firstRow{rows}
}

// firstRow is a Row of one word, which fits in an interface without an allocation.
type firstRow struct{ rows *Rows }

func (r firstRow) Scan(dest ...any) error { return Row{rows: r.rows}.Scan(dest...) }

// Begin implements sqldb.Conn.
func (e *Engine) Begin() error {
	if e.ReadOnly {
		return e.Exec(`BEGIN`)
	}
	return e.begin()
}

// All writes wait while a checkpoint copies the log's distinct pages. Small writes mostly repeat the same pages, but
// large values do not, so they are checkpointed before the log reaches its usual size.
const (
	largeArguments  = 32 << 10 // bytes, in one statement
	checkpointBytes = 1 << 20  // of such arguments
)

// Commit implements sqldb.Conn.
func (e *Engine) Commit() error {
	err := e.Exec(`COMMIT`)
	if err == nil && !e.ReadOnly && e.largeBytes >= checkpointBytes {
		e.largeBytes = 0
		_ = e.Exec(`PRAGMA wal_checkpoint`) // the commit is durable without it
	}
	e.ended()
	return err
}

// Rollback implements sqldb.Conn.
func (e *Engine) Rollback() error {
	err := e.Exec(`ROLLBACK`)
	if !e.ReadOnly {
		e.ended()
	}
	return err
}
