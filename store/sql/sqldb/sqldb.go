// Package sqldb is what the store and the object index need of an SQL engine.
// store/sql/sqlite and store/sql/postgres implement it.
//
// Statements use ? or ?N as placeholders. Arguments are integers, booleans (stored as 0 and 1),
// strings, byte slices and nil.
package sqldb

// A Dialect names an engine, for the few statements that differ.
type Dialect int

// The engines.
const (
	SQLite Dialect = iota
	PostgreSQL
)

// A Conn is a connection, for one goroutine at a time. It is made either for writing or for reading.
//
// On PostgreSQL a failed statement aborts its transaction: nothing but a rollback, which may be
// to a savepoint, succeeds after it.
type Conn interface {
	Dialect() Dialect

	// Exec runs a statement to its end.
	Exec(query string, args ...any) error

	// Queue is Exec that may wait for the next other call, to save a round trip. That call then
	// returns the statement's error, and neither it nor anything queued after the failure has run.
	Queue(query string, args ...any) error

	// Query runs a statement that yields rows, which the caller must close.
	Query(query string, args ...any) (Rows, error)

	// Row runs a statement that yields at most one row.
	Row(query string, args ...any) Row

	// Script runs several statements that have no arguments.
	Script(text string) error

	// Begin starts a transaction: an exclusive one on a writer, a snapshot on a reader. It may be queued.
	Begin() error

	// Commit returns once the transaction is durable. After an error, call Rollback.
	Commit() error

	// Rollback ends the transaction, and discards what is queued.
	Rollback() error

	Close() error
}

// Rows are the result of a query. They are valid until Close.
type Rows interface {
	// Next advances to the next row, and reports whether there is one.
	Next() bool

	// Scan copies the row's columns to pointers to string, integers, bool, []byte, sql.NullInt64
	// or sql.RawBytes. The last is valid only until the next row.
	Scan(dest ...any) error

	// Err returns the error that ended the rows early, if any.
	Err() error

	// Close may be called more than once.
	Close()
}

// A Row is the result of Conn.Row. Scan returns sql.ErrNoRows if there is none.
type Row interface {
	Scan(dest ...any) error
}
