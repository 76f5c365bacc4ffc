package audit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	maxExamined = 5000 // records that one page of a history reads

	// A history pays for so many records at a time, and so much for each.
	recordBatch, recordCost = 100, 20 * time.Microsecond

	// recoverySkew bounds the seconds between a recovered record, which has the time of the commit, and its original.
	recoverySkew = 60
)

// IsListing reports whether an action only describes resources. Such calls are most of a history.
func IsListing(action string) bool {
	return strings.HasPrefix(action, "Describe") || strings.HasPrefix(action, "List") || action == "LookupEvents"
}

// A Lookup selects a page of an account's history. Account, Limit and Spend are required.
type Lookup struct {
	Account  string
	From, To time.Time // both are included
	Start    Cursor
	Limit    int

	// The index answers these.
	ID, Name   string
	ReadOnly   *bool
	NoListings bool

	// Match gets each remaining event as the tenant sees it. Text saves parsing the records that lack it.
	Match func(*Event) bool
	Text  string

	// Spend is told the CPU time of each piece of work beforehand. Its error ends the lookup.
	Spend func(context.Context, time.Duration) error
}

// A Cursor names the record with which a page begins. It reveals nothing about the files, which all accounts share.
type Cursor struct{ Time, ID uint32 }

func (q *Lookup) wants(e *Event) bool {
	return (q.ID == "" || e.ID == q.ID) && (q.Name == "" || e.Name == q.Name) && (q.Match == nil || q.Match(e))
}

// sieve returns the function that rejects most unwanted records without reading them.
func (q *Lookup) sieve() func(*posting) bool {
	id, name := hashID([]byte(q.ID)), hashName([]byte(q.Name))
	return func(p *posting) bool {
		return (q.ID == "" || p.id == id) && (q.Name == "" || p.name == name) &&
			(q.ReadOnly == nil || p.readOnly == *q.ReadOnly) && !(q.NoListings && p.listing)
	}
}

// History returns the events that an account may see, as ForTenant makes them, newest first. The cursor is that of
// the next page, or zero after the last one. A page may be short or empty if few of the account's records match.
func (t *Trail) History(ctx context.Context, q Lookup) (page []Event, _ Cursor, _ error) {
	m, err := t.merge(ctx, &q)
	if err != nil {
		return nil, Cursor{}, err
	}
	defer m.close()
	text := []byte(q.Text)
	if strings.ContainsFunc(q.Text, mayBeEscaped) {
		text = nil
	}
	var line []byte
	for examined := 0; ; examined++ {
		r, p := m.next()
		if r == nil {
			return page, Cursor{}, nil
		}
		if examined == maxExamined {
			return page, Cursor{p.time, p.id}, nil
		}
		if examined%recordBatch == 0 {
			if err := cmp.Or(ctx.Err(), q.Spend(ctx, recordBatch*recordCost)); err != nil {
				return nil, Cursor{}, err
			}
		}
		if line, err = r.read(p, line); err != nil {
			return nil, Cursor{}, err
		}
		if !bytes.Contains(line, text) {
			continue
		}
		var e Event
		if json.Unmarshal(line, &e) != nil || !e.inHistoryOf(q.Account) {
			continue
		}
		if e = e.ForTenant(q.Account, e.Region); !q.wants(&e) {
			continue
		}
		if len(page) == q.Limit {
			return page, Cursor{p.time, p.id}, nil
		}
		page = append(page, e)
	}
}

// mayBeEscaped reports whether a record may spell a character differently.
func mayBeEscaped(r rune) bool { return r < ' ' || r > '~' || strings.ContainsRune(`"\<>&`, r) }

// A run is the part of an account's history that is in one file.
type run struct {
	path string
	all  []posting
	rest []posting // those that a merge has yet to return
	file *os.File
}

// read returns the line of a posting, or nil if its file has expired or was truncated.
func (r *run) read(p posting, buffer []byte) (line []byte, err error) {
	if r.file == nil {
		r.file, err = os.Open(r.path)
	}
	if err == nil {
		line = slices.Grow(buffer[:0], int(p.length))[:p.length]
		_, err = r.file.ReadAt(line, int64(p.offset))
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, io.EOF) {
		return nil, nil
	}
	return line, err
}

// A merge returns the postings of several files, newest first.
type merge struct {
	runs   []*run // each journal's newest file first
	passes func(*posting) bool
	start  Cursor // zero once it has been reached
}

func (t *Trail) merge(ctx context.Context, q *Lookup) (*merge, error) {
	t.Flush()
	stored, err := t.stored(ctx)
	if err != nil {
		return nil, err
	}
	from, to := seconds(q.From.Add(time.Second-1)), uint32(math.MaxUint32)
	if !q.To.IsZero() {
		to = seconds(q.To)
	}
	if q.Start != (Cursor{}) {
		to = min(to, q.Start.Time)
	}
	m := &merge{passes: q.sieve(), start: q.Start}
	for _, j := range t.journals() {
		sizes := j.allSizes(stored)
		for _, n := range slices.Backward(slices.Sorted(maps.Keys(sizes))) {
			if err := t.fetch(ctx, j.path(n), stored); err != nil {
				return nil, err
			}
			all, err := t.loadPostings(ctx, j, n, sizes[n], q)
			if err != nil {
				return nil, err
			}
			if len(all) > 0 {
				m.runs = append(m.runs, &run{path: j.path(n), all: all, rest: between(all, from, to)})
			}
		}
	}
	return m, nil
}

// next returns a nil run at the end.
func (m *merge) next() (*run, posting) {
	for {
		var newest *run
		var p posting
		for _, r := range m.runs {
			for len(r.rest) > 0 && !m.passes(&r.rest[len(r.rest)-1]) {
				r.rest = r.rest[:len(r.rest)-1]
			}
			if n := len(r.rest); n > 0 && (newest == nil || r.rest[n-1].time > p.time) {
				newest, p = r, r.rest[n-1]
			}
		}
		if newest == nil {
			return nil, p
		}
		newest.rest = newest.rest[:len(newest.rest)-1]
		onEarlierPage := m.start != Cursor{} && p.time == m.start.Time && p.id != m.start.ID
		if !onEarlierPage && !m.superseded(newest, p) {
			m.start = Cursor{}
			return newest, p
		}
	}
}

// superseded reports whether p is a recovered record whose original is in another file (see Mend). That file comes
// later in runs, because it is older or belongs to the other journal.
func (m *merge) superseded(of *run, p posting) bool {
	if !p.recovered {
		return false
	}
	return slices.ContainsFunc(m.runs[slices.Index(m.runs, of)+1:], func(r *run) bool {
		near := between(r.all, p.time-min(p.time, recoverySkew), p.time+recoverySkew)
		return slices.ContainsFunc(near, func(other posting) bool { return other.id == p.id })
	})
}

func (m *merge) close() {
	for _, r := range m.runs {
		if r.file != nil {
			r.file.Close()
		}
	}
}
