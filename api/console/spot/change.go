package spot

import (
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

func images(r *page.Request) (options []ui.Option, err error) {
	found, err := lookup.Images(r, lookup.Filters("state", "available", "image-type", "machine"))
	for _, m := range found {
		options = append(options, ui.Option{Value: *m.ImageId, Label: *m.Name + " (" + *m.ImageId + ")"})
	}
	return options, err
}

func keyPairs(r *page.Request) (options []ui.Option, err error) {
	out, err := page.Call[wire.DescribeKeyPairsOutput](r, "ec2:DescribeKeyPairs", nil)
	if err != nil {
		return nil, err
	}
	for _, k := range out.KeyPairs {
		options = append(options, ui.Option{Value: *k.KeyName, Label: *k.KeyName})
	}
	return append(options, ui.Option{Label: "None"}), nil
}

func subnets(r *page.Request) ([]ui.Option, error) {
	out, err := page.Call[wire.DescribeSubnetsOutput](r, "ec2:DescribeSubnets", nil)
	if err != nil {
		return nil, err
	}
	options := []ui.Option{{Label: "Any default subnet"}}
	for _, s := range out.Subnets {
		options = append(options, ui.Option{Value: *s.SubnetId,
			Label: tag.Label(*s.SubnetId, s.Tags) + ", " + *s.AvailabilityZone + ", " + *s.VpcId})
	}
	return options, nil
}

func groups(r *page.Request) ([]ui.Option, error) {
	out, err := page.Call[wire.DescribeSecurityGroupsOutput](r, "ec2:DescribeSecurityGroups", nil)
	if err != nil {
		return nil, err
	}
	options := []ui.Option{{Label: "The VPC's default group"}}
	for _, g := range out.SecurityGroups {
		options = append(options, ui.Option{Value: *g.GroupId, Label: *g.GroupName + ", " + query.Val(g.VpcId)})
	}
	return options, nil
}

func createForm(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Request Spot instances", Parent: parent}
	image := lookup.Choice(r, ui.Field{Name: "ImageId", Label: "Image", Required: true}, images)
	if image.Type == ui.Select && image.Options == nil {
		p.Body = []ui.Component{ui.Empty{Text: "There is no image to launch.",
			Actions: []ui.Action{r.Action("See how to add one", "/images", "")}}}
		return p, nil
	}
	p.Intro = "A request waits until there is spare capacity, and then launches its instance."
	p.Form = &ui.Form{Submit: "Request", Permission: "ec2:RequestSpotInstances", Fields: []ui.Field{
		{Name: "Name", Label: "Name", Causes: []string{"tag"}},
		image,
		lookup.Choice(r, ui.Field{Name: "InstanceType", Label: "Instance type", Required: true}, lookup.InstanceTypes),
		{Name: "InstanceCount", Label: "Number of instances", Type: ui.Integer, Value: "1", Required: true,
			Causes: []string{"CountExceeded"}},
		{Name: "SpotPrice", Label: "Maximum price per hour", Causes: []string{"price"},
			Help: "Without one, an instance is never interrupted for its price."},
		{Name: "After", Label: "After an interruption", Type: ui.Radios, Value: "end", Options: []ui.Option{
			{Value: "end", Label: "Terminate the instance"},
			{Value: "replace", Label: "Terminate it, and launch another when possible"},
			{Value: "stop", Label: "Stop it, and start it again when possible"}}},
		lookup.Choice(r, ui.Field{Name: "KeyName", Label: "Key pair", Heading: "Access"}, keyPairs),
		lookup.Choice(r, ui.Field{Name: "SubnetId", Label: "Subnet"}, subnets),
		lookup.Choice(r, ui.Field{Name: "GroupId", Label: "Security group"}, groups),
	}}
	return p, nil
}

func create(r *page.Request) (page.Outcome, error) {
	params := page.Params("ClientToken", r.ClientToken(), "InstanceCount", r.Value("InstanceCount"),
		"SpotPrice", r.Value("SpotPrice"), "LaunchSpecification.ImageId", r.Value("ImageId"),
		"LaunchSpecification.InstanceType", r.Value("InstanceType"), "LaunchSpecification.KeyName", r.FormValue("KeyName"),
		"LaunchSpecification.SubnetId", r.Value("SubnetId"), "LaunchSpecification.SecurityGroupId.1", r.Value("GroupId"))
	switch r.Value("After") {
	case "stop":
		params.Set("InstanceInterruptionBehavior", "stop")
		fallthrough
	case "replace":
		params.Set("Type", "persistent")
	}
	out, err := page.Call[wire.RequestSpotInstancesOutput](r, "ec2:RequestSpotInstances",
		tag.WithName(params, "spot-instances-request", r.Value("Name")))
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
	cancelled := ui.Notice{Tone: ui.Bad, Title: "This cancels:"}
	for _, s := range requests {
		item := named(&s)
		switch *s.State {
		case "active":
			item.Note = "Its instance " + query.Val(s.InstanceId) + " keeps running."
		case "disabled":
			item.Note = "Its stopped instance " + query.Val(s.InstanceId) + " is terminated."
		}
		cancelled.Items = append(cancelled.Items, item)
	}
	return &ui.Page{Title: "Cancel Spot requests?", Parent: parent, Body: []ui.Component{cancelled},
		Intro: "Running instances continue, and are charged, until you terminate them. Stopped instances are " +
			"terminated, which deletes their volumes that are marked for deletion with the instance.",
		Form: &ui.Form{Submit: "Cancel requests", Danger: true, Permission: "ec2:CancelSpotInstanceRequests"}}, nil
}

func cancel(r *page.Request) (page.Outcome, error) {
	return r.Each(parent.URL, "Cancelled", func(id string) error {
		return r.Do("ec2:CancelSpotInstanceRequests", "SpotInstanceRequestId.1", id)
	})
}
