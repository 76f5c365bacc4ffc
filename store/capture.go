package store

import (
	"context"

	"eucad/store/sql/capture"
	"eucad/store/sql/sqldb"
)

// WithCapture says whether the store records its changes for a continuous log. Opening it without ends that log.
func WithCapture(on bool) Option { return func(db *DB) { db.captures = on } }

// Recorder returns nil unless the store records its changes.
func (db *DB) Recorder() *capture.Recorder { return db.recorder }

// Snapshot is Read for code that works on any database.
func (db *DB) Snapshot(ctx context.Context, fn func(sqldb.Conn) error) error {
	return db.Read(ctx, func(rx Rx) error { return fn(rx.c.Conn) })
}
