package usage

import (
	"cmp"
	"slices"
	"strings"
)

// Health is the part of an Event that service levels are computed from.
type Health struct {
	Missing int64  `json:"x,omitempty"` // how much of N should be available and is not
	Cause   string `json:"y,omitempty"` // of what is missing, slow, failed or short

	// Of an instance:
	Node        string `json:"h,omitempty"`  // while it is pending
	Failed      bool   `json:"f,omitempty"`  // the cloud stopped or terminated it because of an error
	Interrupted bool   `json:"e,omitempty"`  // it no longer runs because of a Spot interruption
	Shortfall   int64  `json:"ms,omitempty"` // by how many milliseconds its notice was too short
}

// An Objective is something that the cloud promises.
type Objective string

// The objectives. Their names are stored.
const (
	Availability Objective = "availability" // instances that should run do so; counted in milliseconds
	Starts       Objective = "starts"       // launches and starts reach running in time
	Admission    Objective = "admission"    // requests are not refused for lack of capacity
	Reservations Objective = "reservations" // reserved slots are on nodes in service; counted in milliseconds
	Notices      Objective = "notices"      // interrupted Spot instances get their whole notice period
)

// Objectives lists them in the order of reports.
var Objectives = []Objective{Availability, Starts, Admission, Reservations, Notices}

// Service is what one account was promised and received in one hour. It does not depend on targets, so that
// new targets also apply to the past.
type Service struct {
	// For Starts, both count only failures. The target decides which of the other starts were too slow.
	Total, Missed map[Objective]int64

	// The number of starts by their duration in seconds, rounded up and at most MaxStartSeconds+1. Abandoned
	// starts were cancelled while pending, so their duration is a lower limit.
	Started, Abandoned map[int64]int64

	Incidents map[Objective][]Incident // only the largest
}

// Limits that keep a Service small whatever its account does. Its counts stay exact.
const (
	MaxStartSeconds = 3600
	maxIncidents    = 50  // of each objective
	maxCause        = 300 // bytes
)

// An Incident is an occasion on which an objective was missed. For Starts, it is one that may have been.
type Incident struct {
	Resource, Cause string
	From, To        int64 // Unix milliseconds
	Amount          int64 // milliseconds missing, pending or short; for Admission, requests
	Failed          bool  // a start that failed, however quickly
}

// A Start is a launch or start that has not finished.
type Start struct {
	At    int64 // by the meter
	Node  string
	Cause string
}

func (h *Sheet) service(hour int64) *Service {
	if h.Service == nil {
		h.Service = map[int64]*Service{}
	}
	if h.Service[hour] == nil {
		h.Service[hour] = &Service{}
	}
	return h.Service[hour]
}

func (l *Ledger) service(account string, wall int64) *Service {
	sheet, hour := l.sheet(account, wall)
	return sheet.service(hour)
}

func increase[K comparable](m *map[K]int64, key K, n int64) {
	if n == 0 {
		return
	}
	if *m == nil {
		*m = map[K]int64{}
	}
	(*m)[key] += n
}

func (s *Service) count(o Objective, total, missed int64) {
	increase(&s.Total, o, total)
	increase(&s.Missed, o, missed)
}

func (s *Service) record(o Objective, in Incident) {
	if s.Incidents == nil {
		s.Incidents = map[Objective][]Incident{}
	}
	in.Cause = clip(in.Cause)
	if s.Incidents[o] = append(s.Incidents[o], in); len(s.Incidents[o]) > 2*maxIncidents {
		s.Incidents[o] = Largest(o, s.Incidents[o], maxIncidents)
	}
}

func clip(cause string) string { return strings.ToValidUTF8(cause[:min(len(cause), maxCause)], "") }

// add adds another part of the same hour.
func (s *Service) add(more *Service) {
	for _, o := range Objectives {
		s.count(o, more.Total[o], more.Missed[o])
	}
	for seconds, n := range more.Started {
		increase(&s.Started, seconds, n)
	}
	for seconds, n := range more.Abandoned {
		increase(&s.Abandoned, seconds, n)
	}
	for o, all := range more.Incidents {
		if s.Incidents == nil {
			s.Incidents = map[Objective][]Incident{}
		}
		s.Incidents[o] = Largest(o, append(s.Incidents[o], all...), maxIncidents)
	}
}

// Largest joins the incidents that continue each other, and returns the n largest. It reorders all.
func Largest(o Objective, all []Incident, n int) []Incident {
	gap := int64(1000) // the wall clock drifts against the meter
	if o == Admission {
		gap = hourMS
	}
	slices.SortFunc(all, func(a, b Incident) int {
		return cmp.Or(cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Cause, b.Cause), cmp.Compare(a.From, b.From))
	})
	joined := all[:0]
	for _, in := range all {
		if len(joined) > 0 && o != Starts && o != Notices {
			if last := &joined[len(joined)-1]; last.Resource == in.Resource && last.Cause == in.Cause &&
				in.From <= last.To+gap {
				last.To, last.Amount = max(last.To, in.To), last.Amount+in.Amount
				continue
			}
		}
		joined = append(joined, in)
	}
	slices.SortStableFunc(joined, func(a, b Incident) int {
		switch {
		case a.Failed == b.Failed:
			return cmp.Compare(b.Amount, a.Amount)
		case a.Failed:
			return -1
		}
		return 1
	})
	return joined[:min(len(joined), n)]
}

// bookService books a part of one hour in which an item did not change.
func (l *Ledger) bookService(id string, it *Item, from, to int64) {
	o := Availability
	if it.Kind.reserved() {
		o = Reservations
	} else if it.Kind.State != Running && it.Missing == 0 {
		return
	}
	s, missed := l.service(it.Account, from), it.Missing*(to-from)
	if s.count(o, it.N*(to-from), missed); missed > 0 {
		s.record(o, Incident{Resource: id, Cause: it.Cause, From: from, To: to, Amount: missed})
	}
}

// noteHealth follows an item, which still has its previous Kind, into the state that e describes.
func (l *Ledger) noteHealth(it *Item, e Event) {
	ran := it.Kind.State == Running
	switch {
	case e.State == pending && (ran || it.Missing > 0): // the cloud restarts it, and it is down until it runs
		it.Missing, it.Cause = 1, cmp.Or(it.Cause, "it was restarted on another node")
		return
	case e.State == pending:
		l.continueStart(it, e)
	case it.Start != nil:
		l.finishStart(it, e)
	case ran && e.Interrupted:
		s := l.service(it.Account, l.Now.Wall)
		if s.count(Notices, 1, min(e.Shortfall, 1)); e.Shortfall > 0 {
			s.record(Notices, Incident{Resource: e.ID, Cause: e.Cause, From: l.Now.Wall, To: l.Now.Wall, Amount: e.Shortfall})
		}
	}
	if it.Missing, it.Cause = e.Missing, ""; e.Missing > 0 {
		it.Cause = e.Cause
	}
}

func (l *Ledger) continueStart(it *Item, e Event) {
	if it.Start == nil {
		it.Start = &Start{At: l.Now.At}
		if e.Market != Spot {
			l.service(it.Account, l.Now.Wall).count(Admission, 1, 0)
		}
	}
	s := it.Start
	if s.Node = e.Node; !strings.Contains(s.Cause, e.Cause) {
		s.Cause = clip(strings.TrimPrefix(s.Cause+"; "+e.Cause, "; "))
	}
}

func (l *Ledger) finishStart(it *Item, e Event) {
	s, took := l.service(it.Account, l.Now.Wall), l.Now.At-it.Start.At
	in := Incident{Resource: e.ID, From: l.Now.Wall - took, To: l.Now.Wall, Amount: took,
		Cause: cmp.Or(it.Start.Cause, "node "+it.Start.Node+" was starting it")}
	it.Start = nil
	seconds := min((took+999)/1000, MaxStartSeconds+1)
	switch {
	case e.State == Running:
		increase(&s.Started, seconds, 1)
	case e.Failed:
		in.Failed, in.Cause = true, e.Cause
		s.count(Starts, 1, 1)
	default:
		in.Cause = "cancelled while pending: " + in.Cause
		increase(&s.Abandoned, seconds, 1)
	}
	if seconds > 1 || in.Failed { // no target is below one second
		s.record(Starts, in)
	}
}

func (l *Ledger) noteRefusal(e Event) {
	s, what := l.service(e.Account, e.Wall), e.Type
	if e.Zone != "" {
		what += " in " + e.Zone
	}
	s.count(Admission, e.N, e.N)
	s.record(Admission, Incident{Resource: what, Cause: e.Cause, From: e.Wall, To: e.Wall, Amount: e.N})
}
