package postgres

import (
	"context"
	"errors"
	"fmt"

	"eucad/store/sql/sqldb"
)

// A Conn implements sqldb.Conn. Term.Writer, Term.Reader and Database.Connect make one.
type Conn struct {
	life   context.Context
	config sessionConfig
	begin  string
	fence  string // the statement that follows begin, on a writer
	term   *Term  // of a writer

	session *session // nil after a failure
	open    bool     // between Begin and the end of the transaction
}

var _ sqldb.Conn = (*Conn)(nil)

// Connect returns a connection that no term fences, for the election and for tools. It works until ctx
// ends, and reconnects after a failure once its transaction has been rolled back.
func (d *Database) Connect(ctx context.Context, schema Schema) (*Conn, error) {
	return connect(&Conn{life: ctx, config: d.sessionConfig(schema, nil), begin: `BEGIN`})
}

// Reader is Connect for transactions that each read one snapshot.
func (d *Database) Reader(ctx context.Context, schema Schema) (*Conn, error) {
	return connect(&Conn{life: ctx, config: d.sessionConfig(schema, nil),
		begin: `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY`})
}

func connect(c *Conn) (*Conn, error) {
	if err := c.ready(); err != nil {
		return nil, err
	}
	return c, nil
}

// ready makes sure that there is a session.
func (c *Conn) ready() (err error) {
	switch {
	case c.life.Err() != nil:
		return c.ended()
	case c.session != nil:
		return nil
	case c.open:
		return fmt.Errorf("%w: the connection was lost during the transaction", ErrUnreachable)
	}
	c.session, err = openSession(c.life, c.config)
	return err
}

// ended returns why the connection's life is over.
func (c *Conn) ended() error {
	cause := context.Cause(c.life)
	if errors.Is(cause, ErrTermEnded) {
		return cause
	}
	return fmt.Errorf("%w: %w", ErrUnreachable, cause)
}

// check classifies the error of a round trip. A writer that has lost its session ends the term: the
// server may have been replaced by a standby, and the leader's caches must be rebuilt from what that has.
func (c *Conn) check(err error) error {
	switch {
	case err == nil:
		return nil
	case c.term != nil && Code(err) == fenceClosed:
		c.term.End(errSuperseded)
		return c.ended()
	case !c.session.pg.IsClosed():
		return err
	}
	c.drop()
	if c.life.Err() != nil {
		return c.ended()
	}
	err = fmt.Errorf("%w: %w", ErrUnreachable, err)
	if c.term != nil {
		c.term.End(err)
	}
	return err
}

func (c *Conn) drop() {
	if c.session != nil {
		c.session.close()
		c.session = nil
	}
}

// Dialect returns sqldb.PostgreSQL.
func (*Conn) Dialect() sqldb.Dialect { return sqldb.PostgreSQL }

// Queue implements sqldb.Conn.
func (c *Conn) Queue(query string, args ...any) error {
	if !c.open {
		return c.Exec(query, args...) // no later call is sure to come
	}
	if err := c.ready(); err != nil {
		return err
	}
	_, err := c.session.queue(query, args)
	return c.check(err)
}

// Exec implements sqldb.Conn.
func (c *Conn) Exec(query string, args ...any) error {
	_, err := c.query(query, args)
	return err
}

// Query implements sqldb.Conn. The whole result is read into memory.
func (c *Conn) Query(query string, args ...any) (sqldb.Rows, error) {
	r, err := c.query(query, args)
	if err != nil {
		return nil, err
	}
	return r, nil
}

// Row implements sqldb.Conn.
func (c *Conn) Row(query string, args ...any) sqldb.Row {
	r, err := c.query(query, args)
	return firstRow{r, err}
}

func (c *Conn) query(query string, args []any) (r *rows, err error) {
	err = c.fenced(func(s *session) error {
		st, err := s.queue(query, args)
		if err != nil {
			return err
		}
		result, err := s.flush()
		if err == nil {
			r = &rows{oids: st.resultOIDs, rest: result.Rows}
		}
		return err
	})
	return r, err
}

// Script implements sqldb.Conn. The text must not begin or end a transaction.
func (c *Conn) Script(text string) error {
	return c.fenced(func(s *session) error {
		if _, err := s.flush(); err != nil {
			return err
		}
		return s.pg.Exec(context.Background(), text).Close()
	})
}

// fenced runs fn on the session. On a writer outside a transaction it gets one of its own, so that no
// statement escapes the fence.
func (c *Conn) fenced(fn func(*session) error) error {
	if c.term == nil || c.open {
		if err := c.ready(); err != nil {
			return err
		}
		return c.check(fn(c.session))
	}
	return c.transaction(func() error { return c.fenced(fn) })
}

// transaction commits what fn does, or rolls it back.
func (c *Conn) transaction(fn func() error) error {
	err := c.Begin()
	if err == nil {
		err = fn()
	}
	if err == nil {
		err = c.Commit()
	}
	if err != nil {
		c.Rollback() // if this fails the session is gone, and the transaction with it
	}
	return err
}

// Begin implements sqldb.Conn. On a writer whose term was superseded, the next statement fails.
func (c *Conn) Begin() error {
	if c.open {
		return errors.New("a transaction is already open")
	}
	if err := c.ready(); err != nil {
		return err
	}
	c.open = true
	c.session.queueControl(c.begin)
	if c.fence != "" {
		return c.Queue(c.fence)
	}
	return nil
}

// Commit implements sqldb.Conn. After any error but ErrUnknownOutcome, nothing was committed.
func (c *Conn) Commit() error {
	if err := c.ready(); err != nil {
		return err
	}
	s := c.session
	s.warning = ""
	s.queueControl(`COMMIT`)
	result, err := s.flush()
	switch {
	case err != nil && !s.pg.IsClosed(): // the server refused
		return c.check(err)
	case err == nil && result.CommandTag.String() != "COMMIT":
		c.open = false
		return errors.New("the transaction was rolled back after a failed statement")
	case err == nil && s.warning == "":
		c.open = false
		return nil
	case err == nil: // somebody cancelled the wait for the standby
		err = errors.New(s.warning)
	}
	c.drop()
	c.open = false
	err = fmt.Errorf("%w: %w", ErrUnknownOutcome, err)
	if c.term != nil {
		c.term.End(err)
	}
	return err
}

// Rollback implements sqldb.Conn.
func (c *Conn) Rollback() error {
	if c.open = false; c.session == nil {
		return nil
	}
	if c.session.queued = nil; !c.session.inTransaction() {
		return nil
	}
	c.session.queueControl(`ROLLBACK`)
	_, err := c.session.flush()
	return c.check(err)
}

// Close implements sqldb.Conn.
func (c *Conn) Close() error {
	c.drop()
	return nil
}
