package object

import (
	"context"

	"eucad/store/cloud"
)

var errPaused = cloud.Faultf(Unavailable, "The cloud is moving to another database; try again.")

// Pause refuses all writes with a retryable error until resume is called. When it returns, the last commit is
// complete. Reads continue.
func (s *Store) Pause() (resume func()) {
	s.paused.Store(true)
	_ = s.write(context.Background(), func(*tx) error { return nil }) // ends with the open batch, or is refused
	return func() { s.paused.Store(false) }
}

// refusePaused fails w if the store is paused. The writer calls it between batches.
func (s *Store) refusePaused(w *write) bool {
	if !s.paused.Load() {
		return false
	}
	w.err = errPaused
	close(w.done)
	return true
}
