package image

import (
	"cmp"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/textfield"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

func createForm(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Create image", Parent: parent}
	in := wire.DescribeInstancesInput{
		Filters: lookup.Filters("instance-state-name", "running,stopped", "root-device-type", "ebs")}
	if id := r.Value("instance"); id != "" {
		in.InstanceIds, p.Parent = []string{id}, ui.Resource(id)
	} else {
		in.MaxResults = lookup.ChoicesPage()
	}
	instances, err := lookup.Instances(r, in)
	if err != nil {
		return nil, err
	}
	if len(instances) == 0 {
		p.Body = []ui.Component{ui.Empty{Text: "An image needs a running or stopped instance with an EBS root volume.",
			Actions: []ui.Action{r.Action("Launch instance", "/instances/launch", "ec2:RunInstances")}}}
		return p, nil
	}
	instance := ui.Field{Name: "InstanceId", Label: "Instance", Type: ui.Select, More: len(instances) > lookup.MaxChoices}
	for _, i := range instances {
		instance.Options = append(instance.Options,
			ui.Option{Value: *i.InstanceId, Label: tag.Label(*i.InstanceId, i.Tags)})
	}
	p.Intro = "The image gets a snapshot of each of the instance's volumes."
	p.Form = &ui.Form{Submit: "Create", Permission: "ec2:CreateImage", Fields: []ui.Field{
		instance,
		{Name: "Name", Label: "Name", Required: true, Causes: []string{"InvalidAMIName"}},
		{Name: "Description", Label: "Description"},
		{Name: "Reboot", Label: "Reboot a running instance", Type: ui.Checkbox, Value: "true",
			Help: "Without a reboot, the image lacks what the instance has not yet written to disk."},
	}}
	return p, nil
}

func create(r *page.Request) (page.Outcome, error) {
	out, err := r.Call[wire.CreateImageOutput](
		r.Bind(&wire.CreateImageInput{NoReboot: new(!r.Checked("Reboot"))}, "InstanceId", "Name", "Description"))
	if err != nil {
		return page.Outcome{}, err
	}
	return page.Done(ui.Resource(*out.ImageId).URL, "Creating the image %s.", *out.ImageId), nil
}

func editForm(r *page.Request) (*ui.Page, error) {
	m, err := get(r)
	if err != nil {
		return nil, err
	}
	return &ui.Page{Title: "Edit " + cmp.Or(*m.Name, *m.ImageId), Parent: ui.Resource(*m.ImageId),
		Intro: "An image's name and disks cannot change.",
		Form: &ui.Form{Submit: "Save", Permission: "ec2:ModifyImageAttribute", Fields: []ui.Field{
			textfield.With(ui.Field{Name: "Description", Label: "Description"}, query.Val(m.Description))}}}, nil
}

func edit(r *page.Request) (page.Outcome, error) {
	m, err := get(r)
	if err != nil {
		return page.Outcome{}, err
	}
	err = r.Exec(&wire.ModifyImageAttributeInput{ImageId: m.ImageId,
		Description: &wire.AttributeValue{Value: new(textfield.Value(r, "Description", query.Val(m.Description)))}})
	return page.Done(ui.Resource(*m.ImageId).URL, "Saved the image."), err
}

func deregisterForm(r *page.Request) (*ui.Page, error) {
	m, err := get(r)
	if err != nil {
		return nil, err
	}
	c := ui.Confirmation{Verb: "Deregister", What: cmp.Or(*m.Name, *m.ImageId), Parent: ui.Resource(*m.ImageId),
		Permission: "ec2:DeregisterImage",
		Effect:     "Nobody can launch it afterwards. Existing instances and their volumes are not affected."}
	if strings.HasPrefix(query.Val(m.DeregistrationProtection), "enabled") {
		c.Effect, c.Refused = "The image is protected from deregistration. Turn the protection off first.", true
		c.Body = []ui.Component{ui.Code{Label: "With the AWS CLI",
			Text: lookup.Command(r.Site, "disable-image-deregistration-protection", []string{"--image-id", *m.ImageId})}}
		return c.Page(), nil
	}
	c.Body = []ui.Component{usersNotice(r, *m.ImageId)}
	snapshots := ui.Notice{Tone: ui.Warning, Title: "Its snapshots are kept, unless you delete them too:"}
	for _, b := range m.BlockDeviceMappings {
		if b.Ebs != nil && b.Ebs.SnapshotId != nil {
			snapshots.Items = append(snapshots.Items, lookup.Link(r, *b.Ebs.SnapshotId))
		}
	}
	if snapshots.Items != nil {
		c.Body = append(c.Body, snapshots)
		c.Fields = []ui.Field{{Name: "DeleteAssociatedSnapshots", Label: "Also delete its snapshots",
			Type: ui.Checkbox, Help: "A snapshot that another image uses is kept."}}
	}
	return c.Page(), nil
}

func deregister(r *page.Request) (page.Outcome, error) {
	id := r.PathValue("id")
	out, err := r.Call[wire.DeregisterImageOutput](
		&wire.DeregisterImageInput{ImageId: &id, DeleteAssociatedSnapshots: new(r.Checked("DeleteAssociatedSnapshots"))})
	if err != nil {
		return page.Outcome{}, err
	}
	outcome := page.Done(parent.URL, "Deregistered %s.", id)
	for _, s := range out.DeleteSnapshotResults {
		text := "Deleted %s."
		switch *s.ReturnCode {
		case "success":
		case "missing-permissions":
			text, outcome.Message.Tone = "Kept %s: you are not allowed to delete it.", ui.Warning
		default:
			text, outcome.Message.Tone = "Did not delete %s: another image uses it, or it is not yours.", ui.Warning
		}
		outcome.Message.Items = append(outcome.Message.Items, ui.Textf(text, *s.SnapshotId))
	}
	return outcome, nil
}
