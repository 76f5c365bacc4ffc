package ec2

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
	"eucad/store/cloud"
)

// launchData returns the version of a launch template that an instance came from, or nil if there is none any more.
func launchData(ctx context.Context, s *resource.Step, item values) (values, error) {
	tags := merge(nil, item.Maps("Tags"))
	if tags["aws:ec2launchtemplate:id"] == "" {
		return nil, nil
	}
	out, err := s.Read(ctx, "ec2:DescribeLaunchTemplateVersions",
		values{"LaunchTemplateId": tags["aws:ec2launchtemplate:id"], "Versions": tags["aws:ec2launchtemplate:version"]})
	return out.Map("LaunchTemplateVersions.0.LaunchTemplateData"), resource.Ignore(err, "NotFound")
}

// instanceDefaults has, for the path of a setting, its path in a launch template and its value without one.
var instanceDefaults = map[string]struct {
	path  string
	value any
}{
	"Affinity":                          {"Placement.Affinity", "default"},
	"CreditSpecification.CPUCredits":    {"CreditSpecification.CpuCredits", nil},
	"DisableApiTermination":             {"", false},
	"EbsOptimized":                      {"", false},
	"HostId":                            {"Placement.HostId", nil},
	"InstanceInitiatedShutdownBehavior": {"", "stop"},
	"InstanceType":                      {"", cloud.DefaultType},
	"Monitoring":                        {"Monitoring.Enabled", false},
	"RamdiskId":                         {"RamDiskId", nil},
	"Tenancy":                           {"Placement.Tenancy", nil},
	"UserData":                          {"", ""},
}

// setting returns what a new instance would have at a path of its properties. It is nil if that depends on more.
func setting(ctx context.Context, s *resource.Step, path string) (any, error) {
	if value := orElse(s.New.Get(path), nil); value != nil {
		return value, nil
	}
	data, err := inheritedData(ctx, s)
	return orElse(data.Get(cmp.Or(instanceDefaults[path].path, path)), instanceDefaults[path].value), err
}

func inheritedData(ctx context.Context, s *resource.Step) (values, error) {
	if !s.New.Has("LaunchTemplate") {
		return nil, nil
	}
	item, err := getInstance(ctx, s)
	if err != nil {
		return nil, err
	}
	return launchData(ctx, s, item)
}

func modifyInstance(ctx context.Context, s *resource.Step, member string, value any) error {
	return s.Do(ctx, "ec2:ModifyInstanceAttribute", values{"InstanceId": s.ID, member: values{"Value": value}})
}

func instanceAttribute(name string) operation {
	return operation{Coded: name, Do: func(ctx context.Context, s *resource.Step) error {
		value, err := setting(ctx, s, name)
		if err != nil {
			return err
		}
		return modifyInstance(ctx, s, name, value)
	}}
}

// modifyPrimary changes the primary interface, which ModifyInstanceAttribute does only if there is no other.
func modifyPrimary(ctx context.Context, s *resource.Step, item, in values) error {
	if len(item.List("NetworkInterfaces")) == 1 {
		in["InstanceId"] = s.ID
		return s.Do(ctx, "ec2:ModifyInstanceAttribute", in)
	}
	in["NetworkInterfaceId"] = primaryInterface(item)["NetworkInterfaceId"]
	return s.Do(ctx, "ec2:ModifyNetworkInterfaceAttribute", in)
}

func setSourceDestCheck(ctx context.Context, s *resource.Step) error {
	item, err := awaitInstance(ctx, s)
	if err != nil {
		return err
	}
	return modifyPrimary(ctx, s, item, values{"SourceDestCheck": values{"Value": orElse(s.New["SourceDestCheck"], true)}})
}

func setInstanceGroups(ctx context.Context, s *resource.Step) error {
	item, err := getInstance(ctx, s)
	if err != nil {
		return err
	}
	groups := declaredGroups(s.New)
	if len(groups) == 0 {
		data, err := launchData(ctx, s, item)
		if err != nil {
			return err
		}
		groups = slices.Concat(declaredGroups(data), data.Strings("NetworkInterfaces.0.Groups"),
			s.New.Strings("NetworkInterfaces.0.GroupSet"))
	}
	ids, err := groupIDs(ctx, s, item.String("VpcId"), groups)
	if err != nil {
		return err
	}
	return modifyPrimary(ctx, s, item, values{"Groups": ids})
}

func setMonitoring(ctx context.Context, s *resource.Step) error {
	on, err := setting(ctx, s, "Monitoring")
	if err != nil {
		return err
	}
	if (values{"On": on}).Bool("On") {
		return s.Do(ctx, "ec2:MonitorInstances", values{"InstanceIds": s.ID})
	}
	return s.Do(ctx, "ec2:UnmonitorInstances", values{"InstanceIds": s.ID})
}

func setMetadataOptions(ctx context.Context, s *resource.Step) error {
	in := values{"InstanceId": s.ID}
	for name := range strings.FieldsSeq(metadataOptions) {
		if path := "MetadataOptions." + name; s.Changed(path) {
			value, err := setting(ctx, s, path)
			if value == nil && err == nil {
				value, err = defaultMetadataOption(ctx, s, name)
			}
			if err != nil {
				return err
			}
			in[name] = value
		}
	}
	if len(in) == 1 {
		return nil
	}
	return s.Do(ctx, "ec2:ModifyInstanceMetadataOptions", in)
}

// defaultMetadataOption follows EC2's order of precedence, so that removing HttpTokens allows no more than a launch.
func defaultMetadataOption(ctx context.Context, s *resource.Step, name string) (any, error) {
	account, err := s.Read(ctx, "ec2:GetInstanceMetadataDefaults", nil)
	if value := account.Get("AccountLevel." + name); err != nil || value != nil {
		return value, err
	}
	image, err := imageOfInstance(ctx, s)
	defaults := values{"HttpEndpoint": "enabled", "HttpProtocolIpv6": "disabled", "InstanceMetadataTags": "disabled",
		"HttpTokens": cloud.DefaultMetadataOptions.Tokens, "HttpPutResponseHopLimit": cloud.DefaultMetadataOptions.HopLimit}
	if image == nil || image.String("ImdsSupport") == "v2.0" {
		defaults["HttpTokens"], defaults["HttpPutResponseHopLimit"] = "required", 2
	}
	return defaults[name], err
}

// imageOfInstance returns nil if the image has been deregistered.
func imageOfInstance(ctx context.Context, s *resource.Step) (image values, _ error) {
	item, err := getInstance(ctx, s)
	if err == nil {
		image, err = describe(ctx, s, "Image", item.String("ImageId"))
	}
	return image, resource.Ignore(err, "NotFound")
}

func setProfile(ctx context.Context, s *resource.Step) error {
	next := profile(s.New.String("IamInstanceProfile"))
	if next == nil {
		data, err := inheritedData(ctx, s)
		if err != nil {
			return err
		}
		next = data["IamInstanceProfile"]
	}
	if _, err := awaitInstance(ctx, s); err != nil {
		return err
	}
	out, err := s.Read(ctx, "ec2:DescribeIamInstanceProfileAssociations", filter("instance-id", s.ID))
	switch id := out.Get("IamInstanceProfileAssociations.0.AssociationId"); {
	case err != nil || id == nil && next == nil:
		return err
	case id == nil:
		return s.Do(ctx, "ec2:AssociateIamInstanceProfile", values{"InstanceId": s.ID, "IamInstanceProfile": next})
	case next == nil:
		return s.Do(ctx, "ec2:DisassociateIamInstanceProfile", values{"AssociationId": id})
	default:
		return s.Do(ctx, "ec2:ReplaceIamInstanceProfileAssociation", values{"AssociationId": id, "IamInstanceProfile": next})
	}
}

func setDeleteOnTermination(ctx context.Context, s *resource.Step) error {
	var changed []values
	for _, m := range s.New.Maps("BlockDeviceMappings") {
		const path = "Ebs.DeleteOnTermination"
		old := find(s.Old.Maps("BlockDeviceMappings"), "DeviceName", m.String("DeviceName"))
		if !resource.Equal(old.Get(path), m.Get(path)) {
			changed = append(changed, values{"DeviceName": m["DeviceName"],
				"Ebs": values{"DeleteOnTermination": orElse(m.Get(path), true)}})
		}
	}
	if len(changed) == 0 {
		return nil
	}
	return s.Do(ctx, "ec2:ModifyInstanceAttribute", values{"InstanceId": s.ID, "BlockDeviceMappings": changed})
}

// setVolumes keeps the attachments that it has made in an attribute, and detaches no others.
func setVolumes(ctx context.Context, s *resource.Step) error {
	if _, err := awaitInstance(ctx, s); err != nil {
		return err
	}
	unwanted, _ := resource.Diff(s.Attributes.List("volumes"), s.New.List("Volumes"))
	for _, v := range unwanted {
		if err := detachVolume(ctx, s, resource.AsValues(v).String("VolumeId"), s.ID); err != nil {
			return err
		}
		s.Attributes["volumes"], _ = resource.Diff(s.Attributes.List("volumes"), []any{v})
	}
	for _, v := range s.New.Maps("Volumes") {
		if err := attachOwnVolume(ctx, s, v); err != nil {
			return err
		}
	}
	return nil
}

// attachOwnVolume also attaches a volume again that a failed update has begun to detach.
func attachOwnVolume(ctx context.Context, s *resource.Step, v values) error {
	attachment, err := attachmentOf(ctx, s, v.String("VolumeId"), s.ID)
	if err != nil {
		return err
	}
	_, added := resource.Diff(s.Attributes.List("volumes"), []any{v})
	if attachment == nil || len(added) > 0 && attachment.String("State") != "detaching" {
		in := values{"InstanceId": s.ID, "Device": v["Device"], "VolumeId": v["VolumeId"]}
		if err := s.Do(ctx, "ec2:AttachVolume", in); err != nil {
			return err
		}
		s.Attributes["volumes"] = slices.Concat(s.Attributes.List("volumes"), added)
		if attachment, err = attachmentOf(ctx, s, v.String("VolumeId"), s.ID); err != nil {
			return err
		}
	}
	return resource.State("State", "attached", "attaching detaching")(attachment)
}

func setCredits(ctx context.Context, s *resource.Step) error {
	credits, err := setting(ctx, s, "CreditSpecification.CPUCredits")
	if err != nil {
		return err
	}
	item, err := getInstance(ctx, s)
	if err != nil {
		return err
	}
	initial := "unlimited"
	if strings.HasPrefix(item.String("InstanceType"), "t2.") {
		initial = "standard"
	}
	_, err = unsuccessful(ctx, s, "ec2:ModifyInstanceCreditSpecification", values{
		"InstanceCreditSpecifications": values{"InstanceId": s.ID, "CpuCredits": orElse(credits, initial)},
	}, "UnsuccessfulInstanceCreditSpecifications")
	if credits == nil { // the new type may have none
		return resource.Ignore(err, "InstanceCreditSpecification.NotSupported")
	}
	return err
}

// needStop lists the properties that EC2 changes only on a stopped instance, besides the hostname type.
const needStop = "Affinity EbsOptimized HostId InstanceType KernelId RamdiskId Tenancy UserData"

// setWhileStopped stops a running instance if it has to, and starts it again. The attribute restart tells a rollback
// that the instance is stopped only because the update failed.
func setWhileStopped(ctx context.Context, s *resource.Step) error {
	type plan struct {
		Changes values
		Stop    bool
	}
	p, err := resource.Remember(s, "plan", func() (p plan, _ error) {
		item, err := awaitInstance(ctx, s)
		if err == nil {
			p.Changes, err = pendingSettings(ctx, s, item)
		}
		p.Stop = item.String("State.Name") == "running" && len(pick(p.Changes, needStop+" HostnameType")) > 0
		return p, err
	})
	if err != nil {
		return err
	}
	if p.Stop {
		if err := s.Do(ctx, "ec2:StopInstances", values{"InstanceIds": s.ID}); err != nil {
			return err
		}
		s.Attributes["restart"] = true
		if err := s.Once("stopped", func() error { return awaitState(ctx, s, "stopped") }); err != nil {
			return err
		}
	}
	if err := applySettings(ctx, s, p.Changes); err != nil || !s.Attributes.Bool("restart") {
		return err
	}
	if err = s.Do(ctx, "ec2:StartInstances", values{"InstanceIds": s.ID}); err == nil {
		err = awaitState(ctx, s, "running")
	}
	s.Attributes["restart"] = err != nil
	return err
}

func awaitState(ctx context.Context, s *resource.Step, state string) error {
	item, err := awaitInstance(ctx, s)
	if err == nil && item.String("State.Name") != state {
		return instanceFailure(item)
	}
	return err
}

// pendingSettings returns the changed settings that the instance does not have yet, each as an object with a Value.
func pendingSettings(ctx context.Context, s *resource.Step, item values) (values, error) {
	paths := slices.DeleteFunc(strings.Fields(needStop+below("PrivateDnsNameOptions", privateDNSOptions)),
		func(path string) bool { return !s.Changed(path) })
	read := values{}
	for _, path := range paths {
		read[path] = true
	}
	if err := describeSettings(ctx, s, item, read); err != nil {
		return nil, err
	}
	pending := values{}
	for _, path := range paths {
		value, err := setting(ctx, s, path)
		if value == nil && err == nil {
			value, err = derivedSetting(ctx, s, item, path)
		}
		if err != nil {
			return nil, err
		}
		if !resource.Equal(orElse(item.Get(path), ""), orElse(value, "")) {
			pending[path[strings.LastIndex(path, ".")+1:]] = values{"Value": value}
		}
	}
	return pending, nil
}

// derivedSetting returns the default of a setting that comes from the subnet, the image or other settings.
func derivedSetting(ctx context.Context, s *resource.Step, item values, path string) (any, error) {
	if name, ok := strings.CutPrefix(path, "PrivateDnsNameOptions."); ok {
		subnet, err := describe(ctx, s, "Subnet", item.String("SubnetId"))
		return subnet.Get(launchOptions + "." + name), err
	}
	switch path {
	case "KernelId", "RamdiskId":
		image, err := imageOfInstance(ctx, s)
		return image.String(path), err
	case "Tenancy":
		if s.New.String("HostId") != "" || s.New.String("Affinity") == "host" {
			return "host", nil
		}
		return "default", nil
	}
	return nil, nil
}

func applySettings(ctx context.Context, s *resource.Step, pending values) (err error) {
	do := func(action string, in values) {
		if in["InstanceId"] = s.ID; err == nil {
			err = s.Do(ctx, action, in)
		}
	}
	dns := values{}
	for _, name := range slices.Sorted(maps.Keys(pending)) {
		switch value := pending.Get(name + ".Value"); name {
		case "EbsOptimized", "InstanceType":
			do("ec2:ModifyInstanceAttribute", values{name: values{"Value": value}})
		case "KernelId", "RamdiskId":
			do("ec2:ModifyInstanceAttribute", values{strings.TrimSuffix(name, "Id"): values{"Value": value}})
		case "UserData": // this form takes base64, as the property has it
			in := values{"Attribute": "userData", "Value": value}
			if value == "" {
				in = values{"UserData": values{"Value": ""}}
			}
			do("ec2:ModifyInstanceAttribute", in)
		case "HostnameType":
			dns["PrivateDnsHostnameType"] = value
		case "EnableResourceNameDnsARecord", "EnableResourceNameDnsAAAARecord":
			dns[name] = value
		}
	}
	if len(dns) > 0 {
		do("ec2:ModifyPrivateDnsNameOptions", dns)
	}
	if len(pick(pending, "Affinity HostId Tenancy")) == 0 || err != nil {
		return err
	}
	placement := values{}
	for _, name := range []string{"Affinity", "HostId", "Tenancy"} {
		if placement[name], err = setting(ctx, s, name); err != nil {
			return err
		}
	}
	do("ec2:ModifyInstancePlacement", values{"Tenancy": "default"}) // nothing else forgets a host
	do("ec2:ModifyInstancePlacement", placement)
	return err
}
