package page

import (
	"strings"
	"sync"

	"eucad/api/console/ui"
)

// Messages quote what users sent, and a browser need not come back for them.
const (
	maxText     = 2 << 10 // bytes of a title, a text or an item
	maxItems    = PageSize + 10
	maxMessages = 16 << 20 // bytes of all messages
	textCost    = 256      // about the bytes that a text needs besides its own
)

// messages holds each session's result of a form, until the page that the form leads to shows it. They
// are not in the URL or in a cookie, where others could forge one.
type messages struct {
	mu   sync.Mutex
	of   map[string]*ui.Notice
	size int
}

func (m *messages) put(session string, n *ui.Notice) {
	n = shorten(*n)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.size += sizeOf(n) - sizeOf(m.of[session])
	if m.of == nil || m.size > maxMessages {
		m.of, m.size = map[string]*ui.Notice{}, sizeOf(n)
	}
	m.of[session] = n
}

func (m *messages) take(session string) *ui.Notice {
	m.mu.Lock()
	defer m.mu.Unlock()
	n := m.of[session]
	delete(m.of, session)
	m.size -= sizeOf(n)
	return n
}

// shorten returns n within maxText and maxItems.
func shorten(n ui.Notice) *ui.Notice {
	items := n.Items
	n.Title, n.Text, n.Items = clip(n.Title), clip(n.Text), nil
	for i, item := range items {
		if i == maxItems {
			n.Items = append(n.Items, ui.Textf("and %d more", len(items)-i))
			break
		}
		item.Text = clip(item.Text)
		n.Items = append(n.Items, item)
	}
	return &n
}

// clip returns a copy, because a part of a form would keep the whole form in memory.
func clip(s string) string {
	if len(s) <= maxText {
		return strings.Clone(s)
	}
	return strings.ToValidUTF8(s[:maxText], "") + "…"
}

// sizeOf estimates the memory of a message, which may be nil.
func sizeOf(n *ui.Notice) int {
	if n == nil {
		return 0
	}
	size := 2*textCost + len(n.Title) + len(n.Text)
	for _, item := range n.Items {
		size += textCost + len(item.Text)
	}
	return size
}
