package operator

import (
	"fmt"
	"slices"
	"strconv"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

func (p pages) limits(r *page.Request, a admin.Account) (limits []admin.Limit, err error) {
	err = p.get(r, path("accounts", a.ID, "limits"), &limits)
	return limits, err
}

func limitText(l admin.Limit) string {
	if l.Limit == nil {
		return "unlimited"
	}
	return strconv.FormatInt(*l.Limit, 10)
}

func (p pages) limitSection(r *page.Request, a admin.Account) ui.Section {
	limits, err := p.limits(r, a)
	if err != nil {
		return ui.Box("Limits", ui.Failed(err))
	}
	edit := accountURL(a.ID) + "/limits"
	t := ui.Table{Label: "Limits", Columns: []string{"Name", "Used", "Limit", ""}}
	for _, l := range limits {
		var used ui.Value
		switch {
		case l.Used != nil && l.Limit != nil:
			used = ui.Meter(float64(*l.Used), float64(*l.Limit), fmt.Sprintf("%d of %d", *l.Used, *l.Limit))
		case l.Used != nil:
			used = ui.Text(strconv.FormatInt(*l.Used, 10))
		}
		limit := noted(ui.Text(limitText(l)), l.Unit+" per "+l.Per)
		if l.Limit != nil {
			limit.Order = float64(*l.Limit)
		}
		t.Add(l.Kind, noted(ui.Text(l.Name), l.Kind), used, limit,
			ui.Buttons(ui.Action{Label: "Edit", URL: page.URL(edit, "kind", l.Kind)}))
	}
	return ui.Section{Title: "Limits", Actions: []ui.Action{{Label: "Set all", URL: edit}},
		Body: []ui.Component{r.List(t)}}
}

// limitForm edits the limit that the parameter kind names, or all of them.
func (p pages) limitForm(r *page.Request) (*ui.Page, error) {
	a, err := p.account(r)
	if err != nil {
		return nil, err
	}
	title := "Set all limits of " + a.Name
	field := ui.Field{Name: "limit", Label: "All limits", Type: ui.Radios,
		Help:    "This replaces every custom limit of the account.",
		Options: []ui.Option{{Value: "default", Label: "EC2's defaults"}, {Value: "unlimited", Label: "Unlimited"}}}
	if kind := r.Value("kind"); kind != "" {
		limits, err := p.limits(r, a)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(limits, func(l admin.Limit) bool { return l.Kind == kind })
		if i < 0 {
			return nil, page.ErrNotFound
		}
		l := limits[i]
		title = "Edit limit: " + l.Name
		field = ui.Field{Name: "limit", Label: "Limit", Required: true, Value: limitText(l),
			Help: fmt.Sprintf(`A number of %s per %s, "unlimited", or "default" for %d.`, l.Unit, l.Per, l.Default)}
	}
	return &ui.Page{Title: title, Parent: accountLink(a), Intro: "Lowering a limit deletes nothing.",
		Form: &ui.Form{Submit: "Save", Fields: []ui.Field{field}}}, nil
}

func (p pages) setLimit(r *page.Request) (page.Outcome, error) {
	id, set := r.PathValue("id"), r.Value("limit")
	if set == "" && r.Value("kind") == "" {
		return page.Outcome{}, page.Invalid("limit", "Choose what to set all limits to.")
	}
	if set == "" {
		return page.Outcome{}, page.Invalid("limit", "Enter a limit.")
	}
	if kind := r.Value("kind"); kind != "" {
		set = kind + "=" + set
	}
	err := p.post(r, page.URL(path("accounts", id, "limits"), "set", set), nil)
	return page.Done(accountURL(id), "Saved the limits."), page.InField("limit", err)
}
