package main

import (
	"github.com/aws/aws-sdk-go-v2/service/ec2"
	"github.com/aws/aws-sdk-go-v2/service/ec2/types"
)

const cluster = "kubernetes.io/cluster/mine"

// node starts an instance in the default VPC that belongs to a cluster, and tags its subnet,
// its route table and a group so.
func node() (i types.Instance, group string) {
	i = one(must(cloud.RunInstances(ctx, &ec2.RunInstancesInput{ImageId: &image, InstanceType: "t3.micro",
		MinCount: new(int32(1)), MaxCount: new(int32(1)), TagSpecifications: []types.TagSpecification{{
			ResourceType: "instance", Tags: []types.Tag{{Key: new(cluster), Value: new("owned")}}}},
	})).Instances)
	group = *must(cloud.CreateSecurityGroup(ctx, &ec2.CreateSecurityGroupInput{VpcId: i.VpcId,
		GroupName: new("k8s-elb-1"), Description: new("Security group for Kubernetes ELB 1")})).GroupId
	tables := must(cloud.DescribeRouteTables(ctx, &ec2.DescribeRouteTablesInput{Filters: where("vpc-id", *i.VpcId)}))
	must(cloud.CreateTags(ctx, &ec2.CreateTagsInput{Tags: []types.Tag{{Key: new(cluster), Value: new("owned")}},
		Resources: []string{*i.SubnetId, *one(tables.RouteTables).RouteTableId, group}}))
	return i, group
}

// kubernetes asks what the cloud controller of Kubernetes for AWS asks, load balancers left out.
func kubernetes() {
	made, group := node()
	found := func(filters ...string) types.Instance {
		return one(one(must(cloud.DescribeInstances(ctx, &ec2.DescribeInstancesInput{
			Filters: where(filters...)})).Reservations).Instances)
	}
	i := found("private-dns-name", *made.PrivateDnsName, "instance-state-name",
		"pending,running,shutting-down,stopping,stopped")
	is(*i.InstanceId, *made.InstanceId)
	is(*one(i.NetworkInterfaces).PrivateIpAddresses[0].PrivateIpAddress, *i.PrivateIpAddress)
	zone := one(must(cloud.DescribeAvailabilityZones(ctx, &ec2.DescribeAvailabilityZonesInput{
		ZoneNames: []string{*i.Placement.AvailabilityZone}})).AvailabilityZones)
	is(*zone.ZoneId != "" && *zone.ZoneName == *i.Placement.AvailabilityZone, true)
	// From this code the controller learns that there is no topology in this region.
	is(code(cloud.DescribeInstanceTopology(ctx, &ec2.DescribeInstanceTopologyInput{
		InstanceIds: []string{*i.InstanceId}})), "UnsupportedOperation")

	// Pods' addresses are routed to their nodes.
	must(cloud.ModifyInstanceAttribute(ctx, &ec2.ModifyInstanceAttributeInput{InstanceId: i.InstanceId,
		SourceDestCheck: &types.AttributeBooleanValue{Value: new(false)}}))
	table := func() types.RouteTable {
		return one(must(cloud.DescribeRouteTables(ctx, &ec2.DescribeRouteTablesInput{
			Filters: where("tag-key", cluster)})).RouteTables)
	}
	pods := new("10.244.1.0/24")
	must(cloud.CreateRoute(ctx, &ec2.CreateRouteInput{RouteTableId: table().RouteTableId,
		DestinationCidrBlock: pods, InstanceId: i.InstanceId}))
	route := func() (found types.Route) {
		for _, r := range table().Routes {
			if r.DestinationCidrBlock != nil && *r.DestinationCidrBlock == *pods {
				found = r
			}
		}
		return found
	}
	is(*route().InstanceId, *i.InstanceId)
	is(route().State, "active")

	// Balancers' groups are found by the cluster's tag, and let in to the nodes.
	is(*one(must(cloud.DescribeSecurityGroups(ctx, &ec2.DescribeSecurityGroupsInput{
		Filters: where("tag-key", cluster)})).SecurityGroups).GroupId, group)
	in := []types.IpPermission{{IpProtocol: new("-1"), UserIdGroupPairs: []types.UserIdGroupPair{{GroupId: &group}}}}
	to := i.SecurityGroups[0].GroupId
	must(cloud.AuthorizeSecurityGroupIngress(ctx, &ec2.AuthorizeSecurityGroupIngressInput{GroupId: to,
		IpPermissions: in}))
	is(*one(must(cloud.DescribeSecurityGroups(ctx, &ec2.DescribeSecurityGroupsInput{
		Filters: where("ip-permission.group-id", group)})).SecurityGroups).GroupId, *to)
	must(cloud.RevokeSecurityGroupIngress(ctx, &ec2.RevokeSecurityGroupIngressInput{GroupId: to, IpPermissions: in}))
	must(cloud.DeleteSecurityGroup(ctx, &ec2.DeleteSecurityGroupInput{GroupId: &group}))

	// A node that is gone leaves a black hole, which the next one takes over.
	must(cloud.TerminateInstances(ctx, &ec2.TerminateInstancesInput{InstanceIds: []string{*i.InstanceId}}))
	is(route().State, "blackhole")
	must(cloud.DeleteRoute(ctx, &ec2.DeleteRouteInput{RouteTableId: table().RouteTableId, DestinationCidrBlock: pods}))
}

// karpenter asks what Karpenter asks to learn what it could launch, and launches an instant fleet.
func karpenter() {
	made, group := node()
	var kinds, offers int
	for p := ec2.NewDescribeInstanceTypesPaginator(cloud, &ec2.DescribeInstanceTypesInput{Filters: where(
		"supported-virtualization-type", "hvm", "processor-info.supported-architecture", "x86_64,arm64",
	)}); p.HasMorePages(); {
		for _, t := range must(p.NextPage(ctx)).InstanceTypes { // it takes these as given
			is(*t.VCpuInfo.DefaultVCpus > 0 && *t.MemoryInfo.SizeInMiB > 0, true)
			is(*t.NetworkInfo.MaximumNetworkInterfaces > 0 && *t.NetworkInfo.Ipv4AddressesPerInterface > 0, true)
			is(len(t.NetworkInfo.NetworkCards) > 0 && len(t.SupportedUsageClasses) > 0 && *t.BareMetal, false)
			kinds++
		}
	}
	for p := ec2.NewDescribeInstanceTypeOfferingsPaginator(cloud, &ec2.DescribeInstanceTypeOfferingsInput{
		LocationType: "availability-zone"}); p.HasMorePages(); {
		offers += len(must(p.NextPage(ctx)).InstanceTypeOfferings)
	}
	is(offers > 0 && offers < kinds, true) // the nodes are too small for most types
	subnet := one(must(cloud.DescribeSubnets(ctx, &ec2.DescribeSubnetsInput{
		Filters: where("tag:"+cluster, "owned")})).Subnets)
	is(*subnet.AvailabilityZoneId != "" && *subnet.AvailableIpAddressCount > 0, true)
	is(*one(must(cloud.DescribeSecurityGroups(ctx, &ec2.DescribeSecurityGroupsInput{
		Filters: where("tag:"+cluster, "owned")})).SecurityGroups).GroupId, group)
	is(one(must(cloud.DescribeImages(ctx, &ec2.DescribeImagesInput{Owners: []string{"self"},
		Filters: where("image-id", image)})).Images).Architecture, "x86_64")

	must(cloud.CreateLaunchTemplate(ctx, &ec2.CreateLaunchTemplateInput{LaunchTemplateName: new("karpenter.k8s.aws/1"),
		LaunchTemplateData: &types.RequestLaunchTemplateData{ImageId: &image, SecurityGroupIds: []string{group},
			Monitoring: &types.LaunchTemplatesMonitoringRequest{Enabled: new(false)},
			MetadataOptions: &types.LaunchTemplateInstanceMetadataOptionsRequest{
				HttpTokens: "required", HttpPutResponseHopLimit: new(int32(1)),
				InstanceMetadataTags: "disabled"}},
		TagSpecifications: []types.TagSpecification{{ResourceType: "launch-template",
			Tags: []types.Tag{{Key: new("karpenter.k8s.aws/cluster"), Value: new("mine")}}}}}))
	template := one(must(cloud.DescribeLaunchTemplates(ctx, &ec2.DescribeLaunchTemplatesInput{
		Filters: where("tag:karpenter.k8s.aws/cluster", "mine")})).LaunchTemplates)
	fleet := must(cloud.CreateFleet(ctx, &ec2.CreateFleetInput{Type: "instant",
		LaunchTemplateConfigs: []types.FleetLaunchTemplateConfigRequest{{
			LaunchTemplateSpecification: &types.FleetLaunchTemplateSpecificationRequest{
				LaunchTemplateName: template.LaunchTemplateName, Version: new("$Latest")},
			Overrides: []types.FleetLaunchTemplateOverridesRequest{{
				InstanceType: made.InstanceType, SubnetId: subnet.SubnetId}}}},
		TargetCapacitySpecification: &types.TargetCapacitySpecificationRequest{TotalTargetCapacity: new(int32(1)),
			DefaultTargetCapacityType: "on-demand"},
	}))
	is(len(fleet.Errors), 0)
	launched := one(one(must(cloud.DescribeInstances(ctx, &ec2.DescribeInstancesInput{
		InstanceIds: one(fleet.Instances).InstanceIds})).Reservations).Instances)
	is(*launched.SubnetId, *subnet.SubnetId)
	is(*one(launched.SecurityGroups).GroupId, group)
	must(cloud.DeleteLaunchTemplate(ctx, &ec2.DeleteLaunchTemplateInput{LaunchTemplateId: template.LaunchTemplateId}))

	nodes := must(cloud.DescribeInstances(ctx, &ec2.DescribeInstancesInput{Filters: where("tag-key", cluster,
		"instance-state-name", "pending,running,stopping,stopped,shutting-down")}))
	is(*one(one(nodes.Reservations).Instances).InstanceId, *made.InstanceId)
}
