package operator

import (
	"fmt"
	"net/url"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

var accountsLink = ui.Link("Accounts", "/operator/accounts")

// accountURL has the ID, because a name can be reused, or be "create".
func accountURL(id string) string { return accountsLink.URL + path(id) }

func accountState(a admin.Account) ui.Value {
	switch {
	case a.State != cloud.AccountActive:
		return ui.Badge(a.Status(), ui.Busy)
	case a.Suspended:
		return ui.Badge(a.Status(), ui.Warning)
	}
	return ui.Badge(a.Status(), ui.Good)
}

func (p pages) accountList(r *page.Request) (*ui.Page, error) {
	t := ui.Table{Label: "Accounts", Columns: []string{"Name", "ID", "State", "Created"}}
	v := r.View(t.Columns)
	paged := len(v.Search) == 0 && v.Column < 0 && v.Filter("State") == ""
	var found admin.AccountPage
	var err error
	if paged {
		err = p.readPage(r, v, "/account-page", url.Values{}, &found, &found.Total)
	} else {
		err = p.get(r, "/accounts", &found.Accounts)
	}
	if err != nil {
		return nil, err
	}
	for _, a := range found.Accounts {
		t.Add(a.ID, accountLink(a), ui.Mono(a.ID), accountState(a), ui.Time(a.Created))
	}
	if paged {
		t.Controls = v.Controls(found.Total, map[string][]string{"State": found.Statuses})
	} else {
		t = r.List(t, "State")
	}
	return &ui.Page{Title: "Accounts", Live: true, Body: []ui.Component{t},
		Actions: []ui.Action{{Label: "Create several", URL: accountsLink.URL + "/create-several"},
			{Label: "Create account", URL: accountsLink.URL + "/create", Style: ui.Primary}}}, nil
}

// account returns the account that the URL names.
func (p pages) account(r *page.Request) (a admin.Account, err error) {
	err = p.get(r, path("accounts", r.PathValue("id")), &a)
	return a, err
}

func (p pages) accountDetail(r *page.Request) (*ui.Page, error) {
	a, err := p.account(r)
	if err != nil {
		return nil, err
	}
	var d ui.Details
	d.Add("ID", ui.Mono(a.ID))
	d.Add("Created", ui.Time(a.Created))
	d.Add("Reports", ui.List(ui.Link("Instances", page.URL(instancesLink.URL, "account", a.Name)),
		ui.Link("Audit trail", page.URL(auditLink.URL, "account", a.ID)),
		ui.Link("Usage", page.URL(usageURL, "account", a.ID)),
		ui.Link("Service levels", page.URL(serviceLevelsURL, "account", a.ID))))
	out := &ui.Page{Title: a.Name, Parent: accountsLink, Status: accountState(a), Live: true,
		Body: []ui.Component{ui.Box("Details", d)}}
	if a.State != cloud.AccountActive {
		return out, nil
	}
	base := accountURL(a.ID)
	suspend := ui.Action{Label: "Suspend", URL: base + "/suspend"}
	if a.Suspended {
		suspend = ui.Action{Label: "Resume", URL: base + "/resume", Post: true}
	}
	out.Actions = []ui.Action{suspend, {Label: "Close", URL: base + "/close"},
		{Label: "Delete", URL: base + "/delete", Style: ui.Danger}}
	out.Body = append(out.Body, p.limitSection(r, a))
	return out, nil
}

func createAccountForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create account", Parent: accountsLink,
		Intro: "The account gets a root access key, a default VPC and EC2's default limits.",
		Form: &ui.Form{Submit: "Create", Fields: []ui.Field{{Name: "name", Label: "Name", Required: true,
			Help: "Up to 63 lower-case letters, digits and dashes."}}}}, nil
}

func (p pages) createAccount(r *page.Request) (page.Outcome, error) {
	name := r.Value("name")
	if name == "" {
		return page.Outcome{}, page.Invalid("name", "Enter a name.")
	}
	var c admin.Credentials
	if err := p.post(r, path("accounts", name), &c); err != nil {
		return page.Outcome{}, page.InField("name", err)
	}
	environment := fmt.Sprintf("export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\n"+
		"export AWS_DEFAULT_REGION=%s\nexport AWS_ENDPOINT_URL=%s\n",
		c.AccessKeyID, c.SecretAccessKey, c.Region, c.Endpoint)
	body := []ui.Component{
		ui.Notice{Tone: ui.Warning, Text: "Save the key now and give it to the account's owner. " +
			"The console does not show it again."},
		ui.Code{Label: "Root access key of account " + c.Account, Text: environment, Filename: c.Name + ".env"},
		bundleHint(c),
	}
	return page.Outcome{Page: &ui.Page{Title: "Created the account " + c.Name, Parent: accountsLink, Body: body,
		Actions: []ui.Action{{Label: "Open account", URL: accountURL(c.Account)}}}}, nil
}

// bundleHint returns nil if clients need no CA bundle.
func bundleHint(c admin.Credentials) ui.Component {
	if c.CABundle == "" {
		return nil
	}
	return ui.Paragraph("Clients also need a copy of the front end's file " + c.CABundle +
		", with its path in AWS_CA_BUNDLE.")
}
