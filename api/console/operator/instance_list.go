package operator

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/search"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

var instancesLink = ui.Link("All instances", "/operator/instances")

// maxLiveInstances is the longest list that updates itself. Each update reads all instances and asks all nodes.
const maxLiveInstances = 2000

func instanceState(i *admin.ListedInstance) ui.Value {
	switch {
	case i.Impaired && i.State == string(cloud.Running):
		return noted(ui.State("impaired"), "its node is unreachable")
	case i.MigratingTo != "":
		return noted(ui.Badge("migrating", ui.Busy), "to "+i.MigratingTo)
	}
	return ui.State(i.State)
}

// keywords returns the addresses and tags of an instance.
func keywords(i *admin.ListedInstance) (all []string) {
	for _, a := range i.Addresses {
		all = append(all, a.String())
	}
	for key, value := range i.Tags {
		all = append(all, key+"="+value)
	}
	slices.Sort(all)
	return all
}

// instanceTable lists the newest instances first.
func instanceTable(all []admin.ListedInstance, l loads, accounts accountLinks) ui.Table {
	t := ui.Table{Label: "Instances", Empty: ui.Empty{Text: "No account has instances."},
		Columns: []string{"Instance", "Account", "Type", "State", "CPU", "Memory", "Node"}}
	for _, i := range slices.Backward(all) {
		name := resource(i.ID, i.Tags["Name"])
		name.Keywords = strings.Join(keywords(&i), "\n")
		cpu, memory := l.ofInstance(&i)
		t.Add(i.ID, name, accounts.to(i.Account), ui.Text(i.Type), instanceState(&i), cpu, memory,
			noted(nodeLink(i.Node), i.Zone))
	}
	return t
}

func (p pages) instanceList(r *page.Request) (*ui.Page, error) {
	var all []admin.ListedInstance
	accounts, err1 := p.accountLinks(r)
	l, err2 := p.loads(r, "")
	if err := errors.Join(err1, err2, p.get(r, "/instances", &all)); err != nil {
		return nil, err
	}
	return &ui.Page{Title: instancesLink.Text, Live: len(all) <= maxLiveInstances,
		Body: []ui.Component{r.List(instanceTable(all, l, accounts), "Account", "State", "Node")}}, nil
}

// SearchSources returns what only operators may search. adminAPI is as for Register.
func SearchSources(adminAPI http.Handler) []search.Source {
	p := pages{admin: adminAPI}
	return []search.Source{{Type: "Tenant's instance", List: p.searchInstances}, {Type: "Node", List: p.searchNodes},
		{Type: "Account", List: p.searchAccounts}}
}

func (p pages) searchInstances(r *page.Request) (found []search.Resource, err error) {
	var all []admin.ListedInstance
	err = p.get(r, "/instances", &all)
	for _, i := range all {
		if i.AccountID != r.Session.Viewer.Account { // the search has those from EC2
			found = append(found, search.Resource{ID: i.ID, Name: i.Tags["Name"], URL: resource(i.ID, "").URL,
				Account: i.Account, Texts: append(keywords(&i), i.Account, i.State, i.Type, i.Zone, i.Node)})
		}
	}
	return found, err
}

func (p pages) searchNodes(r *page.Request) (found []search.Resource, err error) {
	var all []admin.Node
	err = p.get(r, "/nodes", &all)
	for _, n := range all {
		found = append(found, search.Resource{ID: n.Name, URL: nodeLink(n.Name).URL, Texts: []string{n.Zone, n.Status()}})
	}
	return found, err
}

func (p pages) searchAccounts(r *page.Request) (found []search.Resource, err error) {
	var all []admin.Account
	err = p.get(r, "/accounts", &all)
	for _, a := range all {
		found = append(found, search.Resource{ID: a.ID, Name: a.Name, URL: accountLink(a).URL})
	}
	return found, err
}
