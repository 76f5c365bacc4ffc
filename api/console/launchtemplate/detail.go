package launchtemplate

import (
	"encoding/json"
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/scaling"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/protocol"
	"eucad/api/query"
)

func detail(r *page.Request) (*ui.Page, error) {
	t, v, err := fromURL(r)
	if t == nil {
		return nil, err
	}
	p := &ui.Page{Title: *t.LaunchTemplateName, Parent: parent, Live: true}
	if err != nil {
		p.Body = []ui.Component{ui.Failed(err)}
	} else {
		group := page.URL("/auto-scaling-groups/create", "template", *t.LaunchTemplateId, "version",
			number(v.VersionNumber))
		edit := button(r, "Edit", "/edit", v, "ec2:CreateLaunchTemplateVersion")
		if *v.VersionNumber == *t.LatestVersionNumber { // the form then builds on a version that others save meanwhile
			edit.URL = linkTo(t).URL + "/edit"
		}
		p.Actions = []ui.Action{edit.As(ui.Primary),
			button(r, "Launch instance", "/launch", v, "ec2:RunInstances"),
			r.Action("Create Auto Scaling group", group, "autoscaling:CreateAutoScalingGroup")}
		p.Body = settings(r, v)
	}
	p.Actions = append(p.Actions, r.Action("Delete", linkTo(t).URL+"/delete", "ec2:DeleteLaunchTemplate").As(ui.Danger))
	p.Body = append(p.Body, groups(r, t, v), versions(r, t), tag.Section(r, *t.LaunchTemplateId, t.Tags))
	lookup.MarkOwner(p, t.Tags)
	return p, nil
}

func settings(r *page.Request, v *wire.LaunchTemplateVersion) []ui.Component {
	e, err := Edit(r, v)
	if err != nil {
		return []ui.Component{ui.Failed(err)}
	}
	s := e.stored
	var groups ui.Value
	for _, id := range slices.Concat(*e.groups(), e.data.SecurityGroups) {
		groups.Items = append(groups.Items, lookup.Link(r, id))
	}
	var d ui.Details
	d.Add("Description", ui.Text(query.Val(v.VersionDescription)))
	if e.image != nil {
		d.Add("Image", ui.Named(*e.image.ImageId, query.Val(e.image.Name)))
	} else {
		d.Add("Image", ui.Mono(s["ImageId"]))
	}
	d.Add("Type", ui.Text(s["InstanceType"]))
	d.Add("Key pair", ui.Text(s["KeyName"]))
	d.Add("Subnet", lookup.Link(r, s["SubnetId"]))
	d.Add("Security groups", groups)
	d.Add("Instance profile", ui.Text(s["IamInstanceProfile"]))
	d.Add("Template ID", ui.Mono(*v.LaunchTemplateId))
	var script ui.Component = ui.Paragraph("This version has no user data.")
	if s["UserData"] != "" {
		script = lookup.UserData(s["UserData"])
	}
	return []ui.Component{ui.Columns{ui.Box("Version "+number(v.VersionNumber), d, others(v)),
		ui.Box("User data", script)}}
}

// others shows the settings that have no row of their own. It is nil if there are none.
func others(v *wire.LaunchTemplateVersion) ui.Component {
	d := *v.LaunchTemplateData
	d.ImageId, d.InstanceType, d.KeyName, d.UserData, d.IamInstanceProfile = nil, nil, nil, nil, nil
	d.SecurityGroupIds, d.SecurityGroups = nil, nil
	var members map[string]any
	if json.Unmarshal(protocol.EncodeJSON(&d), &members) != nil || len(members) == 0 {
		return nil
	}
	text, _ := json.MarshalIndent(members, "", "  ") // it has just been decoded
	return ui.Code{Label: "Other settings", Text: string(text)}
}

// groups lists the groups that launch from a template, and offers to roll out a version, which may be nil.
func groups(r *page.Request, t *wire.LaunchTemplate, v *wire.LaunchTemplateVersion) ui.Section {
	table := ui.Table{Label: "Auto Scaling groups", Columns: []string{"Group", "Version", ""},
		Empty: ui.Empty{Text: "No group launches from this template."}}
	users, err := scaling.UsersOf(r, *t.LaunchTemplateId)
	if err != nil {
		return ui.Box(table.Label, ui.Failed(err))
	}
	for _, u := range users {
		var rollOut ui.Value
		if v != nil && u.Main {
			rollOut = ui.Buttons(scaling.RollOutAction(r, u.Group, number(v.VersionNumber)))
		}
		table.Add("", scaling.Link(u.Group), ui.Text(u.Version), rollOut)
	}
	return ui.Box(table.Label, table)
}

func versions(r *page.Request, t *wire.LaunchTemplate) ui.Section {
	table := ui.Table{Label: "Versions", Columns: []string{"Version", "Description", "Image", "Type", "Created", ""}}
	out, err := r.Call[wire.DescribeLaunchTemplateVersionsOutput](
		&wire.DescribeLaunchTemplateVersionsInput{LaunchTemplateId: t.LaunchTemplateId,
			MaxResults: new(int64(page.PageSize)), MaxVersion: r.Optional("from")})
	if err != nil {
		return ui.Box(table.Label, ui.Failed(err))
	}
	var last int64
	for _, v := range out.LaunchTemplateVersions {
		link, buttons := lookup.VersionLink(*t.LaunchTemplateId, number(v.VersionNumber)), ui.Badge("default", ui.Neutral)
		if last = *v.VersionNumber; !*v.DefaultVersion {
			buttons = ui.Buttons(button(r, "Make default", "/default", &v, "ec2:ModifyLaunchTemplate"),
				button(r, "Delete version", "/delete-version", &v, "ec2:DeleteLaunchTemplateVersions").As(ui.Danger))
		}
		table.Add("", link, ui.Text(query.Val(v.VersionDescription)), ui.Mono(query.Val(v.LaunchTemplateData.ImageId)),
			ui.Text(query.Val(v.LaunchTemplateData.InstanceType)), ui.Time(*v.CreateTime), buttons)
	}
	s := ui.Box(table.Label, table)
	if r.Value("from") != "" {
		s.Actions = append(s.Actions, ui.Action{Label: "Latest", URL: linkTo(t).URL})
	}
	if out.NextToken != nil {
		s.Actions = append(s.Actions, ui.Action{Label: "Older", URL: page.URL(linkTo(t).URL, "from", number(new(last-1)))})
	}
	return s
}
