package notify

import (
	"maps"
	"slices"
	"time"

	"eucad/api/admin"
)

const (
	// settleTime is how long a finding must last before it is reported. A restart of a host is over by then.
	settleTime = 30 * time.Second

	// cachedSettleTime is that for the checks of hosts, which must fail in two rounds.
	cachedSettleTime = 2 * time.Minute

	// calmTime is how long a finding must be absent before it counts as resolved, so that one that comes and goes is
	// reported once. It also lets a front end that has just started find its problems again.
	calmTime = 5 * time.Minute
)

// An Event is a finding that has begun, worsened or ended.
type Event struct {
	Time     time.Time      `json:"time"`
	State    string         `json:"state"` // "new" or "resolved"
	Severity admin.Severity `json:"severity"`
	Host     string         `json:"host,omitempty"`
	What     string         `json:"what"`
	Fix      string         `json:"fix,omitempty"`

	Urgent bool `json:"-"` // it does not wait for the pause between messages
}

const (
	stateNew      = "new"
	stateResolved = "resolved"
)

// A tracker turns successive lists of findings into events. Its maps are by the findings' identities.
type tracker struct {
	open   map[string]Event     // those that were reported
	worse  map[string]time.Time // since when a finding is worse than reported, on the monotonic clock
	better map[string]time.Time // likewise
}

func newTracker() tracker {
	return tracker{map[string]Event{}, map[string]time.Time{}, map[string]time.Time{}}
}

// update returns the events that found implies. A finding is resolved only if its absence is sure.
func (t *tracker) update(found []admin.Finding, sure func(id string) bool, now, wall time.Time) (events []Event) {
	current, silent, worse := map[string]admin.Severity{}, map[string]bool{}, map[string]time.Time{}
	for _, f := range found {
		id := f.Identity()
		if _, repeated := current[id]; repeated {
			continue
		}
		current[id] = f.Severity()
		if f.Key == admin.KeyHost {
			silent[f.Host] = true
		}
		if reported, ok := t.open[id]; ok && reported.Severity.AtLeast(f.Severity()) {
			continue
		}
		worse[id] = since(t.worse, id, now)
		if now.Sub(worse[id]) >= settling(f) {
			t.open[id] = Event{wall, stateNew, f.Severity(), f.Host, f.What, f.Fix, f.Settled}
			events = append(events, t.open[id])
		}
	}
	better := map[string]time.Time{}
	for _, id := range slices.Sorted(maps.Keys(t.open)) {
		e := t.open[id]
		severity, lasts := current[id]
		if !sure(id) || silent[e.Host] || lasts && severity.AtLeast(e.Severity) { // a silent host may still have it
			continue
		}
		better[id] = since(t.better, id, now)
		switch {
		case now.Sub(better[id]) < calmTime:
		case lasts: // it is reported again if it worsens again
			e.Severity = severity
			t.open[id] = e
		default:
			delete(t.open, id)
			events = append(events, Event{Time: wall, State: stateResolved, Severity: e.Severity, Host: e.Host, What: e.What})
		}
	}
	t.worse, t.better = worse, better
	return events
}

func settling(f admin.Finding) time.Duration {
	switch {
	case f.Settled:
		return 0
	case f.Cached:
		return cachedSettleTime
	}
	return settleTime
}

func since(times map[string]time.Time, id string, now time.Time) time.Time {
	if at, ok := times[id]; ok {
		return at
	}
	return now
}
