package scaling

import (
	"eucad/api/autoscaling/wire"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
)

func deleteForm(r *page.Request) (*ui.Page, error) {
	g, err := fromURL(r)
	if err != nil {
		return nil, err
	}
	link := Link(*g.AutoScalingGroupName)
	c := ui.Confirmation{Verb: "Delete", What: "Auto Scaling group", Parent: link, Items: []ui.Value{link},
		Permission: "autoscaling:DeleteAutoScalingGroup",
		Effect: "All its instances are terminated, including any warm pool, with the volumes that are deleted on " +
			"termination. Its policies and scheduled actions are deleted too."}
	for _, i := range g.Instances[:min(len(g.Instances), page.PageSize)] {
		c.Items = append(c.Items, ui.Resource(*i.InstanceId))
	}
	if more := len(g.Instances) - page.PageSize; more > 0 {
		c.Items = append(c.Items, ui.Textf("and %d more instances", more))
	}
	p := c.Page()
	owner.Add(p, Owner(g))
	return p, nil
}

func remove(r *page.Request) (page.Outcome, error) {
	err := r.Exec(&wire.DeleteAutoScalingGroupInput{AutoScalingGroupName: groupName(r), ForceDelete: new(true)})
	return page.Done(parent.URL, "Deleting the group %s.", r.FormValue("name")), err
}
