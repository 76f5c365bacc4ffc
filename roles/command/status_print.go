package command

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"eucad/api/admin"
)

// With these limits, the status of a cloud of any size fits one screen.
const (
	statusFindings = 3
	statusGaps     = 2
	statusWork     = 2
	screenLines    = 24 // capacity gets those that are left
)

// first returns the first n of a list unless all are wanted, and how many it leaves out.
func first[T any](list []T, n int, all bool) (shown []T, more int) {
	if all || len(list) <= n {
		return list, 0
	}
	return list[:n], len(list) - n
}

func printStatus(w io.Writer, s admin.CloudStatus, all bool) error {
	head := rendered(func(t table) { findingRows(t, s, all) })
	if len(s.Capacity) == 0 {
		_, err := io.WriteString(w, head)
		return err
	}
	state := rendered(func(t table) { stateRows(t, s, all) })
	const blankLines = 2
	lines := screenLines - strings.Count(head+state, "\n") - blankLines
	_, err := fmt.Fprint(w, head, "\n", rendered(func(t table) { capacityRows(t, s, lines, all) }), "\n", state)
	return err
}

func rendered(fill func(table)) string {
	var text strings.Builder
	t := newTable(&text)
	fill(t)
	_ = t.Flush() // a Builder takes everything
	return text.String()
}

func findingRows(t table, s admin.CloudStatus, all bool) {
	t.row(headline(s)) // monitoring systems show the first line
	findings, moreFindings := first(s.Findings, statusFindings, all)
	for _, f := range findings {
		t.row(string(f.Severity()) + ": " + admin.OneLine(f.Text()))
		if f.Fix != "" {
			t.row("  fix: " + f.Fix)
		}
	}
	gaps, moreGaps := first(s.Gaps, statusGaps, all)
	for _, g := range gaps {
		t.row("unknown: " + g.What + ": " + admin.OneLine(g.Why))
	}
	if more := moreFindings + moreGaps; more > 0 {
		t.row(fmt.Sprintf("and %d more; see eucad status --all", more))
	}
}

func headline(s admin.CloudStatus) string {
	counts := map[string]int64{"unknown": int64(len(s.Gaps))}
	for _, f := range s.Findings {
		counts[string(f.Severity())]++
	}
	summary := admin.Counts(counts)
	if counts[string(admin.Warning)] > 1 { // it sorts last
		summary += "s"
	}
	if s.Health == admin.OK {
		summary = "no findings"
	}
	return fmt.Sprintf("%s: %s (%s UTC)", strings.ToUpper(string(s.Health)), summary, s.At.Format(time.DateTime))
}

// capacityRows leaves out the emptiest resources if it would need more lines than it has.
func capacityRows(t table, s admin.CloudStatus, lines int, all bool) {
	fullest := slices.SortedStableFunc(slices.Values(s.Capacity), func(a, b admin.Capacity) int {
		return cmp.Or(cmp.Compare(b.Percent(), a.Percent()), cmp.Compare(b.Used, a.Used))
	})
	const ownLines = 2 // the heading, and the count of the others
	shown, more := first(fullest, lines-ownLines, all || len(fullest) < lines)
	t.row("CAPACITY", "USED", "FULL", "FORECAST")
	for _, c := range s.Capacity {
		switch {
		case !slices.Contains(shown, c):
		case c.Unknown != "":
			t.row(c.Label(), "unknown", "", "")
		case c.Size == 0:
			t.row(c.Label(), c.Amount(), "", "")
		default:
			t.row(c.Label(), c.Amount(), fmt.Sprint(c.Percent(), "%"), c.Forecast(s.At))
		}
	}
	if more > 0 {
		t.row(fmt.Sprintf("and %d emptier; see eucad status --all", more))
	}
}

func stateRows(t table, s admin.CloudStatus, all bool) {
	if roles := leadingRoles(admin.Overview{FrontEnds: s.FrontEnds}); len(roles) > 0 {
		t.row("Front ends", strings.Join(roles, ", "))
	}
	if s.Work != nil {
		t.row("Nodes", admin.Counts(s.Nodes))
		t.row("Instances", admin.Counts(s.Instances))
	}
	if len(s.ServiceGuests) > 0 {
		t.row("Service guests", admin.Counts(s.ServiceGuests))
	}
	switch b := s.Backup; {
	case b == nil:
	case b.Made.IsZero():
		t.row("Last full backup", "none")
	default:
		t.row("Last full backup", admin.Roughly(time.Since(b.Made))+" ago, "+b.Path)
	}
	t.row("Continuous log", s.LagText())
	if s.Work == nil {
		return
	}
	t.row("In progress", s.Work.Summary())
	var items []string
	for _, task := range s.Work.FirstTasks {
		items = append(items, fmt.Sprintf("%s of %s: %s, %d%%", task.ID, task.Account, task.What, task.Percent))
	}
	for _, i := range s.Work.OldestInstances {
		items = append(items, strings.TrimSuffix(fmt.Sprintf("%s of %s: %s, %s", i.ID, i.Account, i.State, i.Why), ", "))
	}
	items, _ = first(items, statusWork, all)
	for _, item := range items {
		t.row(" ", item)
	}
}
