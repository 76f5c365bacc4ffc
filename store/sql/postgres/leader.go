package postgres

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// controlSchema is created by the first takeover. The advisory lock only serializes concurrent creators.
const controlSchema = `
SELECT pg_advisory_xact_lock(8773);
CREATE SCHEMA IF NOT EXISTS eucad;
CREATE SCHEMA IF NOT EXISTS eucad_store;
CREATE SCHEMA IF NOT EXISTS eucad_objects;

CREATE TABLE IF NOT EXISTS eucad.leader (
	single  boolean PRIMARY KEY DEFAULT true CHECK (single),
	term    bigint NOT NULL,
	holder  text NOT NULL, -- '' when nobody leads
	address text NOT NULL,
	beats   bigint NOT NULL,
	copied  text NOT NULL DEFAULT '',
	moved   text NOT NULL DEFAULT '',
	successor text NOT NULL DEFAULT ''
);
INSERT INTO eucad.leader (term, holder, address, beats) VALUES (0, '', '', 0) ON CONFLICT DO NOTHING;

-- A row for each writer, so that neither waits for the other, nor a heartbeat for them.
CREATE TABLE IF NOT EXISTS eucad.fence (writer text PRIMARY KEY, term bigint NOT NULL);
INSERT INTO eucad.fence VALUES ('eucad_store', 0), ('eucad_objects', 0) ON CONFLICT DO NOTHING;

-- It raises an error, so that statements sent behind it in the same round trip do not run.
CREATE OR REPLACE FUNCTION eucad.hold_fence(own_writer text, own_term bigint) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	PERFORM FROM eucad.fence WHERE writer = own_writer AND term = own_term FOR UPDATE;
	IF NOT FOUND THEN
		RAISE 'term % has ended', own_term USING ERRCODE = '` + fenceClosed + `';
	END IF;
END $$;
`

// shortLeaseSchema is created by each takeover, because a database from an earlier release lacks it. Its row names the
// last heartbeat that asked for a short lease. A leader of version 0.11.0 leaves it alone.
const shortLeaseSchema = `
CREATE TABLE IF NOT EXISTS eucad.short_lease (
	single boolean PRIMARY KEY DEFAULT true CHECK (single),
	term   bigint NOT NULL,
	beats  bigint NOT NULL
);
INSERT INTO eucad.short_lease (term, beats) VALUES (0, 0) ON CONFLICT DO NOTHING;
`

// ErrNotElected says that the leader row changed between Election.Leader and Election.TakeOver.
var ErrNotElected = errors.New("another front end leads")

// A Leader is the leader row. It changes with every heartbeat.
type Leader struct {
	Term    int64  // 0 in a database that never had a leader
	Holder  string // the name of the front end; "" when nobody leads
	Address string // where other hosts reach it
	Beats   int64

	Successor string // whom the last leader handed over to; "" for anybody

	Copied string // names the copy that Database.Replace has made, until a front end leads
	Moved  string // names the migration that has left the database outdated; see Database.MarkMoved
}

// An Election reads and changes the leader row, for one goroutine at a time. It keeps no time: its caller
// decides how long a silent leader is waited for. A call is abandoned when its context ends.
type Election struct {
	db   *Database
	conn *Conn // nil until it is needed
	drop context.CancelCauseFunc
}

// Election returns an Election, which connects when it is first used.
func (d *Database) Election() *Election { return &Election{db: d} }

// Close closes the connection. A later call opens another.
func (e *Election) Close() {
	if e.conn != nil {
		e.conn.Close()
		e.drop(nil)
		e.conn = nil
	}
}

// with runs fn on the connection, and closes that if ctx ends meanwhile.
func (e *Election) with(ctx context.Context, fn func(*Conn) error) error {
	if e.conn == nil {
		var life context.Context
		life, e.drop = context.WithCancelCause(context.Background())
		e.conn = &Conn{life: life, begin: `BEGIN`, config: e.db.sessionConfig(Control, map[string]string{
			// This frees the leader row of a front end that freezes during a takeover.
			"idle_in_transaction_session_timeout": "5s",
			// Abandoned sessions must not pile up behind one that waits for a missing synchronous standby.
			"lock_timeout": "4s",
		})}
	}
	drop := e.drop
	keep := context.AfterFunc(ctx, func() { drop(context.Cause(ctx)) })
	err := fn(e.conn)
	if !keep() || Unavailable(err) { // the server may no longer be the primary
		e.Close()
	}
	return err
}

// Leader returns the leader row.
func (e *Election) Leader(ctx context.Context) (l Leader, err error) {
	err = e.with(ctx, func(c *Conn) error {
		return c.Row(`SELECT term, holder, address, beats, copied, moved, successor FROM leader`).
			Scan(&l.Term, &l.Holder, &l.Address, &l.Beats, &l.Copied, &l.Moved, &l.Successor)
	})
	if Code(err) == undefinedTable {
		return Leader{}, nil
	}
	return l, err
}

// TakeOver starts the next term, unless the leader row differs from seen. Once it returns, no writer of an
// earlier term can commit, and all that they committed is visible.
func (e *Election) TakeOver(ctx context.Context, seen Leader, holder, address string) (*Term, error) {
	t := &Term{Number: seen.Term + 1, holder: holder, db: e.db}
	err := e.with(ctx, func(c *Conn) error {
		return c.transaction(func() (err error) {
			if err = startTerm(c, seen, holder, address); err == nil {
				t.schemas, err = c.Schemas()
			}
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	t.life, t.end = context.WithCancelCause(context.Background())
	return t, nil
}

// startTerm raises the term within the open transaction, and fences all writers.
func startTerm(c *Conn, seen Leader, holder, address string) error {
	if seen.Moved != "" {
		return ErrMoved
	}
	term := seen.Term + 1
	if seen.Term == 0 {
		if err := c.Script(controlSchema); err != nil {
			return fmt.Errorf("create eucad's schemas (its user must own the database): %w", err)
		}
	}
	err := c.Row(`UPDATE leader SET term = ?, holder = ?, address = ?, beats = 0, copied = '', successor = ''
		WHERE term = ? AND beats = ? RETURNING term`, term, holder, address, seen.Term, seen.Beats).Scan(&term)
	if errors.Is(err, sql.ErrNoRows) {
		return ErrNotElected
	}
	if err != nil {
		return err
	}
	// A frozen leader may hold its fence rows.
	if err := c.Exec(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity
		WHERE datname = current_database() AND usename = current_user AND application_name = ?`, writerName); err != nil {
		return err
	}
	if err := c.Script(shortLeaseSchema); err != nil {
		return err
	}
	// A database from an earlier release lacks these rows.
	if err := c.Queue(`INSERT INTO fence VALUES (?, 0), (?, 0) ON CONFLICT DO NOTHING`, Messages, Telemetry); err != nil {
		return err
	}
	return c.Exec(`UPDATE fence SET term = ?`, term)
}

// Beat shows the other front ends that t's leader is alive, and returns the term's number of heartbeats. If t was
// superseded, it ends t. For short, and for the lock that the session keeps from then on, see Abandoned.
func (e *Election) Beat(ctx context.Context, t *Term, short bool) (beats int64, err error) {
	if t.life.Err() != nil {
		return 0, context.Cause(t.life)
	}
	err = e.with(ctx, func(c *Conn) error {
		var locked bool // if not, an earlier session or a standby has the lock, and the next heartbeat tries again
		return c.Row(`WITH beat AS (UPDATE leader SET beats = beats + 1 WHERE term = ? AND holder = ? RETURNING term, beats),
			mark AS (UPDATE short_lease SET term = beat.term, beats = beat.beats FROM beat WHERE ?)
			SELECT beats, pg_try_advisory_lock(8773, term::int) FROM beat`, t.Number, t.holder, short).Scan(&beats, &locked)
	})
	if errors.Is(err, sql.ErrNoRows) {
		t.End(errSuperseded)
		return 0, context.Cause(t.life)
	}
	return beats, err
}

// Abandoned reports whether the heartbeat in seen asked for a short lease, and the leader has no session any more.
// The leader may still be alive.
func (e *Election) Abandoned(ctx context.Context, seen Leader) (abandoned bool, err error) {
	err = e.with(ctx, func(c *Conn) error {
		return c.Row(`SELECT pg_try_advisory_xact_lock_shared(8773, term::int) FROM short_lease WHERE term = ? AND beats = ?`,
			seen.Term, seen.Beats).Scan(&abandoned)
	})
	if errors.Is(err, sql.ErrNoRows) || Code(err) == undefinedTable {
		return false, nil
	}
	return abandoned, err
}

// Resign ends t, and lets another front end take over at once. The caller must have stopped answering.
func (e *Election) Resign(ctx context.Context, t *Term) error { return e.HandOver(ctx, t, "") }

// HandOver is Resign, and asks the other front ends to let successor take over.
func (e *Election) HandOver(ctx context.Context, t *Term, successor string) error {
	t.End(errors.New("it resigned"))
	return e.with(ctx, func(c *Conn) error {
		return c.Exec(`UPDATE leader SET holder = '', address = '', beats = beats + 1, successor = ?
			WHERE term = ? AND holder = ?`, successor, t.Number, t.holder)
	})
}
