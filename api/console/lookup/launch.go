package lookup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/ec2/wire"
	iam "eucad/api/iam/wire"
	"eucad/api/query"
)

// This file has the fields of forms that launch instances. Their choices and defaults come from the APIs.

// ImageField offers the images that can be launched, and also returns them. The default is asked, unless that is "".
func ImageField(r *page.Request, asked string) (ui.Field, []wire.Image, error) {
	f := ui.Field{Name: "ImageId", Label: "Image", Type: ui.Select, Required: true, Value: asked,
		Causes: []string{"InvalidAMIID"}}
	all, err := launchable(r)
	if err != nil {
		f, err = unlisted(f, err, "an image's ID")
		return f, nil, err
	}
	images := slices.Clone(all)
	f.More = len(all) > MaxChoices
	if asked != "" && FindImage(images, asked) == nil { // lists leave out deprecated images
		more, _ := Images(r, wire.DescribeImagesInput{ImageIds: []string{asked}}) // a failure is reported below
		images = append(images, slices.DeleteFunc(more, cannotLaunch)...)
	}
	if len(images) == 0 {
		return f, nil, nil
	}
	account := r.Session.Viewer.Account
	ui.SortFunc(images, func(a, b wire.Image) int { return compareImages(&a, &b, account) })
	for _, m := range images {
		label := query.Val(m.Name) + " (" + *m.ImageId
		if owner := query.Val(m.OwnerId); owner != account {
			label += ", from " + cmp.Or(query.Val(m.ImageOwnerAlias), owner)
		}
		f.Options = append(f.Options, ui.Option{Value: *m.ImageId, Label: label + ")"})
	}
	if f.Value = cmp.Or(asked, *images[0].ImageId); FindImage(images, f.Value) == nil {
		f.Options = slices.Insert(f.Options, 0, ui.Option{Value: asked, Label: asked})
		f.Error = "This image does not exist or is not available. Choose another one."
	}
	return f, images, nil
}

// launchable returns the best of the images that can be launched, and one more if there are more than a field lists.
func launchable(r *page.Request) ([]wire.Image, error) {
	return page.Cached(r, "launchable images", cache.Watch{Cloud: []string{"image"}}, func() ([]wire.Image, error) {
		images, err := allMachineImages(r)
		images = slices.DeleteFunc(images, cannotLaunch)
		ui.SortFunc(images, func(a, b wire.Image) int { return compareImages(&a, &b, r.Session.Viewer.Account) })
		return slices.Clone(images[:min(len(images), MaxChoices+1)]), err
	})
}

func cannotLaunch(m wire.Image) bool {
	return query.Val(m.State) != "available" || query.Val(m.ImageType) != "machine"
}

// compareImages puts the best default first. Paravirtual images need Xen, so they come last. The account's own and
// the vendors' images come first, newest first. The others are oldest first, so that no tenant can become everybody's
// default by publishing an image.
func compareImages(a, b *wire.Image, account string) int {
	const trusted, foreign, paravirtual = 0, 1, 2
	rank := func(m *wire.Image) int {
		switch {
		case query.Val(m.VirtualizationType) == "paravirtual":
			return paravirtual
		case query.Val(m.OwnerId) == account, m.ImageOwnerAlias != nil, m.PublicSsmParameterName != nil:
			return trusted
		}
		return foreign
	}
	age := strings.Compare(query.Val(a.CreationDate), query.Val(b.CreationDate))
	if rank(a) == trusted {
		age = -age
	}
	return cmp.Or(rank(a)-rank(b), age, strings.Compare(*a.ImageId, *b.ImageId))
}

// FindImage returns the image with an ID, or nil.
func FindImage(images []wire.Image, id string) *wire.Image {
	if n := slices.IndexFunc(images, func(m wire.Image) bool { return *m.ImageId == id }); n >= 0 {
		return &images[n]
	}
	return nil
}

// defaultMemoryMiB is enough for the distributions' cloud images.
const defaultMemoryMiB = 1024

// TypeField offers the types that suit an architecture and a kind of virtualization; "" stands for any.
// The default is the smallest with enough memory, because it is the most likely to find capacity.
func TypeField(r *page.Request, architecture, virtualization string) (ui.Field, error) {
	f := ui.Field{Name: "InstanceType", Label: "Type", Type: ui.Select, Required: true, Value: "t2.micro",
		Causes: []string{"InsufficientInstanceCapacity", "VcpuLimitExceeded"}}
	types, err := r.All(&wire.DescribeInstanceTypesInput{},
		func(out *wire.DescribeInstanceTypesOutput) []wire.InstanceTypeInfo { return out.InstanceTypes })
	if err != nil {
		return unlisted(f, err, "a type's name")
	}
	ui.SortFunc(types, func(a, b wire.InstanceTypeInfo) int {
		return cmp.Or(cmp.Compare(*a.VCpuInfo.DefaultVCpus, *b.VCpuInfo.DefaultVCpus),
			cmp.Compare(*a.MemoryInfo.SizeInMiB, *b.MemoryInfo.SizeInMiB))
	})
	enough, offered := false, offeredTypes(r)
	for _, t := range types {
		if len(offered) > 0 && !offered[*t.InstanceType] ||
			architecture != "" && !slices.Contains(t.ProcessorInfo.SupportedArchitectures, architecture) ||
			virtualization != "" && !slices.Contains(t.SupportedVirtualizationTypes, virtualization) {
			continue
		}
		name, cpus, memory, unit := *t.InstanceType, *t.VCpuInfo.DefaultVCpus, *t.MemoryInfo.SizeInMiB, "vCPUs"
		if cpus == 1 {
			unit = "vCPU"
		}
		size := fmt.Sprintf("%d %s, %s", cpus, unit, ui.Bytes(memory<<20).Text)
		if t.GpuInfo != nil {
			gpu := t.GpuInfo.Gpus[0]
			size += fmt.Sprintf(", %d × %s %s", *gpu.Count, *gpu.Manufacturer, *gpu.Name)
		}
		f.Options = append(f.Options, ui.Option{Value: name, Label: name + " (" + size + ")"})
		if !enough && t.GpuInfo == nil {
			f.Value, enough = name, memory >= defaultMemoryMiB
		}
	}
	return f, nil
}

// offeredTypes returns the types that a node can run, or none if the caller cannot list them.
func offeredTypes(r *page.Request) map[string]bool {
	out, err := r.Call[wire.DescribeInstanceTypeOfferingsOutput](&wire.DescribeInstanceTypeOfferingsInput{})
	if err != nil || out.NextToken != nil {
		return nil
	}
	offered := map[string]bool{}
	for _, o := range out.InstanceTypeOfferings {
		offered[*o.InstanceType] = true
	}
	return offered
}

// KeyField offers the key pairs. None is the default, because any may be a colleague's.
func KeyField(r *page.Request) (ui.Field, error) {
	return CachedField(r, "key pairs", "key_pair", func() (ui.Field, error) { return keyField(r) })
}

func keyField(r *page.Request) (ui.Field, error) {
	f := ui.Field{Name: "KeyName", Label: "Key pair", Type: ui.Select, Causes: []string{"InvalidKeyPair"},
		Options: []ui.Option{{Label: "None"}}, Help: "To log in over SSH, you need its private key."}
	keys, err := AllKeyPairs(r)
	if err != nil {
		return unlisted(f, err, "a key pair's name")
	}
	for _, k := range keys {
		f.Options = append(f.Options, ui.Options(*k.KeyName)...)
	}
	return f, nil
}

// SubnetField offers the subnets, and also returns the VPC of each choice.
func SubnetField(r *page.Request) (f ui.Field, vpcs map[string]string, err error) {
	return cachedField(r, "subnet", "subnet", func() (ui.Field, map[string]string, error) { return subnetField(r) })
}

func subnetField(r *page.Request) (f ui.Field, vpcs map[string]string, err error) {
	f = ui.Field{Name: "SubnetId", Label: "Subnet", Type: ui.Select,
		Causes: []string{"Subnet", "VPCIdNotSpecified"}}
	subnets, err := AllSubnets(r, "vpc-id", "")
	if err != nil {
		f, err = unlisted(f, err, "a subnet's ID, or nothing for a default subnet")
		return f, nil, err
	}
	vpcs = map[string]string{}
	for _, s := range subnets {
		if vpcs[*s.SubnetId] = *s.VpcId; query.Val(s.DefaultForAz) {
			vpcs[""] = *s.VpcId
		}
		f.Options = append(f.Options, subnetOption(s))
	}
	switch {
	case vpcs[""] != "":
		f.Options = slices.Insert(f.Options, 0, ui.Option{Label: "A default subnet, in a zone that has capacity"})
	case f.Options == nil:
		f.Options, f.Help = []ui.Option{{Label: "None"}}, "You have no subnet. Create one on the page VPCs first."
	}
	f.Value = f.Options[0].Value
	return f, vpcs, nil
}

// GroupsName is the name of a GroupsField.
const GroupsName = "SecurityGroupId"

// GroupsField offers the groups of a VPC, or all groups if the VPC is not known. The VPC's default group is chosen.
func GroupsField(r *page.Request, vpc string) (ui.Field, error) {
	return CachedField(r, "groups of "+vpc, "security_group", func() (ui.Field, error) { return groupsField(r, vpc) })
}

func groupsField(r *page.Request, vpc string) (ui.Field, error) {
	f := ui.Field{Name: GroupsName, Label: "Security groups", Type: ui.Checkboxes,
		Causes: []string{"InvalidGroup", "security group"}}
	groups, err := AllGroups(r, vpc)
	if err != nil {
		return unlisted(f, err, "the groups' IDs, separated by spaces")
	}
	for _, g := range groups {
		label := *g.GroupName + " (" + *g.GroupId + ")"
		if vpc == "" {
			label += " in " + query.Val(g.VpcId)
		}
		f.Options = append(f.Options, ui.Option{Value: *g.GroupId, Label: label})
		if vpc != "" && *g.GroupName == "default" {
			f.Values = []string{*g.GroupId}
		}
	}
	ui.SortFunc(f.Options, func(a, b ui.Option) int { return strings.Compare(a.Label, b.Label) })
	return f, nil
}

// SetGroups chooses groups in a field of GroupsField.
func SetGroups(f *ui.Field, ids []string) { f.Value, f.Values = strings.Join(ids, " "), ids }

// PostedGroups returns what is chosen in a field of GroupsField, or nil.
func PostedGroups(r *page.Request) []string {
	return slices.Collect(strings.FieldsSeq(strings.Join(r.PostForm[GroupsName], " ")))
}

// ProfileField offers the instance profiles that have a role.
func ProfileField(r *page.Request) (ui.Field, error) {
	return CachedField(r, "instance profiles", "iam_entity", func() (ui.Field, error) { return profileField(r) })
}

func profileField(r *page.Request) (ui.Field, error) {
	f := ui.Field{Name: "IamInstanceProfile", Label: "Instance profile", Type: ui.Select,
		Causes:  []string{"Instance Profile", "IamInstanceProfile"},
		Options: []ui.Option{{Label: "None"}}, Help: "Gives programs in the instance the permissions of a role."}
	profiles, err := page.Items(r, page.Collection[iam.InstanceProfile]{Name: "instance profiles", Table: "iam_entity",
		Key: func(x *iam.InstanceProfile) (id, order string) {
			return *x.InstanceProfileId, strings.ToLower(*x.InstanceProfileName)
		},
		List: func([]string) ([]iam.InstanceProfile, error) { return readProfiles(r) }})
	if err != nil {
		return unlisted(f, err, "a profile's name")
	}
	for _, p := range profiles {
		if len(p.Roles) > 0 { // RunInstances refuses the others
			f.Options = append(f.Options, ui.Options(*p.InstanceProfileName)...)
		}
	}
	return f, nil
}

func readProfiles(r *page.Request) ([]iam.InstanceProfile, error) {
	return r.All(&iam.ListInstanceProfilesInput{MaxItems: new(int64(1000))},
		func(out *iam.ListInstanceProfilesOutput) []iam.InstanceProfile { return out.InstanceProfiles })
}
