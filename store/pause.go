package store

import (
	"context"

	"eucad/store/cloud"
)

var errPaused = cloud.Faultf("Unavailable", "The cloud is moving to another database; try again.")

// Pause refuses all writes with a retryable error until resume is called. When it returns, the last commit is
// complete. Reads continue.
func (db *DB) Pause() (resume func()) {
	db.paused.Store(true)
	_ = db.Write(context.Background(), func(Tx) error { return nil }) // ends with the open batch, or is refused
	return func() { db.paused.Store(false) }
}

// refusePaused fails w if the store is paused. The writer calls it between batches.
func (db *DB) refusePaused(w *write) bool {
	if !db.paused.Load() {
		return false
	}
	w.err = errPaused
	close(w.done)
	return true
}
