package store

import (
	"fmt"
	"time"

	"eucad/store/sql/sqldb"
)

// A dialect is what differs between the engines. All other SQL is written once; docs/develop/sql.md has the rules.
type dialect struct {
	remote     bool          // each statement that is not queued costs a round trip
	batchMax   int           // writes that share one commit
	shortWrite time.Duration // an account does not rest after a write that took no longer

	migrations string // the pattern of their files
	ledger     string // creates the table migration
	tables     string // selects the names of all tables

	byteColumns string // selects tbl and col, the names of each column of text or bytes

	useTriggers string // selects statements that drop the triggers of quota.go
	trigger     string // creates one, from name, event, table, condition and statements

	triggersOff, triggersOn string // select statements that turn all triggers off, and on again
}

var dialects = [...]dialect{
	sqldb.SQLite: {
		batchMax:   batchMax,
		shortWrite: shortWrite,

		migrations: "migrate/*.sql",
		ledger:     `CREATE TABLE IF NOT EXISTS migration (name TEXT PRIMARY KEY, hash TEXT NOT NULL) STRICT`,
		tables:     `SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name`,

		byteColumns: `SELECT t.name AS tbl, c.name AS col FROM sqlite_schema AS t, pragma_table_info(t.name) AS c
			WHERE t.type = 'table' AND upper(c.type) IN ('TEXT', 'BLOB')`,

		useTriggers: `SELECT 'DROP TRIGGER ' || name FROM sqlite_schema WHERE type = 'trigger' AND name GLOB 'use_*'`,
		trigger:     "CREATE TRIGGER %s AFTER %s ON %s WHEN %s BEGIN %s END;\n",

		triggersOff: `SELECT 'DROP TRIGGER ' || name FROM sqlite_schema WHERE type = 'trigger'`,
		triggersOn:  `SELECT sql FROM sqlite_schema WHERE type = 'trigger' ORDER BY rowid`,
	},
	sqldb.PostgreSQL: {
		remote:     true,
		batchMax:   48, // a session caches 64 savepoints, and Tx.Try needs some
		shortWrite: 10 * shortWrite,

		migrations: "migrate/postgres/*.sql",
		ledger:     `CREATE TABLE IF NOT EXISTS migration (name text COLLATE "C" PRIMARY KEY, hash text NOT NULL)`,
		tables:     `SELECT tablename` + ownTables + ` ORDER BY 1`,

		byteColumns: `SELECT CAST(relname AS text) AS tbl, CAST(attname AS text) AS col
			FROM pg_class JOIN pg_attribute ON attrelid = pg_class.oid
			WHERE relnamespace = CAST(current_schema() AS regnamespace) AND relkind = 'r' AND attnum > 0
				AND format_type(atttypid, NULL) IN ('text', 'bytea')`,

		useTriggers: `SELECT 'DROP FUNCTION ' || proname || ' CASCADE' FROM pg_proc
			WHERE pronamespace = current_schema()::regnamespace AND starts_with(proname, 'use_')`,
		trigger: "CREATE FUNCTION %[1]s() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN %[5]s RETURN NULL; END $$;\n" +
			"CREATE TRIGGER %[1]s AFTER %[2]s ON %[3]s FOR EACH ROW WHEN (%[4]s) EXECUTE FUNCTION %[1]s();\n",

		triggersOff: `SELECT 'ALTER TABLE ' || tablename || ' DISABLE TRIGGER USER'` + ownTables,
		triggersOn:  `SELECT 'ALTER TABLE ' || tablename || ' ENABLE TRIGGER USER'` + ownTables,
	},
}

const ownTables = ` FROM pg_tables WHERE schemaname = current_schema()`

// createTrigger returns the statements that create a row trigger.
func (d *dialect) createTrigger(name, event, table, when, do string) string {
	return fmt.Sprintf(d.trigger, name, event, table, when, do)
}
