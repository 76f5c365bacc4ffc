// Package sharing shows and changes which accounts can use an image or a snapshot.
package sharing

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

// Everyone stands for all accounts in place of an account ID.
const Everyone = "all"

// A Kind is a type of resource that can be shared.
type Kind struct {
	Path   string // of its list
	Action string // that modifies the attribute
	Effect string // tells the user what sharing allows

	// Accounts returns those that a resource is shared with.
	Accounts func(r *page.Request, id string) ([]string, error)
	// Input returns the action's input for a change of a resource.
	Input func(id string, c Change) any
}

// A Change grants or withdraws the use of a resource.
type Change struct {
	Operation        string // "add" or "remove"
	Accounts, Groups []string
}

// Register adds the forms.
func (k *Kind) Register(o page.Router) {
	o.Form(k.Path+"/{id}/share", k.shareForm, k.share)
	o.Form(k.Path+"/{id}/unshare", k.unshareForm, k.unshare)
}

func describe(account string) string {
	if account == Everyone {
		return "all accounts"
	}
	return "account " + account
}

// Section lists the accounts that a resource is shared with.
func (k *Kind) Section(r *page.Request, id string) ui.Section {
	base := ui.Resource(id).URL
	accounts, err := k.Accounts(r, id)
	if err != nil {
		return ui.Box("Sharing", ui.Failed(err))
	}
	t := ui.Table{Label: "Sharing", Columns: []string{"Shared with", ""},
		Empty: ui.Empty{Text: "Private. Only this account can use it."}}
	for _, account := range accounts {
		t.Add("", ui.Text(describe(account)),
			ui.Buttons(r.Action("Stop sharing", page.URL(base+"/unshare", "account", account), k.Action)))
	}
	return ui.Section{Title: "Sharing", Body: []ui.Component{t},
		Actions: []ui.Action{r.Action("Share", base+"/share", k.Action)}}
}

func (k *Kind) modify(r *page.Request, operation, account string) error {
	c := Change{Operation: operation, Accounts: []string{account}}
	if account == Everyone {
		c.Accounts, c.Groups = nil, c.Accounts
	}
	return r.Exec(k.Input(r.PathValue("id"), c))
}

func (k *Kind) shareForm(r *page.Request) (*ui.Page, error) {
	id := r.PathValue("id")
	return &ui.Page{Title: "Share " + id, Parent: ui.Resource(id), Intro: k.Effect,
		Form: &ui.Form{Submit: "Share", Permission: k.Action, Fields: []ui.Field{
			{Name: "UserId", Label: "Account ID", Placeholder: "123456789012"},
			{Name: "Public", Label: "Share with all accounts of this cloud instead", Type: ui.Checkbox},
		}}}, nil
}

func (k *Kind) share(r *page.Request) (page.Outcome, error) {
	account, public := r.Value("UserId"), r.Value("Public") != ""
	if public == (account != "") || account == Everyone {
		return page.Outcome{}, page.Invalid("UserId", "Either enter an account ID or share with all accounts.")
	}
	if public {
		account = Everyone
	}
	err := k.modify(r, "add", account)
	return page.Done(ui.Resource(r.PathValue("id")).URL, "Shared with %s.", describe(account)), err
}

func (k *Kind) unshareForm(r *page.Request) (*ui.Page, error) {
	return ui.Confirmation{Verb: "Stop sharing", What: "with " + describe(r.Value("account")),
		Parent: ui.Resource(r.PathValue("id")), Permission: k.Action,
		Effect: "Instances, volumes and copies that others have already created from it are not affected."}.Page(), nil
}

func (k *Kind) unshare(r *page.Request) (page.Outcome, error) {
	account := r.Value("account")
	return page.Done(ui.Resource(r.PathValue("id")).URL, "Stopped sharing with %s.", describe(account)),
		k.modify(r, "remove", account)
}
