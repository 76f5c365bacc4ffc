package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"eucad/store/sql/sqldb"
)

// Load creates a store in the empty database of c, of either engine, inside the caller's transaction. It calls fill
// while all tables are empty and no trigger fires, so that fill can copy every table of another store as it is. The
// exception is the table migration, which is each engine's own.
func Load(engine sqldb.Conn, modules []Module, fill func() error) error {
	ctx, c := context.Background(), wrapConn(engine, sealer{}, nil)
	c.modules = modules
	rx := Rx{c: c}
	tables, err := rx.texts(ctx, c.dialect.tables)
	if err != nil {
		return err
	}
	if len(tables) > 0 {
		return errors.New("the database already holds a cloud's store; use an empty database")
	}
	if err := createSchema(ctx, c); err != nil {
		return err
	}
	on, err := rx.texts(ctx, c.dialect.triggersOn)
	if err != nil {
		return err
	}
	script, err := rx.texts(ctx, c.dialect.triggersOff)
	if err != nil {
		return err
	}
	if tables, err = rx.texts(ctx, c.dialect.tables); err != nil {
		return err
	}
	for _, table := range slices.DeleteFunc(tables, func(name string) bool { return name == "migration" }) {
		script = append(script, "DELETE FROM "+table)
	}
	if err := c.Script(strings.Join(script, ";\n")); err != nil {
		return fmt.Errorf("turn off the triggers: %w", err)
	}
	if err := fill(); err != nil {
		return err
	}
	if err := c.Script(strings.Join(on, ";\n")); err != nil {
		return fmt.Errorf("turn on the triggers: %w", err)
	}
	return nil
}

// Migrate creates the tables in the database of c or brings them up to date, as Open does. It needs no key.
func Migrate(engine sqldb.Conn, modules []Module) error {
	c := wrapConn(engine, sealer{}, nil)
	c.modules = modules
	return migrate(context.Background(), c)
}

// createSchema is migrate for an empty database, inside the caller's transaction.
func createSchema(ctx context.Context, c *conn) error {
	pending, _, err := pendingMigrations(ctx, c)
	if err != nil {
		return err
	}
	for _, m := range pending {
		if err := m.apply(ctx, c); err != nil {
			return err
		}
	}
	return recountUse(ctx, c)
}

// CheckVersion returns an error unless the store in the database of c has exactly this version's schema. For another
// version's, the error wraps errors.ErrUnsupported.
func CheckVersion(c sqldb.Conn) error {
	other, err := otherVersion(context.Background(), Rx{c: wrapConn(c, sealer{}, nil)})
	if other {
		return fmt.Errorf("the store was written by another version of eucad: %w", errors.ErrUnsupported)
	}
	return err
}
