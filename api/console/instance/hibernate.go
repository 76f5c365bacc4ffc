package instance

import (
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

func canHibernate(i *wire.Instance) bool {
	return query.Val(query.Val(i.HibernationOptions).Configured)
}

// hibernatedBadge stands in place of the state stopped.
var hibernatedBadge = ui.Badge("stopped, hibernated", ui.Neutral)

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
