package report

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"eucad/roles/node/lend"
	"eucad/roles/replay"
	"eucad/roles/replay/borrow"
	"eucad/store/base/inert"
)

var batchRows = []measure{
	{"batch nodes", "batch.nodes", 0, 0},
	{"batch log, hours", "batch.seconds", 1, hours},
	{"idle node-hours", "batch.idle_node_hours", 1, 0},
	{"borrowed node-hours", "batch.borrowed_node_hours", 1, 0},
	{"  of all node-hours", "batch.borrowed_share", 1, percent | detail},
	{"  in loans of an hour or more", "batch.hour_loan_node_hours", 1, detail},
	{"  in loans of a day or more", "batch.day_loan_node_hours", 1, detail},
	{"  with guests", "batch.used_node_hours", 1, detail},
	{"jobs", "batch.jobs", 0, 0},
	{"  that wait for guests", "batch.delayed_jobs", 0, lowest | detail},
	{"job wait, mean", "batch.wait_seconds.mean", 1, lowest},
	{"job wait, 95th percentile", "batch.wait_seconds.p95", 1, 0},
	{"job wait, maximum", "batch.wait_seconds.max", 1, 0},
	{"node-hours of waiting", "batch.waiting_node_hours", 1, lowest},
}

// batchMeasures returns the rows on the batch log, if there is one.
func batchMeasures(s replay.Summary) []measure {
	if s.Policies[0].Runs[0].Batch == nil {
		return nil
	}
	return batchRows
}

// batchPageMeasures is batchMeasures for the page, which has units in its labels.
func batchPageMeasures(s replay.Summary) (all []measure) {
	for _, m := range batchMeasures(s) {
		m.name = strings.TrimSpace(strings.ToUpper(m.name[:1]) + m.name[1:])
		if m.flags&percent != 0 {
			m.name += " (%)"
		} else if strings.Contains(m.figure, "wait_seconds") {
			m.name += " (s)"
		}
		all = append(all, m)
	}
	return all
}

// WriteEstimate writes the result of borrow.Estimate as text.
func WriteEstimate(out io.Writer, r borrow.Result, evictionTime time.Duration, p replay.Provenance) error {
	var b strings.Builder
	figures := r.Figures()
	for _, m := range batchRows {
		if m.figure != "batch.used_node_hours" { // which is assumed
			fmt.Fprintf(&b, "%s\t%s\n", m.name, m.text(replay.Estimate{N: 1, Mean: figures[m.figure]}, false))
		}
	}
	fmt.Fprintf(&b, "\nEvery borrowed node is assumed to have a guest that leaves after %gs. eucad allows at most %gs.\n",
		evictionTime.Seconds(), lend.EvictionTime.Seconds())
	for _, line := range provenanceLines(p) {
		fmt.Fprintln(&b, inert.Text(line[0]+": "+line[1], ""))
	}
	w := tabwriter.NewWriter(out, 0, 8, 2, ' ', 0)
	if _, err := io.WriteString(w, b.String()); err != nil {
		return err
	}
	return w.Flush()
}
