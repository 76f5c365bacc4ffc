// Package dedup remembers the results of recent requests to FIFO queues and topics, in the messages database.
package dedup

import (
	"database/sql"
	"errors"
	"time"

	"eucad/store/traffic"
)

// Window is how long SQS and SNS recognize a repeated request.
const Window = 5 * time.Minute

// Traffic is the package's part of the messages database.
var Traffic = traffic.Module{Name: "dedup", Tables: []traffic.Table{{Name: "dedup_entry", Key: "id"}}, Schemas: []string{`
CREATE TABLE dedup_entry (
	id         TEXT PRIMARY KEY,
	account_id TEXT NOT NULL,
	expires    INTEGER NOT NULL,
	result     TEXT NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX dedup_entry_expires ON dedup_entry (expires);
`}}

// Find returns what was stored under id within the Window, or "".
func Find(tx traffic.Tx, id string) (result string, err error) {
	err = tx.Row(`SELECT result FROM dedup_entry WHERE id = ? AND expires > ?`, id, tx.Now().UnixMilli()).Scan(&result)
	if errors.Is(err, sql.ErrNoRows) {
		return "", nil
	}
	return result, err
}

// Put stores a result. id must begin with the unique ID of its queue or topic.
//
// It also deletes two expired entries, so the table needs no loop and never outgrows its busiest Window.
func Put(tx traffic.Tx, account, id, result string) error {
	err := tx.Exec(`DELETE FROM dedup_entry WHERE id IN
		(SELECT id FROM dedup_entry WHERE expires <= ? ORDER BY expires LIMIT 2)`, tx.Now().UnixMilli())
	if err != nil {
		return err
	}
	return tx.Exec(`INSERT INTO dedup_entry (id, account_id, expires, result) VALUES (?, ?, ?, ?)
		ON CONFLICT (id) DO UPDATE SET expires = excluded.expires, result = excluded.result`,
		id, account, tx.Now().Add(Window).UnixMilli(), result)
}
