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
	c, instances, err := about(r, ui.Confirmation{Verb: "Hibernate", Permission: "ec2:StopInstances",
		Effect: "The memory is saved, and programs continue at the next start. It is discarded if you attach, detach or " +
			"resize a volume meanwhile. A public address is released unless it is an Elastic IP."})
	fromStop.warn(r, &c, instances)
	return c.Page(), err
}

func hibernate(r *page.Request) (page.Outcome, error) {
	return r.Each(afterwards(r), "Hibernating", batch(r, selected(r), func(ids []string) any {
		return &wire.StopInstancesInput{InstanceIds: ids, Hibernate: new(true)}
	}))
}
