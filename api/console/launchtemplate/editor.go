package launchtemplate

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strconv"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// An Editor makes a version of a launch template from a form.
type Editor struct {
	r      *page.Request
	source *wire.LaunchTemplateVersion // nil for a new template
	data   wire.RequestLaunchTemplateData
	image  *wire.Image       // of the source, if the user can see it
	stored map[string]string // what the source has, by the name of a field
}

// Edit returns an Editor that starts from a version.
func Edit(r *page.Request, v *wire.LaunchTemplateVersion) (*Editor, error) {
	data, err := lookup.Recast[wire.RequestLaunchTemplateData](v.LaunchTemplateData)
	if err != nil {
		return nil, err
	}
	e := &Editor{r: r, source: v, data: data}
	d, nic := &e.data, query.Val(e.primary())
	script, err := query.DecodeBase64(query.Val(d.UserData))
	e.image = findImage(r, query.Val(d.ImageId))
	e.stored = map[string]string{"ImageId": query.Val(d.ImageId), "InstanceType": query.Val(d.InstanceType),
		"KeyName": query.Val(d.KeyName), "SubnetId": query.Val(nic.SubnetId), "UserData": string(script),
		"Name":        query.Val(query.Val(e.nameTag()).Value),
		"Spot":        checked(query.Val(query.Val(d.InstanceMarketOptions).MarketType) == "spot"),
		"Hibernation": checked(query.Val(query.Val(d.HibernationOptions).Configured))}
	if p := d.IamInstanceProfile; p != nil {
		_, e.stored["IamInstanceProfile"] = path.Split(query.Val(cmp.Or(p.Name, p.Arn)))
	}
	if public := nic.AssociatePublicIpAddress; public != nil {
		e.stored[lookup.PublicIPField.Name] = strconv.FormatBool(*public)
	}
	if size := query.Val(query.Val(e.root()).Ebs).VolumeSize; size != nil {
		e.stored["VolumeSize"] = number(size)
	}
	return e, err
}

func checked(on bool) string {
	if on {
		return "true"
	}
	return ""
}

// findImage returns nil for an alias, and for an image that is gone or that the user may not see.
func findImage(r *page.Request, id string) *wire.Image {
	if !strings.HasPrefix(id, "ami-") {
		return nil
	}
	images, _ := lookup.Images(r, wire.DescribeImagesInput{ImageIds: []string{id}})
	return lookup.FindImage(images, id)
}

// Fields returns the form's fields. The form must be dynamic.
func (e *Editor) Fields() ([]ui.Field, error) {
	r := e.r
	asked := cmp.Or(r.PostForm.Get("ImageId"), e.stored["ImageId"])
	imageChoice, images, imageErr := lookup.ImageField(r, asked)
	if strings.HasPrefix(asked, "resolve:") {
		imageChoice.Error = ""
	}
	image := query.Val(lookup.FindImage(images, imageChoice.Value))
	kind, typeErr := lookup.TypeField(r, query.Val(image.Architecture), query.Val(image.VirtualizationType))
	key, keyErr := lookup.KeyField(r)
	subnet, vpcs, subnetErr := subnetField(r, "None: the launch or the group chooses one")
	subnet.Value, subnet.Heading = e.stored["SubnetId"], "Network"
	delete(vpcs, "") // a group may launch in any VPC
	groups, groupsErr := lookup.GroupsField(r, vpcs[lookup.Entered(r, subnet)])
	groups.Help = cmp.Or(groups.Help, "With none chosen, an instance gets its VPC's default group.")
	if names := e.data.SecurityGroups; len(names) > 0 {
		groups.Help = "The template also has these groups by name, which are kept: " + strings.Join(names, ", ") + "."
	}
	profile, profileErr := lookup.ProfileField(r)
	profile.Heading = "More options"
	script := []ui.Field{lookup.UserDataField}
	if !lookup.IsText(e.stored["UserData"]) {
		script = nil
	}
	fields := slices.Concat([]ui.Field{{Name: "VersionDescription", Label: "Description of this version",
		Causes: []string{"version description"}}, imageChoice, kind}, script,
		[]ui.Field{subnet, groups, lookup.PublicIPField, profile, key, {Name: "Name", Label: "Name of the instances"}},
		lookup.RootSizeFields(&image), []ui.Field{lookup.SpotField, lookup.HibernationField})
	for n := range fields {
		switch f := &fields[n]; {
		case f.Name == lookup.GroupsName:
			lookup.PresetAll(f, *e.groups())
		case e.source != nil:
			lookup.Preset(f, e.stored[f.Name])
			f.Required = f.Required && f.Value != "" // a template may leave any setting to the launch
		}
	}
	return fields, errors.Join(imageErr, typeErr, keyErr, subnetErr, groupsErr, profileErr)
}

// subnetField is lookup.SubnetField with a label for choosing none, which is the default.
func subnetField(r *page.Request, none string) (ui.Field, map[string]string, error) {
	f, vpcs, err := lookup.SubnetField(r)
	if f.Value = ""; f.Type == ui.Select {
		f.Options = slices.DeleteFunc(f.Options, func(o ui.Option) bool { return o.Value == "" })
		f.Options = slices.Insert(f.Options, 0, ui.Option{Label: none})
	}
	return f, vpcs, err
}

// Save adds the posted version to the template, and returns its number. It does not use SourceVersion, with which a
// request cannot remove a setting.
func (e *Editor) Save() (string, error) {
	if err := e.apply(); err != nil {
		return "", err
	}
	out, err := e.r.Call[wire.CreateLaunchTemplateVersionOutput](&wire.CreateLaunchTemplateVersionInput{
		LaunchTemplateId: e.source.LaunchTemplateId, LaunchTemplateData: &e.data,
		VersionDescription: e.r.Optional("VersionDescription"), ClientToken: service.Optional(e.r.ClientToken())})
	if err != nil {
		return "", err
	}
	return number(out.LaunchTemplateVersion.VersionNumber), nil
}

// Discard deletes a version that Save has added.
func (e *Editor) Discard(version string) error {
	return removeVersion(e.r, *e.source.LaunchTemplateId, version)
}
