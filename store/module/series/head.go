package series

import (
	"context"
	"errors"
	"time"
)

const (
	// maxMemory limits the points in memory. Five minutes of 10,000 instances take about a tenth of it.
	maxMemory = 256 << 20

	resendMinutes = 64 // the bits in a mark
)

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

// A mark records which minutes a source has reported: bit n stands for the minute n before Newest.
type mark struct {
	Newest int64  `json:"n"`
	Bits   uint64 `json:"b"`
}

// add records a minute, and reports whether it is new.
func (m *mark) add(minute int64) bool {
	if minute > m.Newest {
		m.Newest, m.Bits = minute, m.Bits<<(minute-m.Newest)
	}
	before := m.Bits
	m.Bits |= 1 << (m.Newest - minute)
	return m.Bits != before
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
		at, m := sample.Time.Unix()/minute, s.state.Marks[sample.Source]
		if m.Newest > latest { // the clock was set back
			m = mark{}
		}
		if at > latest || at <= latest-resendMinutes || !m.add(at) {
			continue
		}
		if s.memory() >= s.maxMemory {
			return errFull
		}
		s.state.Marks[sample.Source] = m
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
	if s.memory() >= s.maxMemory {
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
	s.active.add(r, at, measures)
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

func (s *Store) crowded() bool { return s.active.size >= s.maxMemory/3 }

func (s *Store) memory() int {
	size := s.active.size
	for _, g := range s.frozen {
		size += g.size
	}
	return size
}

// generations yields those in memory with their numbers.
func (s *Store) generations(yield func(int64, *generation) bool) {
	for _, g := range s.frozen {
		if !yield(g.number, g) {
			return
		}
	}
	yield(s.state.Generation+1, s.active)
}
