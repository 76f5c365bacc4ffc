package spot

import (
	"errors"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

func createForm(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Request Spot instances", Parent: parent}
	image, images, err := lookup.ImageField(r, r.PostForm.Get("ImageId"))
	if err != nil {
		return nil, err
	}
	if image.Type == ui.Select && len(images) == 0 {
		p.Body = []ui.Component{ui.Empty{Text: "There is no image to launch.",
			Actions: []ui.Action{r.Action("See how to add one", "/images", "")}}}
		return p, nil
	}
	chosen := query.Val(lookup.FindImage(images, image.Value))
	types, typeErr := lookup.TypeField(r, query.Val(chosen.Architecture), query.Val(chosen.VirtualizationType))
	key, keyErr := lookup.KeyField(r)
	subnet, vpcs, subnetErr := lookup.SubnetField(r)
	groups, groupsErr := lookup.GroupsField(r, vpcs[lookup.Entered(r, subnet)])
	if err := errors.Join(typeErr, keyErr, subnetErr, groupsErr); err != nil {
		return nil, err
	}
	types.Label, key.Heading = "Instance type", "Access"
	p.Intro = "A request waits until there is spare capacity, and then launches its instance."
	p.Form = &ui.Form{Submit: "Request", Permission: "ec2:RequestSpotInstances", Dynamic: true, Fields: []ui.Field{
		{Name: "Name", Label: "Name", Causes: []string{"tag"}},
		image,
		types,
		{Name: "InstanceCount", Label: "Number of instances", Type: ui.Integer, Value: "1", Required: true,
			Causes: []string{"CountExceeded"}},
		{Name: "SpotPrice", Label: "Maximum price per hour", Causes: []string{"price"},
			Help: "Without one, an instance is never interrupted for its price."},
		{Name: "After", Label: "After an interruption", Type: ui.Radios, Value: "end", Options: []ui.Option{
			{Value: "end", Label: "Terminate the instance"},
			{Value: "replace", Label: "Terminate it, and launch another when possible"},
			{Value: "stop", Label: "Stop it, and start it again when possible"},
			{Value: "hibernate", Label: "Hibernate it, and resume it when possible"}}},
		key, subnet, groups,
	}}
	return p, nil
}

func create(r *page.Request) (page.Outcome, error) {
	in := &wire.RequestSpotInstancesInput{ClientToken: service.Optional(r.ClientToken()),
		TagSpecifications: tag.Named("spot-instances-request", r.Value("Name")),
		LaunchSpecification: r.Bind(&wire.RequestSpotLaunchSpecification{KeyName: service.Optional(r.FormValue("KeyName")),
			SecurityGroupIds: lookup.PostedGroups(r)}, "ImageId", "InstanceType", "SubnetId")}
	switch r.Value("After") {
	case "stop", "hibernate":
		in.InstanceInterruptionBehavior = r.Optional("After")
		fallthrough
	case "replace":
		in.Type = new("persistent")
	}
	out, err := r.Call[wire.RequestSpotInstancesOutput](r.Bind(in, "InstanceCount", "SpotPrice"))
	if err != nil {
		return page.Outcome{}, err
	}
	if n := len(out.SpotInstanceRequests); n != 1 {
		return page.Done(parent.URL, "Created %d requests.", n), nil
	}
	id := *out.SpotInstanceRequests[0].SpotInstanceRequestId
	return page.Done(ui.Resource(id).URL, "Created the request %s.", id), nil
}

func cancelForm(r *page.Request) (*ui.Page, error) {
	ids, err := r.IDs()
	if err != nil {
		return nil, err
	}
	requests, err := describe(r, ids...)
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Cancel requests", Title: "Cancel Spot requests?", Parent: parent,
		Permission: "ec2:CancelSpotInstanceRequests", Lead: "This cancels:",
		Effect: "Running instances continue, and are charged, until you terminate them. Stopped instances are " +
			"terminated, which deletes their volumes that are marked for deletion with the instance."}
	var stopped []string
	for _, s := range requests {
		item := named(&s)
		switch *s.State {
		case "active":
			item.Note = "Its instance " + query.Val(s.InstanceId) + " keeps running."
		case "disabled":
			item.Note = "Its stopped instance " + query.Val(s.InstanceId) + " is terminated."
			stopped = append(stopped, query.Val(s.InstanceId))
		}
		c.Items = append(c.Items, item)
	}
	if stopped != nil {
		instances, err := lookup.Instances(r, wire.DescribeInstancesInput{InstanceIds: stopped})
		c.Body = lookup.Termination(instances)
		if err != nil {
			c.Body = append(c.Body, ui.Failed(err))
		}
	}
	return c.Page(), nil
}

func cancel(r *page.Request) (page.Outcome, error) {
	return r.Each(parent.URL, "Cancelled", func(id string) error {
		return r.Exec(&wire.CancelSpotInstanceRequestsInput{SpotInstanceRequestIds: []string{id}})
	})
}
