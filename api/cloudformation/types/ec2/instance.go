package ec2

import (
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/cloudformation/resource"
	ssm "eucad/api/ssm/wire"
)

const (
	privateDNSOptions = "EnableResourceNameDnsAAAARecord EnableResourceNameDnsARecord HostnameType"
	metadataOptions   = "HttpEndpoint HttpProtocolIpv6 HttpPutResponseHopLimit HttpTokens InstanceMetadataTags"
)

func instance() *resource.Type {
	return &resource.Type{
		Create: operation{Action: "ec2:RunInstances", Prepare: prepareLaunch, Coded: "PropagateTagsToVolumeOnCreation",
			Members: names{"Affinity": "Placement.Affinity", "AvailabilityZone": "Placement.AvailabilityZone",
				"HostId": "Placement.HostId", "PlacementGroupName": "Placement.GroupName", "Tenancy": "Placement.Tenancy",
				"IamInstanceProfile": "IamInstanceProfile.Name", "Monitoring": "Monitoring.Enabled",
				"NetworkInterfaces.GroupSet": "Groups"}},
		ID: "Instances.0.InstanceId",
		Setters: []operation{
			{Coded: "SecurityGroupIds", Do: setInstanceGroups},
			{Coded: "SourceDestCheck", Do: setSourceDestCheck},
			instanceAttribute("DisableApiTermination"), instanceAttribute("InstanceInitiatedShutdownBehavior"),
			{Coded: "Monitoring", Do: setMonitoring},
			{Coded: below("MetadataOptions", metadataOptions), Do: setMetadataOptions},
			{Coded: "IamInstanceProfile", Do: setProfile},
			{Coded: "BlockDeviceMappings.Ebs.DeleteOnTermination", Do: setDeleteOnTermination},
			{Coded: below("Volumes", "Device VolumeId"), Do: setVolumes},
			// These come after the profile and the volumes, which new user data may need when the instance starts.
			{Coded: needStop + below("PrivateDnsNameOptions", privateDNSOptions), Do: setWhileStopped},
			{Coded: "CreditSpecification.CPUCredits", Do: setCredits},
			{Coded: below("SsmAssociations", "DocumentName AssociationParameters.Key AssociationParameters.Value"),
				Do: ssmAssociations.Sync},
		},
		ReplaceIf: func(property string, old, next values) bool {
			return property == "BlockDeviceMappings" && !resource.Equal(fixedMappings(old), fixedMappings(next))
		},
		Get: getInstance, Ready: instanceReady, Gone: has("State.Name", "terminated"),
		Delete: operation{Do: terminate}, AwaitDeletion: true,
		Attributes: names{"InstanceId": "ID", "AvailabilityZone": "Placement.AvailabilityZone", "VpcId": "VpcId",
			"PrivateDnsName": "PrivateDnsName", "PrivateIp": "PrivateIpAddress", "PublicDnsName": "PublicDnsName",
			"PublicIp": "PublicIpAddress", "State": "State"},
		Actual: actualInstance, Tags: tagging("instance"), Signals: true,
		Refused: "AdditionalInfo ElasticGpuSpecifications ElasticInferenceAccelerators EnclaveOptions " +
			"HostResourceGroupArn LicenseSpecifications" +
			below("NetworkInterfaces", "AssociateCarrierIpAddress EnaSrdSpecification"),
		NoEffect: "PropagateTagsToVolumeOnCreation", // when it is updated
		Check: func(p values) []resource.Problem {
			if !p.Has("LaunchTemplate") && !p.Has("ImageId") {
				return require("ImageId")(p)
			}
			return append(servedTenancy("Tenancy")(p), p.Explain("SsmAssociations.DocumentName", ssm.DocumentAlternative)...)
		},
	}
}

// servedTenancy returns a Check of the tenancies at a path.
func servedTenancy(path string) func(values) []resource.Problem {
	return func(p values) []resource.Problem { return p.Only(path, "default host") }
}

func prepareLaunch(_ context.Context, s *resource.Step, in values) error {
	in["MinCount"], in["MaxCount"] = 1, 1
	in.Set("IamInstanceProfile", profile(s.New.String("IamInstanceProfile")))
	// Ref returns the name of a group in the default VPC, and templates use it in both lists.
	var ids, groupNames []string
	for _, group := range declaredGroups(s.New) {
		if isGroupID(group) {
			ids = append(ids, group)
		} else {
			groupNames = append(groupNames, group)
		}
	}
	in["SecurityGroupIds"], in["SecurityGroups"] = ids, groupNames
	if s.New.Bool("PropagateTagsToVolumeOnCreation") {
		addTags(in, "TagSpecifications", "volume", s.Tags(&resource.Tagging{}))
	}
	return nil
}

func declaredGroups(p values) []string {
	return append(p.Strings("SecurityGroupIds"), p.Strings("SecurityGroups")...)
}

func profile(nameOrARN string) any {
	switch {
	case nameOrARN == "":
		return nil
	case strings.HasPrefix(nameOrARN, "arn:"):
		return values{"Arn": nameOrARN}
	}
	return values{"Name": nameOrARN}
}

// fixedMappings returns the block device mappings without what an update can change.
func fixedMappings(p values) (list []any) {
	for _, item := range p.List("BlockDeviceMappings") {
		if mapping := maps.Clone(resource.AsValues(item)); mapping != nil {
			mapping.Set("Ebs.DeleteOnTermination", nil)
			item = mapping
		}
		list = append(list, item)
	}
	return list
}

func getInstance(ctx context.Context, s *resource.Step) (values, error) {
	out, err := s.Read(ctx, "ec2:DescribeInstances", values{"InstanceIds": s.ID})
	return out.Map("Reservations.0.Instances.0"), err
}

func instanceReady(item values) error {
	switch state := item.String("State.Name"); state {
	case "running", "stopped":
		return nil
	case "pending", "stopping":
		return resource.Wait("it is " + state)
	}
	return instanceFailure(item)
}

func instanceFailure(item values) error {
	return resource.Failf("Instance %s failed to stabilize. Current state: %s. Reason: %s", item.String("InstanceId"),
		item.String("State.Name"), item.String("StateReason.Message"))
}

// awaitInstance returns the instance once it is running or stopped.
func awaitInstance(ctx context.Context, s *resource.Step) (values, error) {
	item, err := getInstance(ctx, s)
	if err != nil {
		return nil, err
	}
	return item, instanceReady(item)
}

// terminate lifts the termination protection of an instance that a failed operation has launched.
func terminate(ctx context.Context, s *resource.Step) error {
	if err := ssmAssociations.Clear(ctx, s); err != nil {
		return err
	}
	in := values{"InstanceIds": s.ID}
	err := s.Do(ctx, "ec2:TerminateInstances", in)
	if !s.Rollback || err == nil || resource.Ignore(err, "OperationNotPermitted") != nil {
		return err
	}
	if err := modifyInstance(ctx, s, "DisableApiTermination", false); err != nil {
		return err
	}
	return s.Do(ctx, "ec2:TerminateInstances", in)
}

func primaryInterface(item values) values {
	return find(item.Maps("NetworkInterfaces"), "Attachment.DeviceIndex", "0")
}

// describeSettings adds to an instance's description those of the listed properties that it lacks or names otherwise.
func describeSettings(ctx context.Context, s *resource.Step, item, properties values) error {
	copyMembers(item, names{"Affinity": "Placement.Affinity", "AvailabilityZone": "Placement.AvailabilityZone",
		"HostId": "Placement.HostId", "PlacementGroupName": "Placement.GroupName", "Tenancy": "Placement.Tenancy"})
	item["Affinity"] = orElse(item["Affinity"], "default")
	for name := range pick(properties, "DisableApiTermination InstanceInitiatedShutdownBehavior UserData") {
		out, err := s.Read(ctx, "ec2:DescribeInstanceAttribute",
			values{"InstanceId": s.ID, "Attribute": strings.ToLower(name[:1]) + name[1:]})
		if err != nil {
			return err
		}
		item[name] = out.Get(name + ".Value")
	}
	return nil
}

func actualInstance(ctx context.Context, s *resource.Step, item values) error {
	if err := describeSettings(ctx, s, item, s.New); err != nil {
		return err
	}
	if s.New.Has("CreditSpecification") {
		out, err := s.Read(ctx, "ec2:DescribeInstanceCreditSpecifications", values{"InstanceIds": s.ID})
		if err != nil {
			return err
		}
		item["CreditSpecification"] = out.Get("InstanceCreditSpecifications.0")
	}
	if strings.HasPrefix(s.New.String("ImageId"), "resolve:") {
		delete(item, "ImageId")
	}
	item["Monitoring"] = item.String("Monitoring.State") == "enabled"
	arn := item.String("IamInstanceProfile.Arn")
	if item["IamInstanceProfile"] = arn; arn != s.New.String("IamInstanceProfile") {
		item["IamInstanceProfile"] = arn[strings.LastIndex(arn, "/")+1:]
	}
	actualGroups(s.New, item)
	actualDevices(s.New, item)
	return dropTemplateTags(ctx, s, item)
}

// dropTemplateTags removes the tags that an instance has only from its launch template.
func dropTemplateTags(ctx context.Context, s *resource.Step, item values) error {
	data, err := launchData(ctx, s, item)
	inherited, declared := merge(nil, specified(data, "TagSpecifications", "instance")), s.Tags(&resource.Tagging{})
	actual := merge(nil, item.Maps("Tags"))
	maps.DeleteFunc(actual, func(key, _ string) bool {
		_, fromTemplate := inherited[key]
		_, own := declared[key]
		return fromTemplate && !own
	})
	item["Tags"] = resource.Pairs(actual)
	return err
}

// actualGroups lists each group as the template does. Those that it lacks are added to one of its lists.
func actualGroups(p, item values) {
	groups, lists := item.Maps("SecurityGroups"), []string{"SecurityGroups", "SecurityGroupIds"}
	for _, property := range lists {
		var list []any
		for _, group := range p.Strings(property) {
			is := func(g values) bool { return g["GroupId"] == group || g["GroupName"] == group }
			if slices.ContainsFunc(groups, is) {
				list = append(list, group)
			}
		}
		item[property] = list
	}
	declared := declaredGroups(p)
	for _, g := range groups {
		if len(declared) == 0 || slices.Contains(declared, g.String("GroupId")) ||
			slices.Contains(declared, g.String("GroupName")) {
			continue
		}
		if len(p.List("SecurityGroupIds")) > 0 {
			item["SecurityGroupIds"] = append(item.List("SecurityGroupIds"), g["GroupId"])
		} else {
			item["SecurityGroups"] = append(item.List("SecurityGroups"), g["GroupName"])
		}
	}
}

// actualDevices describes only the declared devices, because images and other resources add more.
func actualDevices(p, item values) {
	attached, interfaces := item.Maps("BlockDeviceMappings"), item.Maps("NetworkInterfaces")
	var volumes, mappings, nics []any
	for _, v := range p.Maps("Volumes") {
		if m := find(attached, "Ebs.VolumeId", v.String("VolumeId")); m != nil {
			volumes = append(volumes, values{"VolumeId": v["VolumeId"], "Device": m["DeviceName"]})
		}
	}
	for _, declared := range p.Maps("BlockDeviceMappings") {
		if declared = maps.Clone(declared); declared.Has("Ebs") && !declared.Has("NoDevice") {
			m := mappingAt(attached, declared.String("DeviceName"))
			if m == nil {
				continue
			}
			declared.Set("Ebs.DeleteOnTermination", m.Bool("Ebs.DeleteOnTermination"))
		}
		mappings = append(mappings, declared)
	}
	for _, declared := range p.Maps("NetworkInterfaces") {
		if n := find(interfaces, "Attachment.DeviceIndex", declared.String("DeviceIndex")); n != nil {
			declared = maps.Clone(declared)
			maps.Copy(declared, pick(n, "Description NetworkInterfaceId SubnetId"))
			if len(declared.List("GroupSet")) > 0 {
				declared["GroupSet"] = column(n.Maps("Groups"), "GroupId")
			}
			declared["DeleteOnTermination"] = n.Bool("Attachment.DeleteOnTermination")
			nics = append(nics, declared)
		}
	}
	item["Volumes"], item["BlockDeviceMappings"], item["NetworkInterfaces"] = volumes, mappings, nics
}

// mappingAt returns an instance's mapping of a device, or nil. EC2 takes /dev/sda and /dev/sda1 for the same.
func mappingAt(mappings []values, device string) values {
	for _, name := range []string{device, device + "1", strings.TrimSuffix(device, "1")} {
		if m := find(mappings, "DeviceName", name); m != nil {
			return m
		}
	}
	return nil
}
