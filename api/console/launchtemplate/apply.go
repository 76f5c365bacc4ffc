package launchtemplate

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strconv"
	"strings"

	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/textfield"
	"eucad/api/ec2/action"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
)

type (
	nic     = wire.LaunchTemplateInstanceNetworkInterfaceSpecificationRequest
	mapping = wire.LaunchTemplateBlockDeviceMappingRequest
	tagSpec = wire.LaunchTemplateTagSpecificationRequest
)

// find returns the first element that passes a test, or nil.
func find[T any](list []T, test func(T) bool) *T {
	if n := slices.IndexFunc(list, test); n >= 0 {
		return &list[n]
	}
	return nil
}

func (e *Editor) primary() *nic {
	return find(e.data.NetworkInterfaces, func(n nic) bool { return query.Val(n.DeviceIndex) == 0 })
}

// groups returns where the security groups are. A template with an interface must have them in it.
func (e *Editor) groups() *[]string {
	if n := e.primary(); n != nil && len(e.data.SecurityGroupIds) == 0 {
		return &n.Groups
	}
	return &e.data.SecurityGroupIds
}

// root returns the mapping of the root volume of the source's image, or nil.
func (e *Editor) root() *mapping {
	return find(e.data.BlockDeviceMappings, func(m mapping) bool {
		return e.image != nil && query.Val(m.DeviceName) == query.Val(e.image.RootDeviceName)
	})
}

func forInstances(s tagSpec) bool { return query.Val(s.ResourceType) == "instance" }
func isName(t wire.Tag) bool      { return query.Val(t.Key) == "Name" }

func (e *Editor) nameTag() *wire.Tag {
	return find(query.Val(find(e.data.TagSpecifications, forInstances)).Tags, isName)
}

// changed returns the value of a field if the form has it, and the user has changed it.
func (e *Editor) changed(field string) (string, bool) {
	return e.r.Value(field), e.r.PostForm.Has(field) && !textfield.Unchanged(e.r, field, e.stored[field])
}

// apply changes the data as the user has changed the form.
func (e *Editor) apply() error {
	r, d := e.r, &e.data
	for field, member := range map[string]**string{"ImageId": &d.ImageId, "InstanceType": &d.InstanceType,
		"KeyName": &d.KeyName} {
		if value, ok := e.changed(field); ok {
			*member = service.Optional(value)
		}
	}
	if _, ok := e.changed("UserData"); ok {
		d.UserData = service.Optional(base64.StdEncoding.EncodeToString([]byte(r.Text("UserData"))))
	}
	if name, ok := e.changed("IamInstanceProfile"); ok {
		if d.IamInstanceProfile = nil; name != "" {
			d.IamInstanceProfile = &wire.LaunchTemplateIamInstanceProfileSpecificationRequest{Name: &name}
		}
	}
	if spot := r.Value("Spot"); spot != e.stored["Spot"] { // an unchecked box is not posted
		if d.InstanceMarketOptions = nil; spot != "" {
			d.InstanceMarketOptions = &wire.LaunchTemplateInstanceMarketOptionsRequest{MarketType: new("spot")}
		}
	}
	if on := r.Value("Hibernation"); on != e.stored["Hibernation"] {
		d.HibernationOptions = &wire.LaunchTemplateHibernationOptionsRequest{Configured: new(on != "")}
	}
	if name, ok := e.changed("Name"); ok {
		if err := action.CheckTag(cloud.Tag{Key: "Name", Value: name}); err != nil { // EC2 checks it only at a launch
			return page.InField("Name", err)
		}
		e.setName(name)
	}
	if err := cmp.Or(e.applyNetwork(), e.applyRoot(), e.checkRoot()); err != nil {
		return err
	}
	// An empty list would be sent.
	if len(d.TagSpecifications) == 0 {
		d.TagSpecifications = nil
	}
	if len(d.BlockDeviceMappings) == 0 {
		d.BlockDeviceMappings = nil
	}
	return nil
}

func (e *Editor) setName(name string) {
	specs := e.data.TagSpecifications
	if !slices.ContainsFunc(specs, forInstances) {
		specs = append(specs, tagSpec{ResourceType: new("instance")})
	}
	s := find(specs, forInstances)
	if s.Tags = slices.DeleteFunc(s.Tags, isName); name != "" {
		s.Tags = append(s.Tags, wire.Tag{Key: new("Name"), Value: &name})
	}
	e.data.TagSpecifications = slices.DeleteFunc(specs, func(s tagSpec) bool { return len(s.Tags) == 0 })
}

func (e *Editor) applyNetwork() error {
	d := &e.data
	subnet, newSubnet := e.changed("SubnetId")
	public, newPublic := e.changed(lookup.PublicIPField.Name)
	if (newSubnet || newPublic) && e.primary() == nil { // only an interface can have these
		if len(d.SecurityGroups) > 0 {
			return page.Invalid(lookup.GroupsName, "A template that has security groups by name, as this one has (%s), "+
				"cannot choose a subnet or a public address. Create another template.", strings.Join(d.SecurityGroups, ", "))
		}
		d.NetworkInterfaces, d.SecurityGroupIds = append(d.NetworkInterfaces, nic{DeviceIndex: new(int64)}), nil
	}
	if newSubnet {
		e.primary().SubnetId = service.Optional(subnet)
	}
	if newPublic {
		if e.primary().AssociatePublicIpAddress = nil; public != "" {
			e.primary().AssociatePublicIpAddress = new(public == "true")
		}
	}
	if posted := lookup.Posted(e.r, lookup.GroupsName); !slices.Equal(posted, slices.Sorted(slices.Values(*e.groups()))) {
		*e.groups() = posted
	}
	return nil
}

func (e *Editor) applyRoot() error {
	root, image := e.root(), findImage(e.r, query.Val(e.data.ImageId))
	if root != nil && image != nil { // with another image's device name, it would become a second volume
		root.DeviceName = image.RootDeviceName
	}
	text, ok := e.changed("VolumeSize")
	size, _ := strconv.ParseInt(text, 10, 64)
	switch {
	case !ok:
		return nil
	case text != "" && size < 1:
		return page.Invalid("VolumeSize", "The root volume's size must be a whole number, 1 or more.")
	case image == nil:
		return page.Invalid("ImageId", "Choose an available image, which names the device of the root volume.")
	}
	if e.image = image; e.root() == nil {
		e.data.BlockDeviceMappings = append(e.data.BlockDeviceMappings, mapping{DeviceName: image.RootDeviceName})
	}
	root = e.root()
	root.Ebs = new(query.Val(root.Ebs))
	if root.Ebs.VolumeSize = nil; text != "" {
		root.Ebs.VolumeSize = &size
	}
	if *root.Ebs == (wire.LaunchTemplateEbsBlockDeviceRequest{}) {
		e.data.BlockDeviceMappings = slices.DeleteFunc(e.data.BlockDeviceMappings,
			func(m mapping) bool { return query.Val(m.DeviceName) == query.Val(image.RootDeviceName) })
	}
	return nil
}

// checkRoot refuses a root volume that is smaller than the image, which EC2 would notice only at a launch.
func (e *Editor) checkRoot() error {
	e.image = findImage(e.r, query.Val(e.data.ImageId))
	size := query.Val(query.Val(e.root()).Ebs).VolumeSize
	if size == nil || *size >= lookup.RootSize(e.image) {
		return nil
	}
	return page.Invalid("VolumeSize", "The image needs a root volume of at least %d GiB.", lookup.RootSize(e.image))
}
