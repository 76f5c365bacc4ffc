package operator

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"eucad/api/admin"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

// drainModes are named like the options of eucad node drain. The first one is its default.
var drainModes = []ui.Option{
	{Value: "auto", Label: "Live-migrate if possible, otherwise restart"},
	{Value: "live", Label: "Only live-migrate"},
	{Value: "restart", Label: "Restart on other nodes"},
	{Value: "stop", Label: "Stop"},
}

var drainEffects = map[admin.DrainEffect]ui.Value{
	admin.Migrates:    ui.Badge("Live-migrated", ui.Good),
	admin.Restarts:    ui.Badge("Restarted", ui.Warning),
	admin.Stops:       ui.Badge("Stopped", ui.Warning),
	admin.Interrupted: ui.Badge("Interrupted", ui.Bad),
	admin.Released:    ui.Badge("Released from the node", ui.Neutral),
	admin.Stays:       ui.Badge("Left on the node", ui.Warning),
}

// drainMode returns the chosen mode, and the query that asks the admin API for it.
func drainMode(r *page.Request) (mode, query string, err error) {
	mode = cmp.Or(r.Value("mode"), drainModes[0].Value)
	switch slices.IndexFunc(drainModes, func(o ui.Option) bool { return o.Value == mode }) {
	case -1:
		return "", "", page.Invalid("mode", "Choose one of the ways to drain the node.")
	case 0:
		return mode, "", nil
	}
	return mode, page.URL("", mode, "true"), nil
}

func (p pages) drainForm(r *page.Request) (*ui.Page, error) {
	mode, query, err := drainMode(r)
	if err != nil {
		return nil, err
	}
	name := r.PathValue("name")
	var guests []admin.Guest
	var residents []admin.Resident
	accounts := p.accountLinks(r)
	if err := errors.Join(p.get(r, path("nodes", name, "guests")+query, &guests),
		p.get(r, path("nodes", name, "drain"), &residents)); err != nil {
		return nil, err
	}
	t := ui.Table{Label: "What the drain does", Columns: []string{"Resource", "Account", "State", "Will be"},
		Empty: ui.Empty{Text: "This node has no instances."}}
	for _, g := range guests {
		t.Add("", resource(g.ID, g.Name), accounts.to(g.Account), ui.State(g.State),
			noted(drainEffects[g.Effect], g.Reason))
	}
	for _, x := range residents {
		switch cloud.ResourceType(x.ID) {
		case "network-interface":
			t.Add("", ui.Mono(x.ID), accounts.to(x.Account), ui.State(x.State), noted(ui.Text("Moved"), x.What))
		case "volume":
			t.Add("", ui.Mono(x.ID), accounts.to(x.Account), ui.State(x.State), noted(drainEffects[admin.Stays], x.What))
		}
	}
	out := ui.Confirmation{Verb: "Drain", What: name, Parent: nodeLink(name),
		Effect: "The node is cordoned, and gets no new instances until you uncordon it.",
		Fields: []ui.Field{{Name: "mode", Label: "Running instances", Type: ui.Radios, Value: mode,
			Options: drainModes}}}.Page()
	out.Form.Dynamic, out.Form.After = true, []ui.Component{t, drainCaveat(mode)}
	return out, nil
}

// drainCaveat names what cannot be known before the drain.
func drainCaveat(mode string) ui.Paragraph {
	const noCapacity = "If no other node has capacity, an instance stays, and a Spot instance is interrupted."
	switch mode {
	case "live":
		return "If no other node has capacity or its migration fails, an instance keeps running here."
	case "restart":
		return noCapacity
	case "stop":
		return "Instances with disks on the node stay on it while they are stopped."
	}
	return "If its migration fails, an instance is restarted. " + noCapacity
}

func (p pages) drain(r *page.Request) (page.Outcome, error) {
	_, query, err := drainMode(r)
	if err != nil {
		return page.Outcome{}, err
	}
	name := r.PathValue("name")
	return page.Done(nodeLink(name).URL, "Started to drain %s. It continues if you leave this page.", name),
		p.post(r, path("nodes", name, "drain")+query, nil)
}

func (p pages) drainProgress(r *page.Request, n admin.Node, accounts *accountLinks) ui.Component {
	var all []admin.Departure
	if err := p.get(r, path("nodes", n.Name, "drain", "progress"), &all); err != nil {
		return ui.Box("Drain", ui.Failed(err))
	}
	t := ui.Table{Label: "Drain progress", Columns: []string{"Resource", "Account", "State", "Progress", "Node"},
		Empty: ui.Empty{Text: "This node has no instances."}}
	var busy, done, stuck int
	for _, d := range all {
		var progress ui.Value
		switch {
		case d.Busy && d.Percent > 0:
			busy, progress = busy+1, percent(d.Percent)
		case d.Busy:
			busy, progress = busy+1, ui.Badge("Leaving", ui.Busy)
		case d.Gone:
			done, progress = done+1, ui.Badge("Done", ui.Good)
		default:
			stuck, progress = stuck+1, ui.Badge("Stays", ui.Warning)
		}
		t.Add(d.ID, resource(d.ID, d.Name), accounts.to(d.Account), ui.State(d.State), noted(progress, d.What),
			nodeLink(d.Node))
	}
	var summary ui.Component
	switch {
	case busy > 0:
		summary = ui.Details{{Label: "Draining",
			Value: ui.Progress(float64(done), float64(len(all)), fmt.Sprintf("%d of %d done", done, len(all)))}}
	case stuck > 0:
		summary = ui.Notice{Tone: ui.Warning, Title: count(stuck, "resource") + " cannot leave",
			Text: "Remove the causes below, then drain the node again."}
	default:
		summary = ui.Notice{Tone: ui.Good, Title: "The node is empty",
			Text: "After the maintenance, uncordon it. To remove it, run: eucad node remove " + n.Name}
	}
	return ui.Box("Drain", summary, r.List(t, "Account"))
}
