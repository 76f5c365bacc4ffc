package page

import (
	"context"
	"strconv"
	"sync"
	"time"
)

// Open pages ask every two seconds whether they are out of date. These limits keep any number of them
// from slowing the APIs down.
const (
	renderedHeader = "Console-Rendered" // when the asking page was rendered

	maxAge   = 10 * time.Second // charts and health change without a write to the store
	rest     = 40               // after an update, the next one waits this many times as long as it took
	maxRest  = time.Second / 2  // so that one slow page does not hold up all others
	maxQueue = 30 * time.Second // a page that has waited so long asks again
)

// updates decides when open pages are rendered again.
type updates struct {
	queue queue // a turn lasts while an update runs or rests

	mu       sync.Mutex
	revision uint64
	changed  time.Time // when revision was first seen
}

// lastChange returns a time at or after the store's last change. Pages get times and not revisions,
// which would tell a tenant how busy the others are.
func (m *Mux) lastChange() time.Time {
	u := &m.updates
	u.mu.Lock()
	defer u.mu.Unlock()
	if revision := m.Revision(); revision != u.revision || u.changed.IsZero() {
		u.revision, u.changed = revision, time.Now()
	}
	return u.changed
}

// stamp returns the value of renderedHeader for a page that is built after the call.
func (m *Mux) stamp() int64 {
	m.lastChange()
	return time.Now().UnixNano()
}

// awaitUpdate reports whether the asking page should stay as it is. Otherwise it waits for the page's turn,
// and the caller calls done when it has answered. Requests that the user has made never wait.
func (m *Mux) awaitUpdate(r *Request) (done func(), current bool) {
	nanoseconds, err := strconv.ParseInt(r.Header.Get(renderedHeader), 10, 64)
	if err != nil {
		return func() {}, false
	}
	rendered := time.Unix(0, nanoseconds)
	if !m.lastChange().After(rendered) && time.Since(rendered).Abs() < maxAge {
		return nil, true
	}
	var account string
	if r.Session != nil {
		account = r.Session.Viewer.Account
	}
	ctx, cancel := context.WithTimeout(r.Context(), maxQueue)
	defer cancel()
	if !m.updates.queue.wait(ctx, account, rendered) {
		return nil, true
	}
	start := time.Now()
	pass := time.AfterFunc(maxRest, m.updates.queue.pass)
	return func() {
		if took := time.Since(start); took*(rest+1) < maxRest && pass.Stop() {
			pass.Reset(took * rest)
		}
	}, false
}
