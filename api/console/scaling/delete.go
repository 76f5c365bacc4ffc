package scaling

import (
	"eucad/api/autoscaling/wire"
	"eucad/api/console/lookup"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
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
	switch kept, err := KeptVolumes(r, Members(g)); {
	case err != nil:
		c.Body = []ui.Component{ui.Failed(err)}
	case kept != nil:
		c.Body = []ui.Component{ui.Notice{Tone: ui.Neutral, Title: "This keeps:", Items: kept}}
	}
	p := c.Page()
	owner.Add(p, Owner(g))
	return p, nil
}

func remove(r *page.Request) (page.Outcome, error) {
	err := r.Exec(&wire.DeleteAutoScalingGroupInput{AutoScalingGroupName: groupName(r), ForceDelete: new(true)})
	return page.Done(parent.URL, "Deleting the group %s.", r.FormValue("name")), err
}

// Members returns the IDs of a group's instances.
func Members(g *wire.AutoScalingGroup) []string {
	return service.Convert(g.Instances, func(i *wire.Instance) string { return *i.InstanceId })
}

// KeptVolumes lists the volumes that remain after the instances with these IDs are terminated.
func KeptVolumes(r *page.Request, ids []string) (kept []ui.Value, _ error) {
	if len(ids) == 0 {
		return nil, nil
	}
	first := ids[:min(len(ids), page.PageSize)]
	instances, err := lookup.Instances(r, ec2.DescribeInstancesInput{Filters: lookup.Only("instance-id", first)})
	for _, i := range instances {
		for _, m := range i.BlockDeviceMappings {
			if !query.Val(m.Ebs.DeleteOnTermination) {
				v := ui.Resource(*m.Ebs.VolumeId)
				v.Note = "Volume " + *m.DeviceName + " of " + *i.InstanceId +
					". It counts towards your usage until you delete it."
				kept = append(kept, v)
			}
		}
	}
	if more := len(ids) - len(first); more > 0 && kept != nil {
		kept = append(kept, ui.Textf("and any such volumes of %d more instances", more))
	}
	return kept, err
}
