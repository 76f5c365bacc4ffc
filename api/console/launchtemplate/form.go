package launchtemplate

import (
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/service"
)

func createForm(r *page.Request) (*ui.Page, error) {
	p := &ui.Page{Title: "Create launch template", Parent: parent}
	fields, err := (&Editor{r: r}).Fields()
	if image := find(fields, func(f ui.Field) bool { return f.Name == "ImageId" }); image.Type == ui.Select &&
		len(image.Options) == 0 {
		p.Body = []ui.Component{lookup.NoImages(r)}
		return p, err
	}
	p.Form = &ui.Form{Submit: "Create", Permission: "ec2:CreateLaunchTemplate", Dynamic: true,
		Fields: slices.Insert(fields, 0, ui.Field{Name: "LaunchTemplateName", Label: "Name", Required: true,
			Causes: []string{"InvalidLaunchTemplateName"}})}
	return p, err
}

func create(r *page.Request) (page.Outcome, error) {
	e := &Editor{r: r}
	if err := e.apply(); err != nil {
		return page.Outcome{}, err
	}
	out, err := r.Call[wire.CreateLaunchTemplateOutput](r.Bind(
		&wire.CreateLaunchTemplateInput{LaunchTemplateData: &e.data,
			ClientToken: service.Optional(r.ClientToken())}, "LaunchTemplateName", "VersionDescription"))
	if err != nil {
		return page.Outcome{}, err
	}
	t, next := out.LaunchTemplate, linkTo(out.LaunchTemplate).URL
	if r.Value("for") == "group" {
		next = page.URL("/auto-scaling-groups/create", "template", *t.LaunchTemplateId)
	}
	return page.Done(next, "Created the launch template %s.", *t.LaunchTemplateName), nil
}

func editor(r *page.Request) (*wire.LaunchTemplate, *Editor, error) {
	t, v, err := fromURL(r)
	if err != nil {
		return nil, nil, err
	}
	e, err := Edit(r, v)
	return t, e, err
}

func editForm(r *page.Request) (*ui.Page, error) {
	t, e, err := editor(r)
	if err != nil {
		return nil, err
	}
	fields, err := e.Fields()
	if r.May("ec2:ModifyLaunchTemplate") {
		fields = slices.Insert(fields, 1, ui.Field{Name: "Default", Label: "Make it the default version", Type: ui.Checkbox,
			Value: "true"})
	}
	p := &ui.Page{Title: "Edit " + *t.LaunchTemplateName, Parent: linkTo(t),
		Intro: "This saves a new version, which starts as a copy of version " + number(e.source.VersionNumber) +
			". Settings that the form does not show are kept. Running instances do not change.",
		Form: &ui.Form{Submit: "Save version", Edit: true, Permission: "ec2:CreateLaunchTemplateVersion", Dynamic: true,
			Fields: fields}}
	lookup.MarkOwner(p, t.Tags)
	return p, err
}

func edit(r *page.Request) (page.Outcome, error) {
	t, e, err := editor(r)
	if err != nil {
		return page.Outcome{}, err
	}
	version, err := e.Save()
	if err != nil {
		return page.Outcome{}, err
	}
	next := lookup.VersionLink(*t.LaunchTemplateId, version).URL
	if r.Value("Default") == "true" {
		if err := makeDefault(r, version); err != nil {
			return page.Partly(next, "Saved version "+version+", but it is not the default.", err), nil
		}
	}
	return page.Done(next, "Saved version %s.", version), nil
}

func launchForm(r *page.Request) (*ui.Page, error) {
	t, v, err := fromURL(r)
	if err != nil {
		return nil, err
	}
	count := lookup.Integer("Count", "Number of instances", 1)
	count.Causes = []string{"minCount", "maxCount", "ResourceCountExceeded", "InstanceLimitExceeded"}
	subnet, _, err := subnetField(r, "That of the template, or else a default subnet")
	return &ui.Page{Title: "Launch from " + *t.LaunchTemplateName, Parent: linkTo(t),
		Intro: "The instances get the settings of version " + number(v.VersionNumber) + ".",
		Form:  &ui.Form{Submit: "Launch", Permission: "ec2:RunInstances", Fields: []ui.Field{count, subnet}}}, err
}

func launch(r *page.Request) (page.Outcome, error) {
	t, e, err := editor(r)
	if err != nil {
		return page.Outcome{}, err
	}
	in := &wire.RunInstancesInput{MinCount: r.Int("Count"), MaxCount: r.Int("Count"),
		ClientToken: service.Optional(r.ClientToken()), LaunchTemplate: &wire.LaunchTemplateSpecification{
			LaunchTemplateId: t.LaunchTemplateId, Version: new(number(e.source.VersionNumber))}}
	switch subnet, primary := r.Value("SubnetId"), e.primary(); {
	case subnet == "":
	case primary == nil:
		in.SubnetId = &subnet
	default: // the request's interfaces replace all of the template's
		primary.SubnetId = &subnet
		in.NetworkInterfaces, err = lookup.Recast[[]wire.InstanceNetworkInterfaceSpecification](e.data.NetworkInterfaces)
		if err != nil {
			return page.Outcome{}, err
		}
	}
	out, err := r.Call[wire.RunInstancesOutput](in)
	if launched := out.Instances; len(launched) == 1 {
		return page.Done(ui.Resource(*launched[0].InstanceId).URL, "Launched %s.", *launched[0].InstanceId), nil
	}
	return page.Done("/instances", "Launched %d instances.", len(out.Instances)), err
}
