package logs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/store/base/budget"
	"eucad/store/cloud"
	"eucad/store/traffic"
)

const (
	// MaxEvents and MaxBytes bound a batch and a page.
	MaxEvents = 10_000
	MaxBytes  = 1 << 20

	// A page ends early once it has cost as much as scanning maxEffort bytes.
	maxEffort   = 64 << 20
	queryEffort = 32 << 10
	rowEffort   = 256
)

// A Query selects the events from From up to, but without, To.
type Query struct {
	From, To Position
	Backward bool
	Limit    int

	Stream  string                    // optional; it must exist
	Streams func(name string) bool    // optional
	Match   func(message string) bool // optional

	// Cost is optional. It returns the estimated CPU time of all calls of Match so far, or why they have failed.
	Cost func() (time.Duration, error)
}

// A Page is the first events of a query in its direction. It may be empty although there are more.
type Page struct {
	Events []Event
	More   bool
	Rest   Position // with More, the From of the next query or, going backward, its To
}

// A search collects a page. Segments overlap, so it keeps the best events so far, and narrows its range whenever it
// has too many. Its memory then does not depend on the number of streams.
type search struct {
	*Log
	Query
	Page
	size, effort int // of Events; so far
	allowance
}

// Search returns a page of events that have not expired.
func (l *Log) Search(ctx context.Context, q Query) (Page, error) {
	if oldest := l.oldestKept(); q.From.Time < oldest {
		q.From = Position{Time: oldest}
	}
	if err := budget.Reserve(ctx, searchMemory); err != nil {
		return Page{}, err
	}
	if q.Cost != nil { // or many searches would decompress their first segments at once
		if err := budget.TakeTurn(ctx); err != nil {
			return Page{}, err
		}
	}
	s := &search{Log: l, Query: q}
	for from, to := q.From.Time/hour, q.To.Time/hour; !s.More; {
		h, found, err := s.nextHour(ctx, from, to)
		if err != nil || !found {
			return s.Page, err
		}
		if err := s.scanHour(ctx, h); err != nil {
			return Page{}, err
		}
		edge := Position{Time: h * hour}
		if q.Backward {
			to = h - 1
		} else {
			from, edge.Time = h+1, edge.Time+hour
		}
		if s.trim(); s.effort > maxEffort {
			s.endAt(edge)
		}
	}
	return s.Page, nil
}

// within returns the condition for the segments in a range of hours.
func (s *search) within(rx traffic.Rx, from, to int64) (string, []any, error) {
	s.effort += queryEffort
	condition, args := "last_at >= ? AND last_at < ?", []any{max(from*hour, s.From.Time), (to + 1) * hour}
	if s.Stream == "" {
		return condition, args, nil
	}
	id, err := s.streamID(rx, s.Stream)
	return condition + " AND stream_id = ?", append(args, id), err
}

// nextHour returns the first hour of a range that has segments, in the query's direction.
func (s *search) nextHour(ctx context.Context, from, to int64) (h int64, found bool, err error) {
	err = s.DB.Read(ctx, func(rx traffic.Rx) error {
		condition, args, err := s.within(rx, from, to)
		if err != nil {
			return err
		}
		if condition += " ORDER BY last_at"; s.Backward {
			condition += " DESC"
		}
		first, err := s.segments(rx, condition+" LIMIT 1", args...)
		if found = len(first) > 0; found {
			h = first[0].last / hour
		}
		return err
	})
	return h, found, err
}

// list returns the segments of an hour that are still to be read, in the query's direction.
func (s *search) list(ctx context.Context, h int64, done map[int64]bool) (all []segment, err error) {
	err = s.DB.Read(ctx, func(rx traffic.Rx) error {
		condition, args, err := s.within(rx, h, h)
		if err == nil {
			all, err = s.segments(rx, condition+" AND first_at <= ?", append(args, s.To.Time)...)
		}
		return err
	})
	s.effort += len(all) * rowEffort
	all = slices.DeleteFunc(all,
		func(g segment) bool { return done[g.id] || s.Streams != nil && !s.Streams(g.streamName) })
	slices.SortFunc(all, func(a, b segment) int {
		if s.Backward {
			return cmp.Compare(b.last, a.last)
		}
		return cmp.Compare(a.first, b.first)
	})
	return all, err
}

func (s *search) scanHour(ctx context.Context, h int64) error {
	done := map[int64]bool{}
	queue, err := s.list(ctx, h, done)
	for limit := s.effort + maxEffort; err == nil && len(queue) > 0; {
		g := &queue[0]
		start, end := Position{Time: g.first}, Position{Time: g.last + 1}
		if s.effort > limit && s.Backward {
			s.endAt(end)
		} else if s.effort > limit {
			s.endAt(start)
		}
		if start.Compare(s.To) >= 0 || end.Compare(s.From) <= 0 {
			queue = queue[1:]
			continue
		}
		var exists bool
		exists, err = s.load(ctx, queue)
		switch done[g.id] = true; {
		case err != nil:
		case exists:
			err = s.scan(ctx, g)
			g.data, queue = nil, queue[1:]
		default: // compaction has moved its events
			queue, err = s.list(ctx, h, done)
		}
	}
	return err
}

func (s *search) scan(ctx context.Context, g *segment) error {
	events, err := s.read(ctx, g)
	if errors.Is(err, errDamaged) || errors.Is(err, traffic.ErrChunkLost) {
		return &cloud.Fault{Code: "InvalidOperationException", Detail: err.Error(), Msg: fmt.Sprintf(
			"Events of the log stream %s with timestamps from %d to %d are lost. Choose another time range, or delete "+
				"the stream.", g.streamName, g.first, g.last)}
	}
	if g.chunk != "" {
		s.effort += queryEffort
	}
	if s.Backward {
		slices.Reverse(events)
	}
	s.beginSegment()
	for i := 0; i < len(events) && err == nil; i++ {
		e := events[i]
		if s.effort += e.Size(); s.covers(e.Position) && (s.Match == nil || s.Match(e.Message)) {
			e.Message = strings.Clone(e.Message) // or it would keep its whole segment in memory
			if s.Events, s.size = append(s.Events, e), s.size+e.Size(); len(s.Events) > 2*s.Limit || s.size > 2*MaxBytes {
				s.trim()
			}
		}
		err = s.spend(ctx, &e)
	}
	return err
}

func (s *search) covers(p Position) bool { return p.Compare(s.From) >= 0 && p.Compare(s.To) < 0 }

// endAt leaves what is beyond p to the next page, unless that is all of the range or nothing.
func (s *search) endAt(p Position) {
	if p == s.From || !s.covers(p) {
		return
	}
	if s.More, s.Rest = true, p; s.Backward {
		s.From = p
	} else {
		s.To = p
	}
}

// trim sorts the events, and drops those that do not belong to the page or were also read from their new chunk.
func (s *search) trim() {
	events := slices.DeleteFunc(s.Events, func(e Event) bool { return !s.covers(e.Position) })
	sortEvents(events)
	if events = slices.Compact(events); s.Backward {
		slices.Reverse(events)
	}
	n := 0
	for s.size = 0; n < min(len(events), s.Limit) && s.size+events[n].Size() <= MaxBytes; n++ {
		s.size += events[n].Size()
	}
	if s.Events = events[:n]; n < len(events) && s.Backward {
		s.endAt(events[n-1].Position)
	} else if n < len(events) {
		s.endAt(events[n-1].Next())
	}
}
