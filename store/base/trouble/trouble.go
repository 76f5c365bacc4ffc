// Package trouble keeps what is wrong with single things: a row that cannot be
// read, a host that says what it may not, a pass that fails. Whoever finds one
// leaves it out, says so here, and goes on with the rest. It is logged once, and
// eucad doctor shows it for as long as it lasts.
package trouble

import (
	"cmp"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// most bounds how many are kept: what is wrong with a thousand things is
	// wrong with something else.
	most = 1000

	// sayAgain is after what time it is logged that something is wrong in another way.
	sayAgain = time.Minute
)

// A Trouble is what is wrong with one thing.
type Trouble struct {
	What  string    `json:"what"`          // the thing: "instance i-…", "host n2"
	Why   string    `json:"why"`           // as it was last said
	Fix   string    `json:"fix,omitempty"` // what an operator can do
	Since time.Time `json:"since"`

	said time.Time // when it was logged
}

// A List is what is wrong now. The zero List is ready, and its methods may be
// called at once; a nil one only logs.
type List struct {
	Quiet bool // nothing is logged: whoever made the list tells of it

	mu  sync.Mutex
	all map[string]Trouble

	sources []func() []Trouble
}

// Set notes that something is wrong with a thing. That is logged once, and again
// now and then if it is wrong in another way.
func (l *List) Set(what string, err error, fix string) {
	if l != nil && (!l.set(what, err.Error(), fix) || l.Quiet) {
		return
	}
	slog.Error("problem detected; the affected item is skipped", "what", what, "err", err, "fix", fix)
}

// set reports whether this is news.
func (l *List) set(what, why, fix string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	t, known := l.all[what]
	now := time.Now().UTC()
	if !known {
		if len(l.all) >= most {
			return false
		}
		if l.all == nil {
			l.all = map[string]Trouble{}
		}
		t = Trouble{What: what, Since: now}
	}
	news := why != t.Why && now.Sub(t.said) > sayAgain
	if news {
		t.said = now
	}
	t.Why, t.Fix = why, fix
	l.all[what] = t
	return news
}

// Clear notes that a thing is right again, if anything was wrong with it.
func (l *List) Clear(what string) {
	if l == nil {
		return
	}
	l.mu.Lock()
	_, known := l.all[what]
	delete(l.all, what)
	l.mu.Unlock()
	if known {
		slog.Info("problem resolved", "what", what)
	}
}

// Note is Set when there is an error, and else Clear.
func (l *List) Note(what string, err error, fix string) {
	if err != nil {
		l.Set(what, err, fix)
		return
	}
	l.Clear(what)
}

// Among notes which things of a kind are wrong, by name, and that all others of that
// kind are right. What is wrong is known as kind and name.
func (l *List) Among(kind string, wrong map[string]error, fix string) {
	for _, t := range l.All() {
		if name, ok := strings.CutPrefix(t.What, kind); ok && wrong[name] == nil {
			l.Clear(t.What)
		}
	}
	for name, err := range wrong {
		l.Set(kind+name, err, fix)
	}
}

// Watch makes All include what source returns. It is for a part that keeps and logs its own problems.
func (l *List) Watch(source func() []Trouble) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sources = append(l.sources, source)
}

// All returns what is wrong now, the oldest first.
func (l *List) All() []Trouble {
	if l == nil {
		return nil
	}
	l.mu.Lock()
	sources := l.sources
	out := make([]Trouble, 0, len(l.all))
	for _, t := range l.all {
		out = append(out, t)
	}
	l.mu.Unlock()
	for _, source := range sources {
		out = append(out, source()...)
	}
	slices.SortFunc(out, func(a, b Trouble) int {
		return cmp.Or(a.Since.Compare(b.Since), cmp.Compare(a.What, b.What))
	})
	return out
}
