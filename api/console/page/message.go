package page

import (
	"sync"

	"eucad/api/console/ui"
)

// maxMessages bounds those that no browser has come back for.
const maxMessages = 4096

// messages holds each session's result of a form, until the page that the form leads to shows it. They
// are not in the URL or in a cookie, where others could forge one.
type messages struct {
	mu sync.Mutex
	of map[string]*ui.Notice
}

func (m *messages) put(session string, n *ui.Notice) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.of == nil || len(m.of) >= maxMessages {
		m.of = map[string]*ui.Notice{}
	}
	m.of[session] = n
}

func (m *messages) take(session string) *ui.Notice {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.of[session]
	delete(m.of, session)
	return n
}
