package object

import (
	"errors"
	"fmt"
	"strings"

	"eucad/store/sql/sqldb"
)

var errNewerIndex = errors.New("it was created by a newer eucad")

// Load creates the tables of an index on either engine, and calls fill to insert their rows. The
// database must be empty, and the caller must have begun a transaction.
func Load(c sqldb.Conn, fill func() error) error {
	version, _, err := schemaVersion(c)
	switch {
	case err != nil:
		return err
	case version > 0:
		return errors.New("the database already has an object index")
	case c.Dialect() == sqldb.SQLite:
		err = c.Script(fmt.Sprintf("%s; %s; PRAGMA user_version = %d", strings.Join(schemas, ";"), originTable, len(schemas)))
	default:
		err = upgradePostgres(c)
	}
	if err == nil {
		err = fill()
	}
	if err != nil || c.Dialect() == sqldb.SQLite {
		return err
	}
	return c.Script(`SELECT setval(pg_get_serial_sequence('bucket', 'id'), MAX(id)) FROM bucket;
		SELECT setval(pg_get_serial_sequence('chunk', 'id'), MAX(id)) FROM chunk`)
}

// CheckVersion returns an error unless the index has the schema that Load creates.
func CheckVersion(c sqldb.Conn) error {
	switch version, latest, err := schemaVersion(c); {
	case err != nil:
		return err
	case version == 0:
		return errors.New("the database has no object index")
	case version < latest:
		return errors.New("the object index has an older schema; start this version of eucad once to upgrade it")
	case version > latest:
		return fmt.Errorf("the object index: %w", errNewerIndex)
	}
	return nil
}

// schemaVersion returns how many of its engine's schemas the index has, and how many there are.
func schemaVersion(c sqldb.Conn) (version, latest int, err error) {
	if c.Dialect() == sqldb.SQLite {
		err = c.Row(`PRAGMA user_version`).Scan(&version)
		return version, len(schemas), err
	}
	has, err := hasTable(c, "state")
	if has {
		err = c.Row(`SELECT version FROM state`).Scan(&version)
	}
	return version, len(postgresSchemas), err
}
