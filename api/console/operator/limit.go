package operator

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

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
	return ui.Section{Title: "Limits", Body: []ui.Component{r.List(t)},
		Actions: []ui.Action{{Label: "Edit several", URL: edit + "/several"}, {Label: "Set all", URL: edit}}}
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

// limitsForm has a field for each limit.
func (p pages) limitsForm(r *page.Request) (*ui.Page, error) {
	a, err := p.account(r)
	if err != nil {
		return nil, err
	}
	limits, err := p.limits(r, a)
	form := &ui.Form{Submit: "Save"}
	for i, l := range limits {
		f := ui.Field{Name: l.Kind, Label: l.Kind, Required: true, Value: limitText(l),
			Help: fmt.Sprintf("%s per %s. The default is %d.", l.Unit, l.Per, l.Default)}
		if i == 0 { // a form with a heading keeps its buttons in view
			f.Heading = "Limits"
		}
		form.Fields = append(form.Fields, f)
	}
	return &ui.Page{Title: "Edit the limits of " + a.Name, Parent: accountLink(a), Form: form,
		Intro: `Each is a number, "unlimited" or "default". Lowering a limit deletes nothing.`}, err
}

// setLimits saves only the edited limits, so that the others keep following their defaults.
func (p pages) setLimits(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	var limits []admin.Limit
	if err := p.get(r, path("accounts", id, "limits"), &limits); err != nil {
		return page.Outcome{}, err
	}
	var set []string
	for _, l := range limits {
		if r.PostForm.Has(l.Kind) && r.Value(l.Kind) != limitText(l) {
			set = append(set, l.Kind+"="+r.Value(l.Kind))
		}
	}
	if set == nil {
		return page.Done(accountURL(id), "No limit was changed."), nil
	}
	if err := p.post(r, path("accounts", id, "limits")+"?"+url.Values{"set": set}.Encode(), nil); err != nil {
		kind, _, _ := strings.Cut(ui.Failed(err).Text, "=") // the message starts with the bad setting
		return page.Outcome{}, page.InField(kind, err)
	}
	return page.Done(accountURL(id), "Saved %s.", strings.Join(set, ", ")), nil
}
