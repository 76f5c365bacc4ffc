package usage

import "slices"

// A Span is a period, by the meter.
type Span struct{ From, To int64 }

// maxSpans limits Item.Available. Stalls are reported within minutes, so they concern only the latest spans.
const maxSpans = 4

// noteAvailable extends Available by the time that is about to be booked, if the item was running in it.
func (it *Item) noteAvailable(now int64) {
	last := len(it.Available) - 1
	switch {
	case it.Kind.State != Running || it.Missing > 0 || now <= it.Since:
	case last >= 0 && it.Available[last].To == it.Since:
		it.Available[last].To = now
	default:
		it.Available = latestSpans(append(it.Available, Span{it.Since, now}))
	}
}

func latestSpans(all []Span) []Span { return slices.Delete(all, 0, max(len(all)-maxSpans, 0)) }

// noteStall turns available time of an instance into missed time. Other time is left alone, so a stall may be
// reported twice, or overlap with another cause or with a stop.
func (l *Ledger) noteStall(e Event) {
	it := l.Items[e.ID]
	if it == nil {
		return
	}
	l.settle(e.ID, it, false)
	toWall := l.Now.Wall - l.Now.At
	var rest []Span
	for _, s := range it.Available {
		from, to := max(s.From, e.Wall-toWall), min(s.To, e.Wall+e.N-toWall)
		if from >= to {
			rest = append(rest, s)
			continue
		}
		l.bookStall(it.Account, e, from+toWall, to+toWall)
		if s.From < from {
			rest = append(rest, Span{s.From, from})
		}
		if to < s.To {
			rest = append(rest, Span{to, s.To})
		}
	}
	it.Available = latestSpans(rest)
}

// bookStall books a period of the wall clock as missed. Its hours already have it in their totals.
func (l *Ledger) bookStall(account string, e Event, from, end int64) {
	for from < end {
		to := min(from-from%hourMS+hourMS, end)
		s := l.service(account, from)
		s.count(Availability, 0, to-from)
		s.record(Availability, Incident{Resource: e.ID, Cause: e.Cause, From: from, To: to, Amount: to - from})
		from = to
	}
}
