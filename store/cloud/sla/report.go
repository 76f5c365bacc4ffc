package sla

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"eucad/store/cloud/usage"
)

// A Report has a Result for each account, period and objective for which something was promised.
type Report struct {
	Results  []*Result `json:"results"`
	Warnings []string  `json:"warnings,omitempty"` // about the targets

	targets *Targets
	names   map[string]string
	layout  string // of periods
	index   map[[3]string]*Result
}

// A Result compares one objective with its target.
type Result struct {
	Account   string          `json:"account"` // its name, or its id if it is deleted
	AccountID string          `json:"account_id"`
	Period    string          `json:"period,omitempty"`
	Objective usage.Objective `json:"objective"`

	Target    float64 `json:"target_percent"`
	Delivered float64 `json:"delivered_percent"`
	Breached  bool    `json:"breached"`

	Total  float64 `json:"total"`
	Missed float64 `json:"missed"`
	Unit   string  `json:"unit"` // of Total, Missed and Unlisted

	StartTimes *StartTimes `json:"start_seconds,omitempty"` // only for usage.Starts

	Incidents []Incident `json:"incidents"` // the largest, oldest first
	Unlisted  float64    `json:"unlisted"`  // the part of Missed that Incidents leaves out

	total, missed int64
	started       map[int64]int64
	incidents     []usage.Incident
}

// StartTimes are in seconds, rounded up. The quantiles are of the starts that reached running.
type StartTimes struct {
	Limit  int64 `json:"limit"`
	Median int64 `json:"median"`
	P99    int64 `json:"p99"`
	Max    int64 `json:"max"`
}

// An Incident is an occasion on which an objective was missed.
type Incident struct {
	From     time.Time `json:"from"`
	To       time.Time `json:"to"`
	Resource string    `json:"resource"`
	Missed   float64   `json:"missed"` // in the Unit of its Result
	Cause    string    `json:"cause"`
}

// Seconds is the Unit of the objectives that measure time.
const Seconds = "seconds"

var units = map[usage.Objective]string{usage.Availability: Seconds, usage.Starts: "starts",
	usage.Admission: "requests", usage.Reservations: Seconds, usage.Notices: "notices"}

const (
	maxListed    = 100            // incidents of a Result
	maxCollected = 50 * maxListed // while it is summed up
)

// NewReport returns an empty report. names has the names of accounts by id. by is "month", "day" or "hour" to
// judge each such period separately, or "".
func NewReport(t *Targets, names map[string]string, by string) (*Report, error) {
	layout, ok := map[string]string{"": "", "month": "2006-01", "day": time.DateOnly, "hour": "2006-01-02T15"}[by]
	if !ok {
		return nil, fmt.Errorf("service levels can be split by month, day or hour, not by %q", by)
	}
	return &Report{Results: []*Result{}, Warnings: t.warnings(names), targets: t, names: names, layout: layout,
		index: map[[3]string]*Result{}}, nil
}

func (r *Report) result(account, period string, o usage.Objective) *Result {
	key := [3]string{account, period, string(o)}
	x := r.index[key]
	if x == nil {
		x = &Result{Account: cmp.Or(r.names[account], account), AccountID: account, Period: period, Objective: o,
			Unit: units[o]}
		var limit int64
		if x.Target, limit = r.targets.of(account, x.Account, o); o == usage.Starts {
			x.StartTimes, x.started = &StartTimes{Limit: limit}, map[int64]int64{}
		}
		r.index[key], r.Results = x, append(r.Results, x)
	}
	return x
}

// Add adds an hour of an account, or a part of it.
func (r *Report) Add(account string, hour time.Time, s *usage.Service) {
	period := hour.Format(r.layout)
	for _, o := range usage.Objectives {
		x := r.result(account, period, o)
		x.total += s.Total[o]
		x.missed += s.Missed[o]
		if o == usage.Starts {
			x.addStarts(s)
		}
		for _, in := range s.Incidents[o] {
			if o != usage.Starts || in.Failed || in.Amount > 1000*x.StartTimes.Limit {
				x.incidents = append(x.incidents, in)
			}
		}
		if len(x.incidents) > maxCollected {
			x.incidents = usage.Largest(o, x.incidents, maxCollected/2)
		}
	}
}

func (x *Result) addStarts(s *usage.Service) {
	for seconds, n := range s.Started {
		x.started[seconds] += n
		if x.total += n; seconds > x.StartTimes.Limit {
			x.missed += n
		}
	}
	for seconds, n := range s.Abandoned {
		if seconds > x.StartTimes.Limit { // the others might still have been in time
			x.total += n
			x.missed += n
		}
	}
}

// Finish judges and sorts the results.
func (r *Report) Finish() {
	r.Results = slices.DeleteFunc(r.Results, func(x *Result) bool { return x.total == 0 })
	for _, x := range r.Results {
		x.finish()
	}
	// Add made the results of one account and period in the order of the objectives.
	slices.SortStableFunc(r.Results, func(a, b *Result) int {
		return cmp.Or(cmp.Compare(a.Account, b.Account), cmp.Compare(a.Period, b.Period))
	})
}

func (x *Result) finish() {
	inUnit := func(n int64) float64 {
		if x.Unit == Seconds {
			return float64(n) / 1000
		}
		return float64(n)
	}
	x.Total, x.Missed = inUnit(x.total), inUnit(x.missed)
	x.Delivered = 100 * float64(x.total-x.missed) / float64(x.total)
	x.Breached = x.missed > 0 && (x.Target == 100 || x.Delivered < x.Target-1e-11) // 99.9 has no exact float

	unlisted := x.missed
	x.Incidents = []Incident{}
	for _, in := range usage.Largest(x.Objective, x.incidents, maxListed) {
		if x.Objective == usage.Starts || x.Objective == usage.Notices {
			in.Amount = 1
		}
		unlisted -= in.Amount
		x.Incidents = append(x.Incidents, Incident{From: time.UnixMilli(in.From).UTC(), To: time.UnixMilli(in.To).UTC(),
			Resource: in.Resource, Missed: inUnit(in.Amount), Cause: in.Cause})
	}
	slices.SortStableFunc(x.Incidents, func(a, b Incident) int { return a.From.Compare(b.From) })
	x.Unlisted = inUnit(unlisted)
	if t := x.StartTimes; t != nil {
		t.Median, t.P99, t.Max = quantile(x.started, 50), quantile(x.started, 99), quantile(x.started, 100)
	}
}

// quantile returns the smallest value that this percentage of a histogram does not exceed, or 0 if it is empty.
func quantile(counts map[int64]int64, percent int64) int64 {
	var total, seen int64
	for _, n := range counts {
		total += n
	}
	for _, value := range slices.Sorted(maps.Keys(counts)) {
		if seen += counts[value]; 100*seen >= percent*total {
			return value
		}
	}
	return 0
}
