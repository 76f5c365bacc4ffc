package borrow

import (
	"maps"
	"math"
	"slices"
	"time"
)

// A Result says what eucad has borrowed, and what that has cost the jobs. Hours are summed over nodes.
type Result struct {
	Nodes   int     `json:"nodes"`
	Seconds float64 `json:"seconds"`

	IdleHours     float64 `json:"idle_node_hours"`
	BorrowedHours float64 `json:"borrowed_node_hours"`
	BorrowedShare float64 `json:"borrowed_share"`  // of all nodes' time
	UsedHours     float64 `json:"used_node_hours"` // borrowed, and with a guest

	// A loan lasts from a node's opening to its closing. Short ones are of little use to guests.
	Loans         int     `json:"loans"`
	HourLoanHours float64 `json:"hour_loan_node_hours"` // in loans of at least an hour
	DayLoanHours  float64 `json:"day_loan_node_hours"`

	Jobs         int     `json:"jobs"`
	DelayedJobs  int     `json:"delayed_jobs"`
	WaitingHours float64 `json:"waiting_node_hours"` // each job's wait times its nodes
	Wait         Wait    `json:"wait_seconds"`
}

// Wait summarises how long jobs wait for guests to leave. It includes the jobs that do not wait.
type Wait struct {
	Mean float64 `json:"mean"`
	P50  float64 `json:"p50"`
	P95  float64 `json:"p95"`
	P99  float64 `json:"p99"`
	Max  float64 `json:"max"`
}

// A meter sums up a Result.
type meter struct {
	from, now        time.Duration
	idle, open, used int // nodes

	sums  Result
	waits map[time.Duration]int // numbers of jobs
}

// since returns how much of the time since t is measured.
func (m *meter) since(t time.Duration) time.Duration { return max(m.now-max(t, m.from), 0) }

func (m *meter) advance(to time.Duration) {
	was := m.now
	m.now = to
	hours := m.since(was).Hours()
	m.sums.IdleHours += hours * float64(m.idle)
	m.sums.BorrowedHours += hours * float64(m.open)
	m.sums.UsedHours += hours * float64(m.used)
}

func (m *meter) recordLoan(opened time.Duration) {
	length := m.since(opened)
	if length > 0 {
		m.sums.Loans++
	}
	if length >= time.Hour {
		m.sums.HourLoanHours += length.Hours()
	}
	if length >= 24*time.Hour {
		m.sums.DayLoanHours += length.Hours()
	}
}

func (m *meter) recordWait(j *job, end time.Duration) {
	if j.start < m.from {
		return
	}
	wait := (end - j.start).Round(time.Millisecond)
	m.waits[wait]++
	m.sums.Jobs++
	m.sums.WaitingHours += wait.Hours() * float64(j.nodes)
}

func (m *meter) result(nodes int) Result {
	r := m.sums
	r.Nodes, r.Seconds, r.DelayedJobs = nodes, m.since(0).Seconds(), r.Jobs-m.waits[0]
	if r.Seconds > 0 {
		r.BorrowedShare = r.BorrowedHours / m.since(0).Hours() / float64(nodes)
	}
	shorter := 0
	percentiles := map[int]*float64{50: &r.Wait.P50, 95: &r.Wait.P95, 99: &r.Wait.P99, 100: &r.Wait.Max}
	for _, wait := range slices.Sorted(maps.Keys(m.waits)) {
		for percent, value := range percentiles {
			if 100*shorter < percent*r.Jobs {
				*value = wait.Seconds()
			}
		}
		shorter += m.waits[wait]
		r.Wait.Mean += wait.Seconds() * float64(m.waits[wait]) / float64(r.Jobs)
	}
	for _, f := range []*float64{&r.IdleHours, &r.BorrowedHours, &r.BorrowedShare, &r.UsedHours, &r.HourLoanHours,
		&r.DayLoanHours, &r.WaitingHours, &r.Wait.Mean} {
		*f = math.Round(*f*1e6) / 1e6
	}
	return r
}

// Figures returns the numbers by their paths in the JSON of a replay.
func (r *Result) Figures() map[string]float64 {
	return map[string]float64{
		"batch.nodes": float64(r.Nodes), "batch.seconds": r.Seconds, "batch.idle_node_hours": r.IdleHours,
		"batch.borrowed_node_hours": r.BorrowedHours, "batch.borrowed_share": r.BorrowedShare,
		"batch.used_node_hours": r.UsedHours, "batch.loans": float64(r.Loans),
		"batch.hour_loan_node_hours": r.HourLoanHours, "batch.day_loan_node_hours": r.DayLoanHours,
		"batch.jobs": float64(r.Jobs), "batch.delayed_jobs": float64(r.DelayedJobs),
		"batch.waiting_node_hours": r.WaitingHours, "batch.wait_seconds.mean": r.Wait.Mean,
		"batch.wait_seconds.p50": r.Wait.P50, "batch.wait_seconds.p95": r.Wait.P95,
		"batch.wait_seconds.p99": r.Wait.P99, "batch.wait_seconds.max": r.Wait.Max,
	}
}
