package control

import (
	"sync"
	"time"
)

// waited tells for how long rows have been in states that wait, by what passes
// (clock.Clock's Now): the clock on the wall, by which the store says since
// when, may be set in the meantime. It counts from when this process
// first saw a row so. After a restart a wait begins anew, so that no
// deadline comes too early, and each too late by at most one life of the process.
type waited struct {
	mu sync.Mutex
	at map[string]wait // by id
}

// A wait is one visit of a row in a state.
type wait struct {
	visit
	seen time.Time
}

func (s visit) is(o visit) bool { return s.id == o.id && s.state == o.state && s.since.Equal(o.since) }

// of returns for how long a row has been in its state.
func (w *waited) of(s visit, now time.Time) time.Duration {
	if s.state == "" {
		return 0
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	have, ok := w.at[s.id]
	if !ok || !have.is(s) {
		have = wait{visit: s, seen: now}
		if w.at == nil {
			w.at = map[string]wait{}
		}
		w.at[s.id] = have
	}
	return now.Sub(have.seen)
}

// retain forgets all rows but those, which are all that wait.
func (w *waited) retain(moving []visit) {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := make(map[string]wait, len(moving))
	for _, s := range moving {
		if have, ok := w.at[s.id]; ok && have.is(s) {
			now[s.id] = have
		}
	}
	w.at = now
}
