package operator

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"eucad/api/admin"
	"eucad/api/console/instance"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

// instance returns the instance that the URL names, and a link to its page.
func (p pages) instance(r *page.Request) (i admin.InstanceDetail, link ui.Value, err error) {
	err = p.get(r, path("instances", r.PathValue("id")), &i)
	return i, ui.Link(cmp.Or(i.Name(), i.ID), resource(i.ID, "").URL), err
}

func (p pages) instanceDetail(r *page.Request) (*ui.Page, error) {
	i, link, err := p.instance(r)
	if err != nil {
		return nil, err
	}
	var l loads
	if i.State == string(cloud.Running) && !i.Impaired {
		if l, err = p.loads(r, i.Node); err != nil {
			return nil, err
		}
	}
	charts := p.sources.Charts(r, i.ID)
	return &ui.Page{Title: link.Text, Parent: instancesLink, Status: instanceState(&i.ListedInstance), Live: true,
		Actions: instanceActions(&i, link.URL),
		Body: []ui.Component{migrationNotice(i.Migration), ui.Box("Details", instanceDetails(r, &i, l)), charts,
			ui.Columns{instanceVolumes(&i), instanceTags(&i)}, p.instanceHistory(r, i.ID)}}, nil
}

func instanceActions(i *admin.InstanceDetail, url string) []ui.Action {
	output := ui.Action{Label: "Console output", URL: url + "/output"}
	migrate := ui.Action{Label: "Migrate", URL: url + "/migrate", Style: ui.Primary}
	terminate := ui.Action{Label: "Terminate", URL: url + "/terminate", Style: ui.Danger}
	if i.MigrationObstacle != "" {
		migrate.Disabled = "It cannot be live-migrated: " + i.MigrationObstacle + "."
	}
	if i.Service != nil && i.Service.Durable {
		terminate.Disabled = "It serves a database, which only its owner can delete."
	}
	switch cloud.InstanceState(i.State) {
	case cloud.Terminated:
		return []ui.Action{output}
	case cloud.Stopped, cloud.ShuttingDown:
		return []ui.Action{migrate, output, terminate}
	}
	if i.Service != nil && !i.Service.Durable {
		return []ui.Action{output, terminate}
	}
	return []ui.Action{migrate, output, {Label: "Stop", URL: url + "/stop"}, terminate}
}

func instanceDetails(r *page.Request, i *admin.InstanceDetail, l loads) (d ui.Details) {
	id, kind := ui.Mono(i.ID), ui.Text(i.Type)
	if i.AccountID == r.Session.Viewer.Account && i.Service == nil {
		id = ui.Resource(i.ID)
	}
	if i.Spot {
		kind.Note = "Spot"
	}
	var addresses []ui.Value
	for _, a := range i.Addresses {
		addresses = append(addresses, ui.Mono(a.String()))
	}
	cpu, memory := l.ofInstance(&i.ListedInstance)
	d.Add("ID", id)
	d.Add("Account", ui.Link(i.Account, accountURL(i.AccountID)))
	d.Add("Node", noted(nodeLink(i.Node), i.Zone))
	d.Add("In this state since", noted(ui.Time(i.Since), i.Why))
	d.Add("Type", kind)
	d.Add("CPU", cpu)
	d.Add("Memory", memory)
	d.Add("Image", ui.Mono(i.Image))
	d.Add("Addresses", ui.List(addresses...))
	d.Add("Network", ui.List(ui.Mono(i.Vpc), ui.Mono(i.Subnet)))
	d.Add("Reports", ui.Link("Changes in the audit trail", page.URL(auditLink.URL, "text", i.ID, "changes", "true")))
	return d
}

func instanceVolumes(i *admin.InstanceDetail) ui.Section {
	t := ui.Table{Label: "Volumes", Columns: []string{"Volume", "Type", "Size"}, Empty: ui.Empty{Text: "No volumes."}}
	for _, v := range i.Volumes {
		t.Add("", ui.Mono(v.ID), ui.Text(v.Type), ui.Bytes(v.SizeGiB<<30))
	}
	return ui.Box(t.Label, t)
}

func instanceTags(i *admin.InstanceDetail) ui.Section {
	t := ui.Table{Label: "Tags", Columns: []string{"Key", "Value"}, Empty: ui.Empty{Text: "No tags."}}
	for _, key := range slices.Sorted(maps.Keys(i.Tags)) {
		t.Add("", ui.Text(key), ui.Text(i.Tags[key]))
	}
	return ui.Box(t.Label, t)
}

// instanceHistory shows the events of eucad explain, the newest first.
func (p pages) instanceHistory(r *page.Request, id string) ui.Section {
	t := ui.Table{Label: "History", Columns: []string{"Time", "Event", "Details"},
		Empty: ui.Empty{Text: "Nothing is on record."}}
	var e admin.Explanation
	if err := p.get(r, path("instances", id, "explain"), &e); err != nil {
		return ui.Box(t.Label, ui.Failed(err))
	}
	for _, start := range slices.Backward(e.Starts) {
		for _, step := range slices.Backward(start.Timeline) {
			if step.AtMS != nil && step.Phase != string(cloud.EventPlan) {
				at := start.Began.Add(time.Duration(*step.AtMS) * time.Millisecond)
				t.Add("", exactTime(at), ui.Text(step.Phase), ui.Text(step.Text))
			}
		}
	}
	return ui.Box(t.Label, t)
}

// instanceOutput does not update itself, because the audit trail records each read.
func (p pages) instanceOutput(r *page.Request) (*ui.Page, error) {
	i, link, err := p.instance(r)
	if err != nil {
		return nil, err
	}
	var out admin.Console
	var body ui.Component = ui.Empty{Text: "The guest has written nothing yet."}
	if err := p.get(r, path("instances", i.ID, "console"), &out); err != nil {
		body = ui.Failed(err)
	} else if out.Output != "" {
		body = ui.Code{Label: "Output", Text: instance.PlainOutput(out.Output)}
	}
	return &ui.Page{Title: "Console output", Parent: link, Intro: "The audit trail records that you have read it.",
		Body: []ui.Component{body}}, nil
}
