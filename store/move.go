package store

import (
	"database/sql"
	"errors"
	"strconv"

	"eucad/store/base/clock"
	"eucad/store/sql/sqldb"
)

// movedMark looks like the migration of a newer release, so every release refuses a store that has it.
const movedMark = "moved-to-postgresql"

// MarkMoved records in a SQLite store that the migration id has left it outdated.
func MarkMoved(c sqldb.Conn, id string) error {
	return c.Exec(`INSERT INTO migration (name, hash) VALUES (?, ?)`, movedMark, id)
}

// Moved returns the id that MarkMoved has recorded, or "".
func Moved(c sqldb.Conn) (id string, err error) {
	err = c.Row(`SELECT hash FROM migration WHERE name = ?`, movedMark).Scan(&id)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return id, err
}

// RaiseEpochOfCopy begins a later epoch in a store that was copied from the other engine. Hosts then refuse the
// plans of a front end that still uses the source.
func RaiseEpochOfCopy(c sqldb.Conn) error {
	var was int64
	err := c.Row(`SELECT COALESCE(MAX(CAST(value AS bigint)), 0) FROM setting WHERE key = ?`, epochSetting).Scan(&was)
	if err != nil {
		return err
	}
	next := max(was+1, clock.System.Wall().Unix())
	return c.Exec(`UPDATE setting SET value = ? WHERE key = ?`, strconv.FormatInt(next, 10), epochSetting)
}
