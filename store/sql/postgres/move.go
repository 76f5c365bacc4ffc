package postgres

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
)

// ErrMoved says that a database holds only an outdated copy of its cloud.
var ErrMoved = errors.New("the cloud in this database has moved to SQLite or to another database, so this one is " +
	"outdated; to use it again, drop it and create it empty")

// HasCloud reports whether the store or the object index has tables in the database.
func (d *Database) HasCloud(ctx context.Context) (has bool, err error) {
	c, err := d.Connect(ctx, Control)
	if err != nil {
		return false, err
	}
	defer c.Close()
	err = c.Row(`SELECT EXISTS (SELECT 1 FROM pg_tables WHERE schemaname IN (?, ?))`, Store, Objects).Scan(&has)
	return has, err
}

// Size returns the bytes that a schema takes on the server.
func (d *Database) Size(ctx context.Context, schema Schema) (size int64, err error) {
	c, err := d.Connect(ctx, Control)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	return c.Size(schema)
}

// Schemas returns the schemas of the database.
func (c *Conn) Schemas() (all []Schema, err error) {
	rows, err := c.Query(`SELECT nspname FROM pg_namespace`)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	for rows.Next() {
		var name string
		if err := rows.Scan(&name); err != nil {
			return nil, err
		}
		all = append(all, Schema(name))
	}
	return all, rows.Err()
}

// Use has the rest of the open transaction work in another schema.
func (c *Conn) Use(schema Schema) error { return c.Script(`SET LOCAL search_path = ` + string(schema)) }

// Replace drops all tables of the cloud and calls fill, in one transaction that also ends every earlier term.
// It returns ErrNotElected if the leader row differs from seen. id becomes Leader.Copied.
func (d *Database) Replace(ctx context.Context, seen Leader, id string, fill func(*Conn) error) error {
	c, err := d.Connect(ctx, Control)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.transaction(func() error {
		if err := startTerm(c, seen, "", ""); err != nil {
			return err
		}
		if err := c.Exec(`UPDATE leader SET copied = ?`, id); err != nil {
			return err
		}
		// The timeout ends the wait for a frozen front end that is still reading.
		err := c.Script(fmt.Sprintf(`SET LOCAL lock_timeout = '30s'; DROP SCHEMA IF EXISTS %s, %s, %s, %s CASCADE;
			CREATE SCHEMA %[1]s; CREATE SCHEMA %[2]s`, Store, Objects, Messages, Telemetry))
		if err != nil {
			return fmt.Errorf("empty the database: %w", err)
		}
		return fill(c)
	})
}

// MarkMoved makes every later takeover fail with ErrMoved. It returns ErrNotElected if term is not the latest.
// id becomes Leader.Moved.
func (d *Database) MarkMoved(ctx context.Context, term int64, id string) error {
	c, err := d.Connect(ctx, Control)
	if err != nil {
		return err
	}
	defer c.Close()
	return c.transaction(func() error {
		err := c.Row(`UPDATE leader SET moved = ?, beats = beats + 1 WHERE term = ? RETURNING term`, id, term).Scan(&term)
		if errors.Is(err, sql.ErrNoRows) {
			return ErrNotElected
		}
		return err
	})
}

// Moved returns Leader.Moved, after waiting for a MarkMoved whose commit is still under way.
func (d *Database) Moved(ctx context.Context) (id string, err error) {
	c, err := d.Connect(ctx, Control)
	if err != nil {
		return "", err
	}
	defer c.Close()
	err = c.Row(`SELECT moved FROM leader FOR SHARE`).Scan(&id)
	return id, err
}
