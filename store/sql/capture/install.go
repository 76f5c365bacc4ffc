package capture

import (
	"crypto/sha256"
	"fmt"
	"strings"

	"eucad/store/sql/sqldb"
	"eucad/store/sql/sqlite"
)

// Prefix begins the names of this package's tables. They belong to one database, so they are neither part of the
// migrations nor copied to the other engine.
const Prefix = "capture_"

const (
	stateTable = `CREATE TABLE capture_state (version text NOT NULL, position bigint NOT NULL, file text NOT NULL,
		size bigint NOT NULL);`

	// SQLite has a row for each commit, and PostgreSQL one for each key.
	sqliteOutbox   = `CREATE TABLE capture_outbox (seq INTEGER PRIMARY KEY, keys BLOB NOT NULL);`
	postgresOutbox = `CREATE TABLE capture_outbox (seq bigserial PRIMARY KEY, tbl text NOT NULL, key text[] NOT NULL);`

	dropTables   = `DROP TABLE IF EXISTS capture_state; DROP TABLE IF EXISTS capture_outbox;`
	dropTriggers = `DO $$ DECLARE f regprocedure; BEGIN
		FOR f IN SELECT oid FROM pg_proc
			WHERE pronamespace = CAST(current_schema() AS regnamespace) AND starts_with(proname, 'capture_')
		LOOP EXECUTE 'DROP FUNCTION ' || f || ' CASCADE'; END LOOP;
	END $$;`

	trigger = `CREATE FUNCTION capture_%[1]s() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
		IF TG_OP <> 'DELETE' THEN
			INSERT INTO capture_outbox (tbl, key) VALUES ('%[1]s', %[2]s);
		END IF;
		IF TG_OP = 'DELETE' OR TG_OP = 'UPDATE' AND %[3]s <> %[2]s THEN
			INSERT INTO capture_outbox (tbl, key) VALUES ('%[1]s', %[3]s);
		END IF;
		RETURN NULL;
	END $$;
	CREATE TRIGGER capture AFTER INSERT OR UPDATE OR DELETE ON "%[1]s" FOR EACH ROW EXECUTE FUNCTION capture_%[1]s();`
)

func isInstalled(c sqldb.Conn) (has bool, err error) {
	query := `SELECT EXISTS (SELECT 1 FROM main.sqlite_schema WHERE name = 'capture_state')`
	if c.Dialect() == sqldb.PostgreSQL {
		query = `SELECT to_regclass('capture_state') IS NOT NULL`
	}
	err = c.Row(query).Scan(&has)
	return has, err
}

func (r *Recorder) install(c sqldb.Conn) error {
	script := dropTables + sqliteOutbox + stateTable
	if c.Dialect() == sqldb.PostgreSQL {
		script = dropTriggers + dropTables + postgresOutbox + stateTable + r.triggers()
	}
	if err := c.Script(script); err != nil {
		return fmt.Errorf("create the outbox of changes: %w", err)
	}
	version, err := r.version(c)
	if err != nil {
		return err
	}
	return c.Exec(`INSERT INTO capture_state VALUES (?, ?, '', 0)`, version, r.First)
}

func (r *Recorder) triggers() string {
	var script strings.Builder
	for _, t := range r.tables {
		key := func(row string) string {
			return "CAST(ARRAY[" + t.key().format(", ", "CAST("+row+".%[1]s AS text)") + "] AS text[])"
		}
		fmt.Fprintf(&script, trigger, t.name, key("NEW"), key("OLD"))
	}
	return script.String()
}

// version identifies the schema. SQLite's also changes with VACUUM, which may renumber rows.
func (r *Recorder) version(c sqldb.Conn) (string, error) {
	var cookie int64
	if c.Dialect() == sqldb.SQLite {
		if err := c.Row(`PRAGMA schema_version`).Scan(&cookie); err != nil {
			return "", err
		}
	}
	hash := sha256.New()
	for _, t := range r.tables {
		fmt.Fprintln(hash, *t)
	}
	return fmt.Sprintf("%d %x", cookie, hash.Sum(nil)), nil
}

// Stop ends the recording in a database. Whoever writes to one without a Recorder must call it, so that no log
// continues without those changes.
func Stop(c sqldb.Conn) error {
	if has, err := isInstalled(c); !has {
		return err
	}
	if c.Dialect() == sqldb.PostgreSQL {
		return c.Script(dropTriggers + dropTables)
	}
	return c.Script(dropTables)
}

// StopIfWritten is Stop for a connection that often only reads. PostgreSQL's triggers record any connection's changes.
func StopIfWritten(c sqldb.Conn) error {
	if lite, ok := c.(*sqlite.Engine); ok && lite.HasWritten() {
		return Stop(c)
	}
	return nil
}

// CopyPosition gives a new SQLite copy the position of its source.
func CopyPosition(from, to sqldb.Conn) error {
	p, err := Current(from)
	if p == 0 {
		return err
	}
	if err := to.Script(sqliteOutbox + stateTable); err != nil {
		return err
	}
	return to.Exec(`INSERT INTO capture_state VALUES ('', ?, '', 0)`, p)
}
