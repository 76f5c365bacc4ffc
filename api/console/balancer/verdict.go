package balancer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/module/elb"
)

// maxExamined limits the work for one page. It is more load balancers than the default quotas allow.
const maxExamined = 150

// examine returns the report on a resource that the API has just described, if the user may read what it reveals.
func (s Sources) examine(r *page.Request, arn string) (elb.Report, error) {
	needed := []string{"DescribeInstanceHealth"}
	if strings.Count(arn, "/") > 1 { // that of a Classic Load Balancer has one
		needed = []string{"DescribeListeners", "DescribeTargetHealth"}
	}
	if slices.ContainsFunc(needed, func(action string) bool { return !r.May(prefix + action) }) {
		return elb.Report{}, nil
	}
	return s.Examine(r.Context(), arn)
}

// verdict returns the badge of a load balancer or a listener.
func verdict(v elb.Verdict) ui.Value {
	tone := map[elb.Verdict]ui.Tone{elb.Serving: ui.Good, elb.Starting: ui.Busy, elb.Degraded: ui.Warning,
		elb.Down: ui.Bad}
	return ui.Badge(cmp.Or(string(v), "health unknown"), cmp.Or(tone[v], ui.Neutral))
}

// targetsVerdict returns the badge of targets, which can be healthy although no client reaches their listener.
func targetsVerdict(v elb.Verdict) ui.Value {
	if v == elb.Serving {
		return ui.Badge("healthy", ui.Good)
	}
	return verdict(v)
}

// verdictOf returns the badge of a load balancer or a target group.
func verdictOf(arn string, v elb.Verdict) ui.Value {
	if isGroup(arn) {
		return targetsVerdict(v)
	}
	return verdict(v)
}

func count(h elb.GroupHealth) string { return fmt.Sprintf("%d of %d healthy", h.Healthy, h.Total) }

// health returns the verdict on a load balancer or a target group, with a short reason.
func (s Sources) health(r *page.Request, arn string) ui.Value {
	report, err := s.examine(r, arn)
	if err != nil {
		return ui.Value{Text: verdict("").Text, Tone: ui.Warning, Note: ui.Failed(err).Text}
	}
	v := verdictOf(arn, report.Verdict)
	if h, ok := report.Groups[arn]; ok && report.Verdict == elb.Serving {
		v.Note = count(h)
	} else if report.Verdict != elb.Serving && len(report.Problems) > 0 {
		v.Note = report.Problems[0].Text
	}
	return v
}

// withHealth is page.Request.List for a table whose IDs are ARNs. It fills in the second column, Health. Rows beyond
// maxExamined are examined only when they are shown.
func (s Sources) withHealth(r *page.Request, t ui.Table, filtered string) ui.Table {
	fill := func(rows []ui.Row) {
		for _, row := range rows {
			if row.Cells[1].Text == "" {
				row.Cells[1] = s.health(r, row.ID)
			}
		}
	}
	fill(t.Rows[:min(len(t.Rows), maxExamined)])
	t = r.List(t, "Health", filtered)
	fill(t.Rows)
	return t
}

// An Ailing load balancer does not serve, or is degraded.
type Ailing struct {
	Link   ui.Value
	Health ui.Value // a badge; its Note is the main cause, which names the target group if one is at fault
}

// NeedAttention returns the account's Ailing load balancers, for an overview. It examines at most maxExamined, and
// also returns how many it has left out.
func (s Sources) NeedAttention(r *page.Request) (ailing []Ailing, unexamined int, _ error) {
	if !r.May(prefix + "DescribeLoadBalancers") {
		return nil, 0, nil
	}
	all, err := List(r)
	for _, lb := range all[:min(len(all), maxExamined)] {
		if h := s.health(r, lb.ARN); h.Tone == ui.Bad || h.Tone == ui.Warning {
			ailing = append(ailing, Ailing{Link(lb.Name), h})
		}
	}
	return ailing, max(len(all)-maxExamined, 0), err
}
