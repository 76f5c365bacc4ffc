package operator

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

const overviewRows = 8 // of each short list

// overview shows what eucad status does, and then the zones and the last events.
func (p pages) overview(r *page.Request) (*ui.Page, error) {
	var s admin.CloudStatus
	if err := p.get(r, "/status?page=true", &s); err != nil {
		return nil, err
	}
	body := []ui.Component{statusTiles(s), statusFindings(s), statusCapacity(s)}
	if s.Work != nil { // otherwise the store does not answer, and the findings say so
		accounts := p.accountLinks(r)
		body = append(body, statusWork(s.Work, accounts))
		body = append(append(body, p.zones(r)...), p.recentEvents(r, accounts))
	}
	return &ui.Page{Title: "Overview", Status: healthBadges[s.Health], Live: true, Body: body}, nil
}

func (p pages) zones(r *page.Request) []ui.Component {
	var o admin.Overview
	var pools []admin.AddressPool
	if err := errors.Join(p.get(r, "/overview", &o), p.get(r, "/address-pools", &pools)); err != nil {
		return []ui.Component{ui.Failed(err)}
	}
	return []ui.Component{frontEnds(o), capacity(o.Zones, pools)}
}

// frontEnds shows who leads and who is a gateway. It returns nil for a cloud in which neither can change.
func frontEnds(o admin.Overview) ui.Component {
	tones := map[string]ui.Tone{"leader": ui.Good, "standby": ui.Neutral, "down": ui.Bad, "failed": ui.Bad}
	t := ui.Table{Label: "Leading roles", Columns: []string{"Host", "Role", "State"}}
	for _, f := range o.FrontEnds {
		if f.Term > 0 || !f.Leader {
			t.Add("", ui.Text(f.Name), ui.Text("Front end"), noted(ui.Badge(f.State(), tones[f.State()]), f.Problem))
		}
	}
	for _, z := range o.Zones {
		if z.Gateway != "" {
			t.Add("", ui.Text(z.Gateway), ui.Text("Head of "+z.Name), ui.Badge("gateway", ui.Good))
		}
	}
	if len(t.Rows) == 0 {
		return nil
	}
	return ui.Box("Leading roles", t)
}

func capacity(zones []*admin.Zone, pools []admin.AddressPool) ui.Section {
	const title = "Allocated capacity by zone"
	var devices struct{ Used, Size int }
	byZone := map[string]ui.Value{}
	for _, pool := range pools {
		byZone[pool.Zone] = countMeter(pool.Used, pool.Size)
	}
	t := ui.Table{Label: "Zones",
		Columns: []string{"Zone", "Nodes", "Instances", "vCPUs", "Memory", "Node-local disk", "Public addresses"},
		Empty:   ui.Empty{Text: noNodes}}
	for _, z := range zones {
		devices.Used, devices.Size = devices.Used+z.Used.Devices, devices.Size+z.Capacity.Devices
		public, own := byZone[z.Name]
		if shared, ok := byZone[""]; ok && !own {
			public = noted(shared, "the cloud's range")
		}
		cpus, memory, disk := meters(z.Used, z.Capacity)
		name := ui.Link(z.Name, page.URL(nodesLink.URL, "zone", z.Name))
		if len(z.Aliases) > 0 {
			name = noted(name, "also serves "+strings.Join(z.Aliases, ", ")+"; these zones fail together")
		}
		t.Add("", name, ui.Text(admin.Counts(z.Nodes)), ui.Number(int64(z.Instances)), cpus, memory, disk, public)
	}
	if devices.Size > 0 {
		return ui.Box(title, t, ui.Details{{Label: "PCI devices", Value: countMeter(devices.Used, devices.Size)}})
	}
	return ui.Box(title, t)
}

func (p pages) recentEvents(r *page.Request, accounts *accountLinks) ui.Section {
	const title = "Recent events"
	var feed admin.Changes
	if err := p.get(r, page.URL("/events", "last", strconv.Itoa(overviewRows)), &feed); err != nil {
		return ui.Box(title, ui.Failed(err))
	}
	t := ui.Table{Label: title, Columns: []string{"Time", "Account", "Type", "Resource", "Event"},
		Empty: ui.Empty{Text: "Nothing has happened recently."}}
	for _, e := range slices.Backward(feed.Changes) {
		t.Add("", exactTime(e.At), accounts.to(e.Account), ui.Text(e.Type), resource(e.Name, ""), ui.State(e.Is))
	}
	return ui.Box(title, t)
}
