package series

import (
	"context"
	"slices"
	"time"
)

// maxGaps is how many the store remembers of each kind. Alarms look back only a week.
const maxGaps = 256

// A Gap is a time, excluding To, for which eucad lost data or does not have it yet.
type Gap struct{ From, To time.Time }

// Gaps is a list that is never changed in place.
type Gaps []Gap

// Overlap reports whether there is a gap in a time, which excludes to.
func (g Gaps) Overlap(from, to time.Time) bool {
	return slices.ContainsFunc(g, func(gap Gap) bool { return gap.From.Before(to) && gap.To.After(from) })
}

func (g *Gaps) note(from, to int64) {
	if from < to {
		*g = union(*g, Gaps{{unix(from), unix(to)}})
		*g = (*g)[max(len(*g)-maxGaps, 0):]
	}
}

// union returns sorted gaps that do not touch.
func union(lists ...Gaps) (joined Gaps) {
	all := slices.Concat(lists...)
	slices.SortFunc(all, func(a, b Gap) int { return a.From.Compare(b.From) })
	for _, gap := range all {
		if last := len(joined) - 1; last < 0 || gap.From.After(joined[last].To) {
			joined = append(joined, gap)
		} else if gap.To.After(joined[last].To) {
			joined[last].To = gap.To
		}
	}
	return joined
}

// Coverage returns when the sources of a resource's metric were silent or late.
type Coverage = func(ctx context.Context, key Key, from, to time.Time) (Gaps, error)

// SetCoverage must be called before the first query. The sources in the namespaces resend their last hour, so there
// an outage of the front end is a gap only if c says so.
func (s *Store) SetCoverage(c Coverage, namespaces ...string) { s.coverage, s.resent = c, namespaces }

// gaps returns those of a metric, in any order. They may extend beyond the time.
func (s *Store) gaps(ctx context.Context, key Key, from, to int64) (gaps Gaps, err error) {
	if !Custom(key.Namespace) && s.coverage != nil {
		gaps, err = s.coverage(ctx, key, unix(from), unix(to))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	outages, losses := s.state.Outages, s.state.Dropped
	if Custom(key.Namespace) {
		losses = s.state.Refused
	} else if slices.Contains(s.resent, key.Namespace) {
		outages = nil
	}
	return slices.Concat(gaps, outages.since(from), losses.since(from)), err
}

// since returns the sorted gaps that have not ended before a time.
func (g Gaps) since(from int64) Gaps {
	first, _ := slices.BinarySearchFunc(g, unix(from), func(gap Gap, t time.Time) int { return gap.To.Compare(t) })
	return g[first:]
}

// periods widens gaps to whole periods of a range, and leaves out those of the trusted points.
func (g Gaps) periods(r Range, trusted []Point) (unknown Gaps) {
	origin, period := r.From.Unix(), int64(r.Period)
	var wide Gaps
	for _, gap := range g {
		first, last := max(gap.From.Unix(), origin), min(gap.To.Add(-1).Unix(), r.To.Unix()-1)
		if first <= last {
			wide = append(wide, Gap{unix(first - (first-origin)%period), unix(last - (last-origin)%period + period)})
		}
	}
	add := func(from, to time.Time) {
		if from.Before(to) {
			unknown = append(unknown, Gap{from, to})
		}
	}
	for _, gap := range union(wide) {
		for ; len(trusted) > 0 && trusted[0].Time.Before(gap.To); trusted = trusted[1:] {
			if at := trusted[0].Time; !at.Before(gap.From) {
				add(gap.From, at)
				gap.From = unix(at.Unix() + period)
			}
		}
		add(gap.From, gap.To)
	}
	return unknown
}
