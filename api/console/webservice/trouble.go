package webservice

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"eucad/api/console/cache"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/stack"
	"eucad/api/console/ui"
)

const (
	maxExamined = 50 // services; each takes several calls

	// troubleTime limits the age of what is not in the change feed, such as failed launches and status checks.
	troubleTime = 10 * time.Second
)

var troubleWatch = cache.Watch{Cloud: []string{"image"}, Tables: []string{"cloudformation_stack", "autoscaling_group",
	"autoscaling_refresh", "launch_template", "launch_template_version", "key_pair", "elb_target", "elb_health"}}

// Troubled returns a link to each service that does not serve or is degraded, as its own page judges it. A link's Note
// has the service's state and the reason. If it has left services out, a last link to the list says so. The result is
// read-only.
func Troubled(r *page.Request, s scaling.Sources) ([]ui.Value, error) {
	if !r.May("cloudformation:DescribeStacks") {
		return nil, nil
	}
	return page.Cached(r, "troubled web services", troubleWatch, func() (all []ui.Value, _ error) {
		first, err := page.Cached(r, "first web services", cache.Tables("cloudformation_stack"),
			func() ([]ui.Row, error) { return firstServices(r) })
		if len(first) == 0 {
			return nil, err
		}
		r.ValidUntil(r.Now().Add(troubleTime))
		rows := slices.Clone(first[:min(len(first), maxExamined)])
		for i := range rows {
			rows[i].Cells = slices.Clone(rows[i].Cells)
		}
		pages{s}.fillHealth(r, rows)
		for _, row := range rows {
			if link, h := row.Cells[0], row.Cells[1]; h.Tone == ui.Bad || h.Tone == ui.Warning && h.Text != unknown {
				link.Note = h.Text + ": " + cmp.Or(h.Note, "Its page says why.")
				all = append(all, link)
			}
		}
		if len(first) > maxExamined {
			all = append(all, ui.Value{Text: parent.Text, URL: parent.URL,
				Note: fmt.Sprintf("Only the first %d were examined.", maxExamined)})
		}
		return all, err
	})
}

// firstServices returns rows for fillHealth. There is one more than maxExamined if the account has more.
func firstServices(r *page.Request) (rows []ui.Row, _ error) {
	stacks, err := stack.List(r)
	for _, s := range stacks {
		if isService(s) && len(rows) <= maxExamined {
			rows = append(rows, ui.Row{ID: *s.StackId, Cells: []ui.Value{lookup.ServiceLink(*s.StackId), stackBadge(&s)}})
		}
	}
	return rows, err
}
