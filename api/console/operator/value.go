package operator

import (
	"fmt"
	"time"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

// count returns a text such as "1 node" or "2 nodes".
var count = admin.Plural

// ago returns the age of t in one unit.
func ago(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return admin.Roughly(time.Since(t)) + " ago"
}

// exactTime is ui.Time to the second.
func exactTime(t time.Time) ui.Value {
	v := ui.Time(t)
	v.Text = t.UTC().Format(time.DateTime) + " UTC"
	return v
}

func noted(v ui.Value, note string) ui.Value {
	v.Note = note
	return v
}

func countMeter(used, total int) ui.Value {
	return ui.Meter(float64(used), float64(total), fmt.Sprintf("%d of %d", used, total))
}

func byteMeter(used, total int64) ui.Value {
	return ui.Meter(float64(used), float64(total), ui.Bytes(used).Text+" of "+ui.Bytes(total).Text)
}

// meters shows how much of a capacity is allocated to instances.
func meters(used, capacity admin.Amount) (cpus, memory, disk ui.Value) {
	return countMeter(used.CPUs, capacity.CPUs), byteMeter(int64(used.MemoryMiB)<<20, int64(capacity.MemoryMiB)<<20),
		byteMeter(used.DiskGiB<<30, capacity.DiskGiB<<30)
}

func capacityDetails(used, capacity admin.Amount) ui.Details {
	cpus, memory, disk := meters(used, capacity)
	d := ui.Details{{Label: "vCPUs", Value: cpus}, {Label: "Memory", Value: memory},
		{Label: "Node-local disk", Value: disk}}
	if capacity.Devices > 0 {
		d.Add("PCI devices", countMeter(used.Devices, capacity.Devices))
	}
	return d
}

// resource names a resource of any account. Only instances have a page for operators.
func resource(id, name string) ui.Value {
	v := ui.Mono(id)
	if name != "" {
		v = noted(ui.Text(name), id)
	}
	if cloud.CheckID("i", id) == nil {
		v.URL = instancesLink.URL + path(id)
	}
	return v
}

// accountLinks finds the links to accounts by ID and by name, because the admin API uses both.
type accountLinks struct {
	get   func(target string, out any) error
	known map[string]ui.Value
	all   bool // known has all accounts
}

// maxLookups is the number of accounts on a page from which one request for all is cheaper than one for each.
const maxLookups = 200

func (p pages) accountLinks(r *page.Request) *accountLinks {
	get := func(target string, out any) error { return p.get(r, target, out) }
	return &accountLinks{get: get, known: map[string]ui.Value{"": {}}}
}

// to returns only a text for an account that is gone or cannot be read.
func (l *accountLinks) to(account string) ui.Value {
	if _, known := l.known[account]; !known && !l.all {
		l.known[account] = ui.Text(account)
		for _, a := range l.find(account) {
			l.known[a.Name], l.known[a.ID] = accountLink(a), accountLink(a)
		}
	}
	if link, ok := l.known[account]; ok {
		return link
	}
	return ui.Text(account)
}

func (l *accountLinks) find(account string) (found []admin.Account) {
	if len(l.known) > 2*maxLookups && l.get("/accounts", &found) == nil {
		l.all = true
		return found
	}
	var a admin.Account
	if l.get(path("accounts", account), &a) != nil {
		return nil
	}
	return []admin.Account{a}
}

func accountLink(a admin.Account) ui.Value {
	if a.State != cloud.AccountActive { // its page is about to go
		return ui.Text(a.Name)
	}
	return ui.Link(a.Name, accountURL(a.ID))
}
