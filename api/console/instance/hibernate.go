package instance

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

var hibernationField = ui.Field{Name: "Hibernation", Label: "Allow hibernation", Type: ui.Checkbox,
	Causes: []string{"UnsupportedHibernationConfiguration"},
	Help: "The instance can then be stopped without losing its memory. This cannot be enabled later. " +
		"It makes a Spot request persistent."}

func canHibernate(i *wire.Instance) bool {
	return query.Val(query.Val(i.HibernationOptions).Configured)
}

func hibernateAction(r *page.Request, id string) ui.Action {
	return r.Action("Hibernate", page.URL("/instances/hibernate", "id", id), "ec2:StopInstances")
}

func hibernateForm(r *page.Request) (*ui.Page, error) {
	p, _, err := confirmation(r, ui.Form{Submit: "Hibernate", Permission: "ec2:StopInstances"})
	if err != nil {
		return nil, err
	}
	p.Intro = "The memory is saved, and programs continue at the next start. It is discarded if you attach, detach or " +
		"resize a volume meanwhile. A public address is released unless it is an Elastic IP."
	return p, nil
}

func hibernate(r *page.Request) (page.Outcome, error) {
	return r.Each(afterwards(r), "Hibernating", batch(r, "ec2:StopInstances", selected(r), "Hibernate", "true"))
}
