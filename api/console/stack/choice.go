package stack

import (
	"slices"
	"strings"

	"eucad/api/console/cache"
	"eucad/api/console/dns"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/tag"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	ssm "eucad/api/ssm/wire"
)

// maxChoices is the longest list that a parameter gets. With more resources, the first ones are only suggestions.
const maxChoices = lookup.MaxChoices

// choices returns the values of an AWS-specific parameter type. It returns none for another type.
func choices(r *page.Request, kind string) (options []ui.Option, err error) {
	offer := func(value, label string) { options = append(options, ui.Option{Value: value, Label: label}) }
	limit := new(int64(maxChoices + 1))
	var f ui.Field
	switch kind {
	case "AWS::EC2::AvailabilityZone::Name":
		return lookup.Zones(r)
	case "AWS::EC2::Image::Id":
		f, _, err = lookup.ImageField(r, "")
	case "AWS::EC2::KeyPair::KeyName":
		f, err = lookup.KeyField(r)
	case "AWS::EC2::Subnet::Id":
		f, _, err = lookup.SubnetField(r)
	case "AWS::EC2::VPC::Id":
		f, err = lookup.VpcField(r, "")
	case "AWS::EC2::SecurityGroup::Id", "AWS::EC2::SecurityGroup::GroupName":
		out, err := r.Call[ec2.DescribeSecurityGroupsOutput](&ec2.DescribeSecurityGroupsInput{MaxResults: limit})
		for _, g := range out.SecurityGroups {
			value := *g.GroupId
			if strings.HasSuffix(kind, "Name") {
				value = *g.GroupName
			}
			offer(value, *g.GroupName+" ("+*g.GroupId+") in "+query.Val(g.VpcId))
		}
		return options, err
	case "AWS::EC2::Instance::Id":
		all, err := lookup.Instances(r, ec2.DescribeInstancesInput{MaxResults: limit,
			Filters: lookup.Filters("instance-state-name", "pending,running,stopping,stopped")})
		for _, i := range all {
			offer(*i.InstanceId, tag.Label(*i.InstanceId, i.Tags))
		}
		return options, err
	case "AWS::EC2::Volume::Id":
		all, err := lookup.Volumes(r, ec2.DescribeVolumesInput{MaxResults: limit})
		for _, v := range all {
			offer(*v.VolumeId, tag.Label(*v.VolumeId, v.Tags)+" in "+*v.AvailabilityZone)
		}
		return options, err
	case "AWS::Route53::HostedZone::Id":
		return zoneOptions(r)
	case ssmName:
		out, err := r.Call[ssm.DescribeParametersOutput](&ssm.DescribeParametersInput{MaxResults: new(int64(50))})
		for _, p := range out.Parameters {
			offer(*p.Name, *p.Name)
		}
		return options, err
	}
	return slices.DeleteFunc(f.Options, func(o ui.Option) bool { return o.Value == "" }), err
}

var zoneOptions = lookup.CachedChoices("hosted zones", cache.Tables("route53_zone"),
	func(r *page.Request) (options []ui.Option, _ error) {
		all, err := dns.ListZones(r)
		for _, z := range all {
			options = append(options,
				ui.Option{Value: dns.ZoneID(&z), Label: dns.DisplayName(z.Name) + " (" + dns.ZoneID(&z) + ")"})
		}
		return options, err
	})

const ssmName = "AWS::SSM::Parameter::Name"

// offer turns f into a list of the resources of an AWS-specific type. f stays a line of text for another type, and if
// the list would be empty or incomplete. value is the default, or nil.
func (d *draft) offer(f ui.Field, kind string, value *string) ui.Field {
	item, isList := strings.CutPrefix(kind, "List<")
	if item = strings.TrimSuffix(item, ">"); strings.HasPrefix(kind, "AWS::SSM::Parameter::Value<") {
		item = ssmName
	}
	options, known := d.choices[item]
	if !known {
		options, _ = choices(d.r, item) // after a failure, the user can still type a value
		d.choices[item] = options
	}
	if len(options) == 0 {
		return f
	}
	if len(options) > maxChoices || item == ssmName { // no list has AWS's public parameters
		f.Options = options[:min(len(options), maxChoices)]
		return f
	}
	f.Type, f.Options = ui.Select, slices.Clone(options)
	chosen := splitList(query.Val(value))
	for _, v := range chosen {
		if !f.Offers(v) { // such as a deprecated image, which the stack may keep
			f.Options = append(f.Options, ui.Option{Value: v, Label: v})
		}
	}
	switch {
	case isList:
		f.Type, f.Value, f.Values = ui.Checkboxes, "", chosen
		if !d.answered() && d.r.PostForm[f.Name] == nil { // the posted form lacked the field, so nothing was unchecked
			d.r.PostForm[f.Name] = chosen
		}
	case chosen == nil:
		f.Options, f.Required = slices.Insert(f.Options, 0, ui.Option{Label: "Choose…"}), true
	}
	return f
}

func splitList(s string) (items []string) {
	for item := range strings.SplitSeq(s, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// checked returns the value of a list of resources. A box's place must not change the order of those that were chosen
// before, because templates select items by their index.
func checked(posted []string, previous string) (value string, unchanged bool) {
	now, before := splitList(strings.Join(posted, ",")), splitList(previous)
	if len(posted) > 1 { // one value may be typed text, whose order is the user's
		kept := slices.DeleteFunc(slices.Clone(before), func(v string) bool { return !slices.Contains(now, v) })
		now = append(kept, slices.DeleteFunc(now, func(v string) bool { return slices.Contains(before, v) })...)
	}
	return strings.Join(now, ","), slices.Equal(now, before)
}
