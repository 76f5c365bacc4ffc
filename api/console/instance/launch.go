package instance

import (
	"cmp"
	"errors"
	"net/http"
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

func launchForm(r *page.Request) (*ui.Page, error) {
	like, err := readModel(r)
	if err != nil {
		return nil, err
	}
	p := &ui.Page{Title: "Launch instance", Parent: parent, Intro: like.intro}
	imageChoice, images, err := lookup.ImageField(r,
		cmp.Or(r.PostForm.Get("ImageId"), r.URL.Query().Get("image"), like.values["ImageId"]))
	if err != nil {
		return nil, err
	}
	if imageChoice.Type == ui.Select && len(images) == 0 {
		p.Body = []ui.Component{lookup.NoImages(r)}
		return p, nil
	}
	image := query.Val(lookup.FindImage(images, imageChoice.Value))
	kind, typeErr := lookup.TypeField(r, query.Val(image.Architecture), query.Val(image.VirtualizationType))
	key, keyErr := keyFields(r)
	subnet, vpcs, subnetErr := lookup.SubnetField(r)
	like.prefill(&subnet)
	groups, groupsErr := lookup.GroupsField(r, vpcs[lookup.Entered(r, subnet)])
	profile, profileErr := lookup.ProfileField(r)
	if err := errors.Join(typeErr, keyErr, subnetErr, groupsErr, profileErr); err != nil {
		return nil, err
	}
	subnet.Heading, profile.Heading = "Network", "More options"
	groups.Help = cmp.Or(groups.Help, "With none chosen, the instance gets its VPC's default group.")
	fields := []ui.Field{
		{Name: "Name", Label: "Name", Causes: []string{"Tag value"}},
		imageChoice,
		kind,
		{Name: "Count", Label: "Number of instances", Type: ui.Integer, Value: "1", Required: true,
			Causes: []string{"minCount", "maxCount", "ResourceCountExceeded", "InstanceLimitExceeded"}},
	}
	fields = append(slices.Concat(fields, lookup.RootSizeFields(&image), volumeFields(r), key, sshFields(r)),
		passwordField(r), subnet, groups, lookup.PublicIPField, profile, lookup.SpotField, lookup.HibernationField,
		lookup.UserDataField)
	if r.May(createTemplate) {
		fields = append(fields, templateField)
	}
	for n := range fields {
		like.prefill(&fields[n])
	}
	p.Form = &ui.Form{Fields: fields, Submit: "Launch", Permission: "ec2:RunInstances", Dynamic: true}
	p.Form.Warning, p.Form.After = preview(r, fields, &image)
	return p, nil
}

// preview returns the warning and the command for what the fields show.
func preview(r *page.Request, fields []ui.Field, image *wire.Image) (ui.Component, []ui.Component) {
	values := map[string]string{}
	var groups []string
	for _, f := range fields {
		if f.Name != lookup.GroupsName {
			values[f.Name] = lookup.Entered(r, f)
		} else if groups = f.Values; r.Method == http.MethodPost {
			groups = slices.DeleteFunc(lookup.PostedGroups(r), func(id string) bool { // those of the previous subnet's VPC
				return f.Type == ui.Checkboxes && !lookup.Offers(f, id)
			})
		}
	}
	s, err := readSpec(func(name string) string { return values[name] })
	if err != nil {
		return nil, []ui.Component{ui.Notice{Tone: ui.Warning, Text: ui.Failed(err).Text}}
	}
	s.groups = groups
	s.useImage(image)
	shown := []ui.Component{ui.Code{Label: "The same with the AWS CLI", Text: s.command(r.Site)}}
	if values[passwordName] != "" {
		shown = append(shown, ui.Paragraph("The command does not set the serial console password."))
	}
	if s.newKey || s.sshSources != nil {
		shown = append(shown, ui.Paragraph("The command does not create a key pair or add the group for SSH."))
	}
	if s.template != "" {
		shown = append(shown, ui.Paragraph("The command does not save the launch template."))
	}
	return s.accessWarning(r, values[passwordName] != ""), shown
}

func launch(r *page.Request) (page.Outcome, error) {
	s, err := readSpec(r.PostForm.Get)
	if err != nil {
		return page.Outcome{}, err
	}
	s.groups = lookup.PostedGroups(r)
	if s.rootSize > 0 || s.volumes != nil {
		images, err := lookup.Images(r, wire.DescribeImagesInput{ImageIds: []string{s.image}})
		if err != nil {
			return page.Outcome{}, err
		}
		s.useImage(new(query.Val(lookup.FindImage(images, s.image))))
	}
	s.templateData = s.userData
	if password := r.PostForm.Get(passwordName); password != "" {
		if s.userData, err = withPassword(s.userData, password, r.Session.ID+r.ClientToken()); err != nil {
			return page.Outcome{}, err
		}
	}
	return s.launch(r)
}

// launch creates the key pair, the group and the template that s asks for, and then its instances.
func (s spec) launch(r *page.Request) (o page.Outcome, err error) {
	var privateKey string
	if s.newKey {
		if privateKey, err = createKey(r, s.key, keyTypeFor(r, s.image)); err != nil {
			return s.repeated(r, err)
		}
	}
	if s.sshSources != nil {
		if s.groups, err = s.allowSSH(r); err != nil {
			return o, err
		}
	}
	if s.template != "" {
		if err = s.saveTemplate(r); err != nil {
			return o, err
		}
	}
	if o, err = s.run(r); err != nil {
		return o, err
	}
	if s.template != "" {
		o.Message.Text += " Saved the launch template " + s.template + "."
	}
	if o.Cookie = rememberKey(r, s.key); s.newKey {
		o.Page = keyPage(s.key, privateKey, o)
	}
	return o, nil
}

func (s spec) run(r *page.Request) (page.Outcome, error) {
	in := s.input()
	in.ClientToken = service.Optional(r.ClientToken())
	out, err := r.Call[wire.RunInstancesOutput](in)
	switch {
	case err != nil:
		return page.Outcome{}, err
	case len(out.Instances) == 1:
		id := *out.Instances[0].InstanceId
		return page.Done(ui.Resource(id).URL, "Launched %s.", id), nil
	}
	return page.Done(parent.URL, "Launched %d instances.", len(out.Instances)), nil
}
