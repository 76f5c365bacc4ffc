package series

import (
	"context"
	"errors"
	"slices"
	"time"
)

// maxMemory limits the points in memory. Those of 100,000 instances with a volume each take about 40 % of it.
const maxMemory = 256 << 20

var errFull = errors.New("metrics arrive faster than the telemetry database stores them")

// A Measure is observations of one of a resource's metrics.
type Measure struct {
	Name, Unit string
	Stats      Stats
}

// A Sample is what one source measured in one minute.
type Sample struct {
	Source    string // unique in the cloud, such as an instance's ID
	Time      time.Time
	Resources []Resource // the source's own, and the aggregates that include it
	Measures  []Measure
}

// Report takes samples in any order, without retaining them. It ignores those that it has taken before, also before a
// restart, and those from the future or from over an hour ago. After an error, send them again.
func (s *Store) Report(ctx context.Context, samples ...Sample) error {
	if err := s.load(ctx); err != nil {
		return err
	}
	latest := s.now()/minute + 1
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, sample := range samples {
		source := hashSource(sample.Source)
		at, m := sample.Time.Unix()/minute, s.marks[source]
		if m.Newest > latest { // the clock was set back
			m = mark{}
		}
		if at > latest || at <= latest-resendMinutes || !m.add(at) {
			continue
		}
		if s.size >= s.maxMemory {
			return errFull
		}
		s.marks[source] = m
		for _, r := range sample.Resources {
			s.add(r, at*minute, sample.Measures...)
		}
	}
	return nil
}

// Record adds observations to a minute of a metric in an AWS/ namespace. It never waits for a database. What it
// cannot keep, or a crash loses, becomes a gap.
func (s *Store) Record(key Key, unit string, at time.Time, stats Stats) {
	r, start := key.resource(), max(at.Unix(), 0)/minute*minute
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.size >= s.maxMemory {
		s.state.Dropped.note(start, start+minute)
		return
	}
	s.add(r, start, Measure{key.Name, unit, stats})
}

// add and the methods below need s.mu.
func (s *Store) add(r Resource, at int64, measures ...Measure) {
	if Custom(r.namespace) {
		panic("series: custom metrics need Put, which applies the quotas")
	}
	shard := r.id.shard()
	if s.open[shard] == nil {
		s.open[shard] = newLog(shard)
	}
	l := s.open[shard]
	before := l.size()
	l.add(r, at, measures)
	s.size, s.fresh = s.size+l.size()-before, s.fresh+l.size()-before
	if s.use(); s.crowded() {
		wake(s.SaveWanted)
	}
}

// use starts the periodic saves.
func (s *Store) use() {
	if !s.used {
		s.used = true
		wake(s.SaveWanted)
	}
}

func (s *Store) crowded() bool { return s.fresh >= s.maxMemory/3 }

// logs returns those in memory, the sealed ones first.
func (s *Store) logs() []*log {
	all := slices.Clone(s.sealed)
	for _, l := range s.open {
		if l != nil {
			all = append(all, l)
		}
	}
	return all
}

func (s *Store) recount() {
	s.size = 0
	for _, l := range s.logs() {
		s.size += l.size()
	}
}
