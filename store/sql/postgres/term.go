package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
)

// writerName is the application_name of writers, by which a takeover finds those of the former leader.
const writerName = "eucad writer"

var errSuperseded = errors.New("another front end has taken over")

// A Term is one front end's time as the leader. Its connections are closed when it ends.
type Term struct {
	Number int64 // greater than that of every earlier term in this database

	// holder tells two terms apart that have one number, because the database lost the first one's takeover.
	holder string

	schemas []Schema // at the takeover

	db   *Database
	life context.Context
	end  context.CancelCauseFunc
}

// Database returns where the term is held.
func (t *Term) Database() *Database { return t.db }

// HadSchema reports whether a schema existed when the term began.
func (t *Term) HadSchema(schema Schema) bool { return slices.Contains(t.schemas, schema) }

// Context returns a context that ends with the term. Its cause is ErrTermEnded, with the reason.
func (t *Term) Context() context.Context { return t.life }

// End ends the term in this process. Others take over after their timeout; Election.Resign spares them the wait.
func (t *Term) End(reason error) { t.end(fmt.Errorf("%w: %w", ErrTermEnded, reason)) }

// Writer returns the connection that writes to a schema. Each of its transactions first locks the schema's
// fence row, and fails unless that has this term. A takeover needs the same lock.
func (t *Term) Writer(schema Schema) (*Conn, error) {
	return connect(&Conn{life: t.life, term: t, begin: `BEGIN`,
		fence: fmt.Sprintf(`SELECT %s.hold_fence('%s', %d)`, Control, schema, t.Number),
		config: t.db.sessionConfig(schema, map[string]string{
			"application_name": writerName,
			// This frees the fence of a frozen leader whose sessions a takeover is not allowed to end.
			"idle_in_transaction_session_timeout": "30s",
		})})
}

// Reader returns a connection that reads a schema until the term ends.
func (t *Term) Reader(schema Schema) (*Conn, error) { return t.db.Reader(t.life, schema) }
