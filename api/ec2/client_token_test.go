package ec2_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// tokenRequests has a request for each action that takes a client token, a parameter that makes it
// another request, and what deletes the resource that it creates.
var tokenRequests = []struct{ form, other, remove string }{
	{"AllocateHosts&AvailabilityZone=test-1a&InstanceFamily=t2&Quantity=1", "AutoPlacement=on", ""},
	{"CopyImage&Name=copy&SourceRegion=test-1&SourceImageId=ami-#1", "Description=x", "DeregisterImage&ImageId=ami"},
	{"CreateCapacityReservation&InstanceType=t2.nano&InstancePlatform=Linux/UNIX&AvailabilityZone=test-1b" +
		"&InstanceCount=1", "EbsOptimized=true", ""},
	{"CreateEgressOnlyInternetGateway&VpcId=vpc-#3", "",
		"DeleteEgressOnlyInternetGateway&EgressOnlyInternetGatewayId=eigw"},
	{"CreateFleet&TargetCapacitySpecification.TotalTargetCapacity=0&LaunchTemplateConfigs.1.Overrides.1.ImageId=ami-#1" +
		"&LaunchTemplateConfigs.1.LaunchTemplateSpecification.LaunchTemplateName=web", "Type=maintain", ""},
	{"CreateFlowLogs&ResourceType=VPC&ResourceId.1=vpc-#2&TrafficType=ALL&LogDestinationType=s3" +
		"&LogDestination=arn:aws:s3:::logs", "MaxAggregationInterval=60", "DeleteFlowLogs&FlowLogId.1=fl"},
	{"CreateLaunchTemplate&LaunchTemplateName=new&LaunchTemplateData.KeyName=k", "VersionDescription=x",
		"DeleteLaunchTemplate&LaunchTemplateId=lt"},
	{"ModifyLaunchTemplate&LaunchTemplateName=web&SetDefaultVersion=1", "LaunchTemplateId=lt-#1", ""},
	{"CreateLaunchTemplateVersion&LaunchTemplateName=web&LaunchTemplateData.KeyName=k", "VersionDescription=x",
		"DeleteLaunchTemplate&LaunchTemplateId=lt"},
	{"CreateManagedPrefixList&PrefixListName=new&AddressFamily=IPv4&MaxEntries=1", "Entry.1.Cidr=10.8.0.0/16",
		"DeleteManagedPrefixList&PrefixListId=pl"},
	{"CreateNatGateway&SubnetId=subnet-#2&AllocationId=eipalloc-#2", "PrivateIpAddress=10.0.0.77", ""},
	{"CreateNetworkAcl&VpcId=vpc-#2", "", "DeleteNetworkAcl&NetworkAclId=acl"},
	{"CreateNetworkInterface&SubnetId=subnet-#2", "Description=x", "DeleteNetworkInterface&NetworkInterfaceId=eni"},
	{"CreateReplaceRootVolumeTask&InstanceId=i-#1", "DeleteReplacedRootVolume=true", ""},
	{"CreateRouteTable&VpcId=vpc-#2", "", "DeleteRouteTable&RouteTableId=rtb"},
	{"CreateVolume&AvailabilityZone=test-1a&Size=1", "VolumeType=gp3", "DeleteVolume&VolumeId=vol"},
	{"CreateVpcEndpoint&VpcId=vpc-#3&ServiceName=com.amazonaws.test-1.s3", "VpcEndpointType=Gateway", ""},
	{"ExportImage&ImageId=ami-#1&DiskImageFormat=RAW&S3ExportLocation.S3Bucket=disks", "Description=x", ""},
	{"ImportImage&DiskContainer.1.Url=s3://disks/a.vmdk", "Description=x", ""},
	{"ImportSnapshot&DiskContainer.Url=s3://disks/a.vmdk", "Description=x", ""},
	{"ModifyInstanceCreditSpecification&InstanceCreditSpecification.1.InstanceId=i-#2" +
		"&InstanceCreditSpecification.1.CpuCredits=unlimited", "InstanceCreditSpecification.2.InstanceId=i-#1", ""},
	{"RequestSpotInstances&LaunchSpecification.ImageId=ami-#1&LaunchSpecification.InstanceType=t2.nano",
		"SpotPrice=1", ""},
	{"RunInstances&ImageId=ami-#1&MinCount=1&MaxCount=1&InstanceType=t2.nano", "EbsOptimized=true", ""},
}

// A request with a client token is done once. All actions here use the same token, since each has its own.
func TestClientTokens(t *testing.T) {
	t.Parallel()
	play(t, func(t *testing.T, c *site) {
		c.addNetworks()
		c.must("Action=AllocateAddress")
		c.settle()
		c.addNodeInZoneA("empty", 8)
		wantMismatch := func(form string) {
			t.Helper()
			if _, body := c.call("alice", form); !strings.Contains(body, "<Code>IdempotentParameterMismatch<") {
				t.Errorf("%s: %s\nwant IdempotentParameterMismatch", form, body)
			}
		}
		var tested []string
		for _, r := range tokenRequests {
			action, _, _ := strings.Cut(r.form, "&")
			tested = append(tested, action)
			form := "Action=" + r.form + "&ClientToken=" + strings.Repeat("t", 64)
			first := c.must(form)
			if again := c.must(form); !slices.Equal(stableThing.FindAllString(again, 3), stableThing.FindAllString(first, 3)) {
				t.Errorf("%s answers %s\nand then %s", action, first, again)
			}
			if r.other == "" {
				r.other = "TagSpecification.1.ResourceType=vpc"
			}
			wantMismatch(form + "&" + r.other)
			tooLong := form + "t"
			if action == "CopyImage" {
				c.must(strings.Replace(form, "Name=copy", "Name=long", 1) + strings.Repeat("t", 64))
				tooLong += strings.Repeat("t", 64)
			}
			if _, body := c.call("alice", tooLong); !strings.Contains(body, "is longer than") {
				t.Errorf("%s with too long a token: %s", action, body)
			}
			if remove, prefix, ok := strings.Cut(r.remove, "="); ok {
				c.settle()
				c.must("Action=" + remove + "=" + regexp.MustCompile(`\b`+prefix+`-#[0-9]+`).FindString(first))
				wantMismatch(form)
			}
		}
		for _, action := range bareService(nil).Served() {
			if _, ok := parameters(action+"Input", "")["ClientToken"]; ok && !slices.Contains(tested, action) {
				t.Errorf("tokenRequests lacks %s", action)
			}
		}
	})
}
