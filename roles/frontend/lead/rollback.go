package lead

import (
	"fmt"
	"time"

	"eucad/store/sql/postgres"
)

const (
	// unreplicatedBeats is how many heartbeats others may see that no standby has. An abandoned commit becomes
	// visible, and a leader abandons at most two before its term ends.
	unreplicatedBeats = 2

	// staleTime is how long a former primary may still be read before its cluster manager stops it.
	staleTime = 5 * time.Second
)

// A rollbackWatch notices that the database has lost commits, because its leader row is older than one seen before.
// That follows a failover to an asynchronous standby, or back to a former primary.
type rollbackWatch struct {
	term, beats int64     // the newest that the database has surely acknowledged
	behindSince time.Time // zero unless the last row was older than that
	lost        error     // stays once it is set
}

// observe takes a leader row that was read or written.
func (w *rollbackWatch) observe(l postgres.Leader) {
	if l.Term > w.term || l.Term == w.term && l.Beats >= w.beats {
		if w.behindSince = (time.Time{}); l.Beats > unreplicatedBeats {
			w.term, w.beats = l.Term, l.Beats-unreplicatedBeats
		}
		return
	}
	if w.behindSince.IsZero() {
		w.behindSince = time.Now()
	}
	if time.Since(w.behindSince) >= staleTime {
		w.confirm()
	}
}

// confirm says that the cloud continues from the row that was observed last.
func (w *rollbackWatch) confirm() {
	if w.behindSince.IsZero() {
		return
	}
	w.lost = fmt.Errorf("at %s it had lost commits that it had acknowledged, in term %d or earlier",
		w.behindSince.UTC().Format(time.RFC3339), w.term)
	w.term, w.beats, w.behindSince = 0, 0, time.Time{}
}
