package operator

import (
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/service"
	"eucad/store/cloud"
)

// ownAccountWarning returns a warning if the session belongs to the account, and nil otherwise.
func ownAccountWarning(r *page.Request, a admin.Account, consequence string) ui.Component {
	if a.ID != r.Session.Viewer.Account {
		return nil
	}
	return ui.Notice{Tone: ui.Warning, Title: "You are logged in to this account", Text: consequence}
}

func (p pages) suspendForm(r *page.Request) (*ui.Page, error) {
	a, err := p.account(r)
	return ui.Confirmation{Verb: "Suspend", What: a.Name, Parent: accountLink(a),
		Effect: "Its API calls and all requests to its buckets are rejected until you resume it. Nothing is deleted.",
		Body: []ui.Component{ownAccountWarning(r, a,
			"Suspending it ends your session. To resume it, run on the front end: eucad account resume "+a.Name)},
		Fields: []ui.Field{{Name: "stop", Label: "Also stop its instances", Type: ui.Checkbox}}}.Page(), err
}

// inventory lists what eucad account delete does before it asks.
func (p pages) inventory(r *page.Request, a admin.Account) ([]ui.Value, error) {
	var v admin.Inventory
	err := p.get(r, path("accounts", a.ID, "inventory"), &v)
	return service.Convert(v.Lines(), func(line *string) ui.Value { return ui.Text(*line) }), err
}

func (p pages) suspend(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	var s admin.Suspension
	if err := p.post(r, page.URL(path("accounts", id, "suspend"), "stop", r.Value("stop")), &s); err != nil {
		return page.Outcome{}, err
	}
	done := page.Done(accountURL(id), "Suspended %s. Instances stopping: %d, still running: %d.", s.Account,
		len(s.Stopping), len(s.GoOn))
	for _, instance := range slices.Sorted(maps.Keys(s.GoOn)) {
		if why := s.GoOn[instance]; why != "" {
			done.Message.Tone, done.Message.Items = ui.Warning, append(done.Message.Items, ui.Text(instance+": "+why))
		}
	}
	return done, nil
}

func (p pages) resume(r *page.Request) (page.Outcome, error) {
	var a cloud.Account
	err := p.post(r, path("accounts", r.PathValue("id"), "resume"), &a)
	return page.Done(accountURL(a.ID),
		"Resumed %s. Stopped instances stay stopped until their owner or group starts them.", a.Name), err
}

func (p pages) deleteAccountForm(r *page.Request) (*ui.Page, error) {
	a, err := p.account(r)
	if err != nil {
		return nil, err
	}
	owned, err := p.inventory(r, a)
	return ui.Confirmation{Verb: "Delete", What: a.Name, Parent: accountLink(a),
		Effect: "The account is suspended and its instances stop. It is deleted after the Recycle Bin's period, unless " +
			"you resume it.",
		Lead:  "This permanently deletes everything that the account owns, including its buckets with their objects:",
		Items: owned, Body: []ui.Component{ownAccountWarning(r, a, "Deleting it ends your session.")},
		Fields: []ui.Field{
			{Name: "confirmation", Label: "Account name", Required: true, Help: "Type " + a.Name + " to confirm."},
			{Name: "now", Label: "Delete it now; this cannot be undone", Type: ui.Checkbox}}}.Page(), err
}

func (p pages) deleteAccount(r *page.Request) (page.Outcome, error) {
	a, err := p.account(r)
	if err != nil {
		return page.Outcome{}, err
	}
	if r.Value("confirmation") != a.Name {
		return page.Outcome{}, page.Invalid("confirmation", "This is not the name of the account.")
	}
	if r.Value("now") != "true" {
		return p.postClosure(r, path("accounts", r.PathValue("id"), "close"))
	}
	return page.Done(accountsLink.URL, "The account %s is being deleted.", a.Name),
		p.call(r, http.MethodDelete, path("accounts", r.PathValue("id")), nil)
}

func (p pages) closeAccountForm(r *page.Request) (*ui.Page, error) {
	a, err := p.account(r)
	if err != nil {
		return nil, err
	}
	owned, err := p.inventory(r, a)
	return ui.Confirmation{Verb: "Close account", Title: "Close " + a.Name + "?", Parent: accountLink(a),
			Effect: "The account is suspended and its instances stop. Unless you resume it in time, it is then " +
				"deleted with everything that it owns.",
			Lead: "It now owns:", Items: owned,
			Body: []ui.Component{ownAccountWarning(r, a,
				"Closing it ends your session. To reopen it, run on the front end: eucad account resume "+a.Name)},
			Fields: []ui.Field{
				{Name: "days", Label: "Days until its deletion", Required: true,
					Value: strconv.Itoa(admin.ClosedDays)}}}.Page(),
		err
}

func (p pages) closeAccount(r *page.Request) (page.Outcome, error) {
	days := r.Value("days")
	if days == "" { // it would mean the Recycle Bin's period
		return page.Outcome{}, page.Invalid("days", "Enter a number of days.")
	}
	return p.postClosure(r, page.URL(path("accounts", r.PathValue("id"), "close"), "days", days))
}

func (p pages) postClosure(r *page.Request, route string) (page.Outcome, error) {
	id := r.PathValue("id")
	var c admin.Closure
	if err := p.post(r, route, &c); err != nil {
		return page.Outcome{}, err
	}
	return page.Done(accountURL(id), "Closed %s. It will be deleted on %s. Instances stopping: %d, still running: %d.",
		c.Account, c.DeleteAt.Format(time.DateOnly), len(c.Stopping), len(c.GoOn)), nil
}
