package operator

import (
	"cmp"
	"fmt"
	"math"
	"strconv"

	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud/usage"
)

const usageURL = "/operator/usage"

// usageReport shows what eucad usage --by account does.
func (p pages) usageReport(r *page.Request) (*ui.Page, error) {
	from, to, account := cmp.Or(r.Value("from"), r.Now().UTC().Format("2006-01")+"-01"), r.Value("to"), r.Value("account")
	out := &ui.Page{Title: "Usage by account", Intro: "Times are in UTC. Figures for the current hour are not final.",
		Body: []ui.Component{ui.Filter{Path: usageURL, Submit: "Show", Fields: []ui.Field{
			{Name: "from", Label: "From", Value: from, Help: "A date, or an age such as 7d."},
			{Name: "to", Label: "Until", Value: to, Help: "The first day that is left out."},
			{Name: "account", Label: "Account", Value: account, Help: "A name or an ID."}}}}}
	var report usage.Report
	err := p.get(r, page.URL("/usage", "by", "account", "from", from, "to", to, "account", account), &report)
	if err != nil {
		out.Body = append(out.Body, ui.Failed(err))
		return out, nil
	}
	for _, warning := range report.Warnings {
		out.Body = append(out.Body, ui.Notice{Tone: ui.Warning, Text: warning})
	}
	t := ui.Table{Label: "Usage", Columns: []string{"Owner", "What", "State", "Amount", "Unit"},
		Empty: ui.Empty{Text: "No usage in this period."}}
	totals, total := map[string]float64{}, 0.0
	for _, row := range report.Rows {
		totals[row.Keys[0]] += row.Cost
		total += row.Cost
	}
	money := func(n float64) ui.Value { return ui.Value{Text: fmt.Sprintf("%.2f %s", n, report.Currency), Order: n} }
	if total > 0 {
		t.Columns = append(t.Columns, "Cost", "Total of the account")
		out.Body = append(out.Body, ui.Tiles{{Label: "Total cost", Value: money(total)}})
	}
	for i, row := range report.Rows {
		amount := ui.Value{Text: strconv.FormatFloat(math.Round(row.Amount*1e4)/1e4, 'f', -1, 64), Order: row.Amount}
		if row.Unsure > 0 {
			amount.Note = "partly estimated"
		}
		cells := []ui.Value{ui.Text(row.Keys[0]), ui.Text(row.What), ui.Text(row.State), amount, ui.Text(row.Unit)}
		if total > 0 {
			cells = append(cells, money(row.Cost), money(totals[row.Keys[0]]))
		}
		t.Add(fmt.Sprintf("%06d", i), cells...)
	}
	out.Body = append(out.Body, r.List(t, "What"))
	return out, nil
}
