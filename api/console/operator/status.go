package operator

import (
	"fmt"
	"maps"

	"eucad/api/admin"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

var healthBadges = map[admin.Severity]ui.Value{admin.OK: ui.Badge("OK", ui.Good),
	admin.Warning: ui.Badge("Warning", ui.Warning), admin.Unknown: ui.Badge("Partly unknown", ui.Warning),
	admin.Critical: ui.Badge("Critical", ui.Bad)}

var unknown = ui.Badge("Unknown", ui.Warning)

func statusTiles(s admin.CloudStatus) ui.Tiles {
	return ui.Tiles{{Label: "Nodes in service", Value: countTile(s.Nodes, "in service", nodesLink.URL)},
		{Label: "Running instances", Value: countTile(s.Instances, string(cloud.Running), instancesLink.URL)},
		{Label: "Last full backup", Value: backupTile(s.Backup)},
		{Label: "Continuous log", Value: ui.Text(s.LagText())}}
}

// countTile shows how many are in the normal state, and names the other states below.
func countTile(counts map[string]int64, normal, url string) ui.Value {
	if counts == nil {
		return unknown
	}
	v, others := ui.Number(counts[normal]), maps.Clone(counts)
	delete(others, normal)
	delete(others, string(cloud.Terminated))
	v.URL = url
	if len(others) > 0 {
		v.Note = "and " + admin.Counts(others)
	}
	return v
}

func backupTile(last *admin.LastBackup) ui.Value {
	switch {
	case last == nil:
		return unknown
	case last.Made.IsZero():
		return ui.Badge("None", ui.Warning)
	case last.Problem() != "":
		return ui.Badge("Unusable", ui.Bad)
	case last.Overdue:
		return ui.Badge(ago(last.Made), ui.Warning)
	}
	return noted(ui.Text(ago(last.Made)), ui.Time(last.Made).Text)
}

func statusFindings(s admin.CloudStatus) ui.Section {
	all := ui.Action{Label: "All checks", URL: findingsURL}
	if len(s.Findings) > overviewRows {
		all.Label = fmt.Sprint("Show all ", len(s.Findings))
	}
	c := admin.Checkup{Finished: s.HostsChecked}
	body := []ui.Component{findingTable(c, s.Findings[:min(len(s.Findings), overviewRows)])}
	if len(s.Gaps) > 0 {
		missing := ui.Notice{Tone: ui.Warning, Title: "Not known:"}
		for _, g := range s.Gaps {
			missing.Items = append(missing.Items, ui.Text(g.What+": "+g.Why))
		}
		body = append(body, missing)
	}
	if !s.HostsChecked.IsZero() {
		body = append(body, ui.Paragraph("The hosts were checked at "+exactTime(s.HostsChecked).Text+"."))
	}
	return ui.Section{Title: "Findings", Actions: []ui.Action{all}, Body: body}
}

func statusCapacity(s admin.CloudStatus) ui.Section {
	t := ui.Table{Label: "Capacity", Columns: []string{"Resource", "Used", "Forecast"}}
	for _, c := range s.Capacity {
		used := ui.Meter(float64(c.Used), float64(c.Size), c.Amount())
		if c.Unknown != "" {
			used = unknown
		} else if c.Size == 0 {
			used = ui.Text(c.Amount())
		}
		t.Add("", ui.Text(c.Label()), used, ui.Text(c.Forecast(s.At)))
	}
	return ui.Box("Capacity", t)
}

func statusWork(w *admin.Activity, accounts *accountLinks) ui.Section {
	s := ui.Section{Title: "In progress: " + w.Summary(), Body: []ui.Component{taskTable(w.FirstTasks, accounts)}}
	if w.Tasks > len(w.FirstTasks) {
		s.Actions = []ui.Action{{Label: fmt.Sprint("Show all ", w.Tasks), URL: "/operator/tasks"}}
	}
	t := ui.Table{Label: "Instances in transition", Columns: []string{"Instance", "Account", "Node", "State", "Since"}}
	for _, i := range w.OldestInstances {
		t.Add("", resource(i.ID, ""), accounts.to(i.Account), nodeLink(i.Node), noted(ui.State(i.State), i.Why),
			ui.Text(ago(i.Since)))
	}
	if len(t.Rows) > 0 {
		s.Body = append(s.Body, t)
	}
	return s
}
