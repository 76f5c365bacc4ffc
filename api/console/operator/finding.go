package operator

import (
	"cmp"
	"slices"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

const findingsURL = "/operator/findings"

// A severity orders findings, the worst first.
type severity int

const (
	problem severity = iota
	warning
	skipped
	note
	passed
)

var severityBadges = [...]ui.Value{problem: ui.Badge("Problem", ui.Bad), warning: ui.Badge("Warning", ui.Warning),
	skipped: ui.Badge("Skipped", ui.Warning), note: ui.Badge("Note", ui.Neutral), passed: ui.Badge("OK", ui.Good)}

func severityOf(f admin.Finding) severity {
	switch {
	case f.Warning:
		return warning
	case f.Skipped:
		return skipped
	case f.Note:
		return note
	case f.OK:
		return passed
	}
	return problem
}

// checkup returns the admin API's cached findings, the worst first.
func (p pages) checkup(r *page.Request) (c admin.Checkup, err error) {
	err = p.get(r, "/cloud/checkup", &c)
	ui.SortFunc(c.Findings, func(a, b admin.Finding) int { return cmp.Compare(severityOf(a), severityOf(b)) })
	return c, err
}

// atLeast returns the findings that are as severe as s, or worse.
func atLeast(s severity, all []admin.Finding) []admin.Finding {
	return slices.DeleteFunc(slices.Clone(all), func(f admin.Finding) bool { return severityOf(f) > s })
}

// checkedAt says how current a checkup is.
func checkedAt(c admin.Checkup) string {
	if c.Finished.IsZero() {
		return "The first check of the hosts is running."
	}
	text := "Checked at " + exactTime(c.Finished).Text + "."
	if c.Running {
		text += " A new check is running."
	}
	return text
}

func findingTable(c admin.Checkup, findings []admin.Finding) ui.Table {
	t := ui.Table{Label: "Findings", Columns: []string{"Result", "Host", "Finding", "Fix"},
		Empty: ui.Empty{Text: "No problems were found."}}
	if c.Finished.IsZero() {
		t.Empty.Text = "The results appear here when all hosts have answered or timed out."
	}
	for _, f := range findings {
		s := severityOf(f)
		result := severityBadges[s]
		if result.Order = float64(s); s == passed {
			f.Fix = ""
		}
		t.Add("", result, ui.Text(cmp.Or(f.Host, "cloud")), ui.Text(f.What), ui.Text(f.Fix))
	}
	return t
}

func (p pages) findingList(r *page.Request) (*ui.Page, error) {
	c, err := p.checkup(r)
	return &ui.Page{Title: "Findings", Status: findingsTile(c), Live: true,
		Intro:   "What eucad doctor finds on every host. " + checkedAt(c),
		Actions: []ui.Action{{Label: "Check again", URL: findingsURL + "/check", Post: true}},
		Body:    []ui.Component{r.List(findingTable(c, c.Findings), "Result", "Host")}}, err
}

func (p pages) checkAgain(r *page.Request) (page.Outcome, error) {
	return page.Outcome{URL: findingsURL}, p.post(r, "/cloud/checkup", nil)
}

func findingsTile(c admin.Checkup) ui.Value {
	problems, warnings := len(atLeast(problem, c.Findings)), len(atLeast(warning, c.Findings))
	switch unsure := len(atLeast(skipped, c.Findings)); {
	case problems > 0:
		return ui.Badge(count(problems, "problem"), ui.Bad)
	case c.Finished.IsZero():
		return ui.Badge("Checking", ui.Busy)
	case warnings > 0:
		return ui.Badge(count(warnings, "warning"), ui.Warning)
	case unsure > 0:
		return ui.Badge(count(unsure, "check")+" skipped", ui.Warning)
	}
	return ui.Badge("No problems", ui.Good)
}
