package webservice

import (
	"cmp"
	"net/http"
	"strconv"

	autoscaling "eucad/api/autoscaling/wire"
	"eucad/api/console/launchtemplate"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/ui"
	"eucad/store/cloud"
)

func releaseAction(r *page.Request, s *service, label, from string) ui.Action {
	return r.Action(label, page.URL("/web-services/release", "name", *s.StackId, "from", from),
		"autoscaling:StartInstanceRefresh")
}

// A draft is a version of a service that has not been saved.
type draft struct {
	*service
	*launchtemplate.Editor
	group         *autoscaling.AutoScalingGroup
	from, running string // versions
}

// readDraft starts from the version that the URL names, or else from the latest, which may be a broken one to fix.
func readDraft(r *page.Request) (d draft, err error) {
	if d.service, d.group, err = readGroup(r); err != nil {
		return d, err
	}
	var id string
	if id, d.running = scaling.TemplateOf(d.group); id == "" {
		return d, cloud.Faultf("InvalidRequest", "The service's group has no launch template. Edit the group to choose one.")
	}
	v, err := lookup.TemplateVersion(r, id, cmp.Or(r.Value("from"), "$Latest"))
	if err != nil {
		return d, err
	}
	d.from = strconv.FormatInt(*v.VersionNumber, 10)
	d.Editor, err = launchtemplate.Edit(r, v)
	return d, err
}

func releaseForm(r *page.Request) (*ui.Page, error) {
	d, err := readDraft(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Release a new version", Parent: lookup.ServiceLink(*d.StackId)}
	if notice := scaling.Occupied(r, d.group); notice != nil {
		if p.Body = []ui.Component{notice}; r.Method != http.MethodPost { // a refused form keeps its input
			return p, nil
		}
	}
	p.Intro = "This saves a new version of the launch template, and replaces the instances step by step. " +
		"An old instance serves until its successor passes the health checks."
	if d.from != d.running {
		p.Body = append(p.Body, ui.Notice{Tone: ui.Warning,
			Text:    "The form starts from version " + d.from + ", but the service uses version " + d.running + ".",
			Actions: []ui.Action{releaseAction(r, d.service, "Start from version "+d.running, d.running)}})
	}
	fields, err := d.Fields()
	p.Form = &ui.Form{Submit: "Release", Permission: "ec2:CreateLaunchTemplateVersion", Dynamic: true,
		Fields: append(fields, ui.Field{Name: "from", Type: ui.Hidden, Value: d.from}, // the latest may change
			ui.Field{Name: "running", Type: ui.Hidden, Value: d.running})}
	return p, err
}

func release(r *page.Request) (page.Outcome, error) {
	d, err := readDraft(r)
	if err != nil {
		return page.Outcome{}, err
	}
	if shown := r.Value("running"); shown != "" && shown != d.running {
		return page.Outcome{}, page.AboveForm(ui.Notice{Tone: ui.Bad,
			Title: "Nothing was released, because somebody else has released version " + d.running,
			Text:  "The form still has your input, but not their changes. Submit it again to replace their version."})
	}
	version, err := d.Save()
	if err != nil {
		return page.Outcome{}, err
	}
	next := lookup.ServiceLink(*d.StackId).URL
	if err := scaling.RollOut(r, d.group, version); err != nil {
		// The next form would start from the refused version. After a repeated form, the group may already use it.
		if version != d.running && d.Discard(version) == nil {
			return page.Outcome{}, err
		}
		return page.Partly(next, "Saved version "+version+", but could not roll it out.", err), nil
	}
	return page.Done(next, "Saved version %s, and started its rollout.", version), nil
}
