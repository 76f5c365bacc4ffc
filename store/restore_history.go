package store

import (
	"iter"
	"maps"
	"os"
	"slices"
	"time"

	"eucad/store/sql/sqlite"
)

// A history is a backup, and the stores of its cloud that restores have replaced.
type history struct {
	backup   *source
	replaced []*source // oldest first
	current  *source   // the one that was last in use; nil if it is lost
}

// openHistory opens the stores, which are sorted newest first. It leaves out those of other clouds. lost says that the
// first is not the store that was last in use.
func openHistory(tx Tx, stores []ReplacedStore, lost bool) (*history, error) {
	h := &history{backup: &source{c: tx.c.file}}
	if err := h.backup.locate(false); err != nil {
		return nil, err
	}
	var unplaced *source
	for _, replaced := range stores {
		s, n := openSource(replaced.file), len(h.replaced)
		if s == nil {
			lost = lost || n == 0
			continue
		}
		s.migrate = s.migrator(tx.Rx)
		same, known := s.sameCloud(h.backup, tx.c.seal)
		switch located := same && s.locate(true) == nil; {
		case located && (n == 0 || s.at.compare(h.replaced[0].at) <= 0):
			h.replaced = slices.Insert(h.replaced, 0, s)
			continue
		case located: // an older copy was put in its place by hand, so the two have diverged
			lost = lost || s.at.compare(h.backup.at) > 0
		case same && n == 0 && !lost:
			unplaced, lost = s, true
			continue
		case same || !known:
			lost = lost || n == 0
		}
		s.c.Close()
	}
	if n := len(h.replaced); n > 0 && !lost {
		h.current = h.replaced[n-1]
	}
	if unplaced != nil { // its rows are the newest, but without a lineage a missing row proves nothing
		unplaced.lineage, unplaced.at = lineage{}, position{Timeline: h.nextTimeline(time.Time{})}
		h.replaced = append(h.replaced, unplaced)
	}
	return h, nil
}

// openSource returns nil for a file that cannot be opened.
func openSource(name string) *source {
	if _, err := os.Stat(name); err != nil { // opening would create it
		return nil
	}
	c, err := sqlite.Open(name, lockWait)
	if err != nil {
		return nil
	}
	_ = c.Exec(`BEGIN`) // during a dry run, eucad may be writing; a damaged file fails the reads too
	return &source{c: c}
}

func (h *history) close() {
	for _, s := range h.replaced {
		s.c.Close()
	}
}

// nextTimeline returns a number above that of all known timelines, whatever the clock says.
func (h *history) nextTimeline(now time.Time) int64 {
	next := max(now.Unix(), h.backup.at.Timeline+1)
	for _, s := range h.replaced {
		next = max(next, s.at.Timeline+1)
	}
	return next
}

// complete reports whether it has every store that was in use since the backup.
func (h *history) complete() bool {
	s := h.current
	for s != nil && s.Timeline > h.backup.Timeline && s.Replaced != nil {
		n := slices.IndexFunc(h.replaced, func(o *source) bool {
			return o.Timeline == s.Replaced.Timeline && o.descendsFrom(*s.Replaced)
		})
		if n < 0 {
			return false
		}
		s = h.replaced[n]
	}
	return s != nil && s.Timeline == h.backup.Timeline && s.descendsFrom(h.backup.at)
}

// then returns the newer one of v and the version of a later source.
func (v version) then(next version, p *RestorePolicy) version {
	switch order := next.asOf.compare(v.asOf); {
	case next.from.descendsFrom(v.from.at):
		if !p.same(v.body, next.body) {
			v.asOf = position{v.from.Timeline, next.from.Ancestors[v.from.Timeline]}
		}
		if next.asOf.compare(v.asOf) <= 0 {
			next.asOf, next.inherited = v.asOf, v.inherited
		}
		return next
	case next.asOf == position{}:
		return v
	case v.from.descendsFrom(next.asOf): // v has come from that version, perhaps by its deletion
		v.asOf = later(v.asOf, position{next.asOf.Timeline, v.from.Ancestors[next.asOf.Timeline]})
		return v
	case order > 0, order == 0 && v.inherited:
		return next
	}
	return v
}

// A comparison holds what has happened to a table since the backup.
type comparison struct {
	*RestorePolicy
	asOf        map[string]position // how recent the knowledge of each row is
	differences map[string]*difference
	damaged     bool // so some differences may be missing
}

// A difference is a row that was created, changed or deleted since the backup.
type difference struct {
	account        string
	backup, newest string // bodies; "" for no row
	broughtBack    bool   // the operator wants the backup's
}

// compare finds the newest known version of each row of a table, and calls visit with its body.
func (h *history) compare(p *RestorePolicy, visit func(body string)) *comparison {
	c := &comparison{RestorePolicy: p, asOf: map[string]position{}, differences: map[string]*difference{}}
	saved, _ := h.backup.readVersions(p) // the backup has been checked
	newest := maps.Clone(saved)
	unheardOf := version{from: h.backup} // the version of all other IDs
	for _, s := range h.replaced {
		if s.at.compare(h.backup.at) > 0 && !s.predates(p.Kind) {
			c.advance(newest, &unheardOf, s)
		}
	}
	for id, v := range newest {
		c.asOf[id] = v.asOf
		visit(v.body)
		if old := saved[id]; v.body == "" || !p.same(old.body, v.body) {
			if old.body != "" {
				v.account = old.account
			}
			c.differences[id] = &difference{account: v.account, backup: old.body, newest: v.body}
		}
	}
	return c
}

// advance updates the newest versions with those of the next source.
func (c *comparison) advance(newest map[string]version, unheardOf *version, s *source) {
	versions, complete := s.readVersions(c.RestorePolicy)
	for id, next := range versions {
		v, ok := newest[id]
		if !ok {
			v = *unheardOf
		}
		if next.body = s.migrate(c.table, next.body); next.body == v.body {
			next.body = v.body // one copy in memory is enough
		} else if _, err := c.decode(next.body); err != nil {
			next.damaged = true
		}
		if c.damaged = c.damaged || next.damaged; !next.damaged {
			newest[id] = v.then(next, c.RestorePolicy)
		}
	}
	if !complete {
		c.damaged = true
		return
	}
	for id, v := range newest {
		if _, ok := versions[id]; !ok {
			newest[id] = v.then(version{from: s}, c.RestorePolicy)
		}
	}
	*unheardOf = unheardOf.then(version{from: s}, c.RestorePolicy)
}

// sorted yields the differences by ID.
func (c *comparison) sorted() iter.Seq2[string, *difference] {
	return func(yield func(string, *difference) bool) {
		for _, id := range slices.Sorted(maps.Keys(c.differences)) {
			if !yield(id, c.differences[id]) {
				return
			}
		}
	}
}
