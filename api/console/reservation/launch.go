package reservation

import (
	"encoding/base64"
	"errors"
	"slices"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	"eucad/api/service"
)

// launchForm launches instances that name the reservation, which has decided their type and their zone.
func launchForm(r *page.Request) (*ui.Page, error) {
	c, err := get(r)
	if err != nil {
		return nil, err
	}
	id := *c.CapacityReservationId
	p := &ui.Page{Title: "Launch into " + tag.Label(id, c.Tags), Parent: ui.Resource(id),
		Intro: "The instances get the type " + *c.InstanceType + " and the zone " + *c.AvailabilityZone + "."}
	image, images, err := lookup.ImageField(r, r.PostForm.Get("ImageId"))
	if err == nil && image.Type == ui.Select && len(images) == 0 {
		p.Body = []ui.Component{lookup.NoImages(r)}
		return p, nil
	}
	key, keyErr := lookup.KeyField(r)
	subnet, vpcs, subnetErr := lookup.SubnetField(r)
	subnet = inZone(r, subnet, *c.AvailabilityZone)
	groups, groupsErr := lookup.GroupsField(r, vpcs[lookup.Entered(r, subnet)])
	profile, profileErr := lookup.ProfileField(r)
	p.Form = &ui.Form{Submit: "Launch", Permission: "ec2:RunInstances", Dynamic: true, Fields: []ui.Field{
		nameField, image,
		{Name: "MaxCount", Label: "Number of instances", Type: ui.Integer, Value: "1", Required: true,
			Causes: []string{"ReservationCapacityExceeded", "MinCount"}, Help: available(c).Text + " are available."},
		key, subnet, groups, profile,
		{Name: "UserData", Label: "User data", Type: ui.TextArea},
	}}
	return p, errors.Join(err, keyErr, subnetErr, groupsErr, profileErr)
}

// inZone leaves only a zone's subnets in a field of lookup.SubnetField.
func inZone(r *page.Request, f ui.Field, zone string) ui.Field {
	subnets, err := lookup.AllSubnets(r, "availability-zone", zone)
	if err != nil { // the field is a line of text then
		return f
	}
	f.Options = slices.DeleteFunc(f.Options, func(o ui.Option) bool {
		return o.Value != "" && !slices.ContainsFunc(subnets, func(s wire.Subnet) bool { return *s.SubnetId == o.Value })
	})
	if len(f.Options) == 0 {
		return f
	}
	if f.Value = f.Options[0].Value; f.Value == "" {
		f.Options[0].Label = "The zone's default subnet"
	}
	return f
}

func launch(r *page.Request) (page.Outcome, error) {
	c, err := get(r)
	if err != nil {
		return page.Outcome{}, err
	}
	id := *c.CapacityReservationId
	in := &wire.RunInstancesInput{ClientToken: service.Optional(r.ClientToken()), InstanceType: c.InstanceType,
		Placement: &wire.Placement{AvailabilityZone: c.AvailabilityZone}, MinCount: r.Int("MaxCount"),
		KeyName: service.Optional(r.FormValue("KeyName")), SecurityGroupIds: lookup.PostedGroups(r),
		UserData:          service.Optional(base64.StdEncoding.EncodeToString([]byte(r.Text("UserData")))),
		TagSpecifications: tag.Named("instance", r.Value("Name")),
		CapacityReservationSpecification: &wire.CapacityReservationSpecification{
			CapacityReservationTarget: &wire.CapacityReservationTarget{CapacityReservationId: &id}}}
	if name := r.Optional("IamInstanceProfile"); name != nil {
		in.IamInstanceProfile = &wire.IamInstanceProfileSpecification{Name: name}
	}
	if isBlock(c) {
		in.InstanceMarketOptions = &wire.InstanceMarketOptionsRequest{MarketType: new("capacity-block")}
	}
	out, err := r.Call[wire.RunInstancesOutput](r.Bind(in, "ImageId", "MaxCount", "SubnetId"))
	return page.Done(ui.Resource(id).URL, "Launched %d into the reservation.", len(out.Instances)), err
}
