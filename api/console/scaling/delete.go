package scaling

import (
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
	deleted := ui.Notice{Tone: ui.Bad, Title: "This deletes:", Items: []ui.Value{link}}
	for _, i := range g.Instances[:min(len(g.Instances), page.PageSize)] {
		deleted.Items = append(deleted.Items, ui.Resource(*i.InstanceId))
	}
	if more := len(g.Instances) - page.PageSize; more > 0 {
		deleted.Items = append(deleted.Items, ui.Textf("and %d more instances", more))
	}
	p := &ui.Page{Title: "Delete Auto Scaling group?", Parent: link, Body: []ui.Component{deleted},
		Intro: "All its instances are terminated, including any warm pool, with the volumes that are deleted on " +
			"termination. Its policies and scheduled actions are deleted too.",
		Form: &ui.Form{Submit: "Delete", Danger: true, Permission: "autoscaling:DeleteAutoScalingGroup"}}
	owner.Add(p, Owner(g))
	return p, nil
}

func remove(r *page.Request) (page.Outcome, error) {
	_, err := r.Query("autoscaling:DeleteAutoScalingGroup", named(r, "ForceDelete", "true"))
	return page.Done(parent.URL, "Deleting the group %s.", r.FormValue("name")), err
}
