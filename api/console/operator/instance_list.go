package operator

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	"eucad/api/admin"
	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/search"
	"eucad/api/console/ui"
)

var instancesLink = ui.Link("All instances", "/operator/instances")

// maxLiveInstances is how many instances a page may read and still update itself.
const maxLiveInstances = 2000

func instanceState(i *admin.ListedInstance) ui.Value {
	switch i.Condition() {
	case admin.Impaired:
		return noted(ui.State(admin.Impaired), "its node is unreachable")
	case admin.Migrating:
		return noted(ui.Badge(admin.Migrating, ui.Busy), "to "+i.MigratingTo)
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

var instanceColumns = []string{"Instance", "Account", "Type", "State", "CPU", "Memory", "Node"}

func instanceTable(all []admin.ListedInstance, l loads, accounts *accountLinks) ui.Table {
	t := ui.Table{Label: "Instances", Empty: ui.Empty{Text: "No account has instances."}, Columns: instanceColumns}
	for _, i := range all {
		t.Add(i.ID, instanceCells(&i, l, accounts)...)
	}
	return t
}

func instanceCells(i *admin.ListedInstance, l loads, accounts *accountLinks) []ui.Value {
	name := resource(i.ID, i.Name())
	name.Keywords = strings.Join(keywords(i), "\n")
	cpu, memory := l.ofInstance(i)
	return []ui.Value{name, accounts.to(i.Account), ui.Text(i.Type), instanceState(i), cpu, memory,
		noted(nodeLink(i.Node), i.Zone)}
}

// instanceList lists the newest instances first.
func (p pages) instanceList(r *page.Request) (*ui.Page, error) {
	var choices admin.InstanceChoices
	if err := p.get(r, "/instance-choices", &choices); err != nil {
		return nil, err
	}
	v, accounts := r.View(instanceColumns), p.accountLinks(r)
	account, state, node := v.Filter("Account"), v.Filter("State"), v.Filter("Node")
	searched := len(v.Search) > 0 || v.Column >= 0
	byLoad := v.Column >= 0 && slices.Contains([]string{"CPU", "Memory"}, instanceColumns[v.Column])
	var found admin.InstancePage
	var err error
	paged, cached := true, 0
	switch {
	case account != "" && !slices.Contains(choices.Accounts, account):
	case state != "" && !slices.Contains(choices.States, state):
	case !searched && state == "" && node == "":
		err = p.readPage(r, v, "/instance-page", page.Params("account", account), &found, &found.Total)
	case searched && !byLoad && node == "":
		found, cached, err = p.cachedInstances(r, account, accounts)
	default:
		paged = false
		found.Instances, err = p.filterInstances(r, account, state, node)
	}
	if err != nil {
		return nil, err
	}
	l, err := p.loadsOf(r, found.Instances)
	t := instanceTable(found.Instances, l, accounts)
	if !paged {
		t = r.List(t, "Account", "State", "Node")
		found.Total = t.Controls.Total
	}
	t.Controls = v.Controls(found.Total,
		map[string][]string{"Account": choices.Accounts, "State": choices.States, "Node": choices.Nodes})
	return &ui.Page{Title: instancesLink.Text, Live: max(len(found.Instances), cached) <= maxLiveInstances,
		Body: []ui.Component{t}}, err
}

// filterInstances returns all instances that may match the filters, the newest first.
func (p pages) filterInstances(r *page.Request, account, state, node string) (all []admin.ListedInstance, _ error) {
	params := page.Params("account", account, "node", node)
	if state != admin.Impaired && state != admin.Migrating {
		params.Set("state", state)
	}
	err := p.get(r, "/instances?"+params.Encode(), &all)
	slices.Reverse(all)
	return all, err
}

// allInstances is the Watch of what is made from instanceRows.
var allInstances = cache.Watch{Rows: "instance", Shared: true, Uses: []string{"interface"}}

// instanceRows returns the instances of an account that have some IDs. "" is any account, and nil is any ID.
func (p pages) instanceRows(r *page.Request, account string, ids []string) (rows []admin.InstanceRow, _ error) {
	err := p.get(r, "/instance-rows?"+url.Values{"account": {account}, "id": ids}.Encode(), &rows)
	return rows, err
}

// cachedInstances returns the page of a view that searches or sorts, and among how many instances it has chosen.
func (p pages) cachedInstances(
	r *page.Request, account string, accounts *accountLinks,
) (found admin.InstancePage, among int, _ error) {
	var last []admin.InstanceRow // Paged reads the visible ones last
	read := func(rows *page.Rows) (err error) {
		last, err = p.instanceRows(r, account, rows.IDs)
		for _, i := range slices.Backward(last) {
			rows.Add(i.ID, instanceCells(&i.ListedInstance, nil, accounts)...)
			rows.Uses(i.Interfaces...)
			rows.Order(descending(i.ID))
		}
		return err
	}
	t, listed, err := r.Paged(ui.Table{Columns: instanceColumns},
		page.Listing{Read: read, Filters: []string{"State"}, Watch: allInstances})
	for _, row := range t.Rows {
		at := slices.IndexFunc(last, func(i admin.InstanceRow) bool { return i.ID == row.ID })
		found.Instances = append(found.Instances, last[at].ListedInstance)
	}
	found.Total = t.Controls.Total
	return found, listed.Count, err
}

// descending returns a text that sorts IDs of equal length in reverse.
func descending(id string) string {
	text := []byte(id)
	for n := range text {
		text[n] = ^text[n]
	}
	return string(text)
}

// loadsOf asks only the nodes of some instances.
func (p pages) loadsOf(r *page.Request, instances []admin.ListedInstance) (loads, error) {
	var nodes []string
	for _, i := range instances {
		nodes = append(nodes, i.Node)
	}
	if nodes == nil {
		return nil, nil
	}
	slices.Sort(nodes)
	return p.loads(r, slices.Compact(nodes)...)
}

// SearchSources returns what only operators may search. adminAPI is as for Register.
func SearchSources(adminAPI http.Handler) []search.Source {
	p := pages{admin: adminAPI}
	return []search.Source{search.Filtered("Tenant's instance", allInstances, p.searchInstances),
		{Type: "Node", List: p.searchNodes}, // whether one may sleep depends on much more than its row
		{Type: "Account", List: p.searchAccounts, Watch: cache.Watch{Cloud: []string{"account"}}}}
}

func (p pages) searchInstances(r *page.Request, ids []string) (found []search.Resource, _ error) {
	all, err := p.instanceRows(r, "", ids)
	for _, i := range all {
		if i.AccountID != r.Session.Viewer.Account || i.Service != nil { // the search has the others from EC2
			found = append(found, search.Resource{ID: i.ID, Name: i.Name(), URL: resource(i.ID, "").URL,
				Account: i.Account, Uses: i.Interfaces,
				Texts: append(keywords(&i.ListedInstance), i.Account, i.State, i.Type, i.Zone, i.Node)})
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
