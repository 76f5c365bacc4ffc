package ec2_test

import (
	"cmp"
	"maps"
	"net/http"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
	"eucad/store/storetest"
)

// namesNetworkPart matches "Action Parameter" if the parameter can name an interface, an address or an attachment.
var namesNetworkPart = regexp.MustCompile(
	`(NetworkInterfaceId|AllocationId|AttachmentId|PublicIp|ResourceId|Address\w* AssociationId)(\.1)?$`)

// managedCalls has the other parameters that a call needs, and the error code that it gets. A call without an entry
// needs none, and gets OperationNotPermitted. An entry is for an action, or for one of its parameters.
var managedCalls = map[string]struct{ more, code string }{
	"AssignIpv6Addresses":                 {more: "Ipv6AddressCount=1"},
	"AssignPrivateIpAddresses":            {more: "SecondaryPrivateIpAddressCount=1"},
	"AssociateAddress":                    {"AllowReassociation=true&InstanceId=i-#1", "AuthFailure"},
	"AssociateAddress NetworkInterfaceId": {"AllowReassociation=true&AllocationId=eipalloc-#1", "AuthFailure"},
	"AttachNetworkInterface":              {"DeviceIndex=1&InstanceId=i-#1", "InvalidNetworkInterface.InUse"},
	"CreateNatGateway":                    {"SubnetId=subnet-#1", "Resource.AlreadyAssociated"},
	"DeleteNetworkInterface":              {code: "InvalidParameterValue"},
	"DisassociateAddress":                 {code: "AuthFailure"},
	"ModifyNetworkInterfaceAttribute":     {more: "SourceDestCheck.Value=true"},
	"ModifyNetworkInterfaceAttribute Attachment.AttachmentId": {
		more: "NetworkInterfaceId=ENI&Attachment.DeleteOnTermination=true"},
	"ReleaseAddress":                 {code: "InvalidIPAddress.InUse"},
	"ResetNetworkInterfaceAttribute": {more: "SourceDestCheck=true"},
	"RunInstances": {"ImageId=ami-#1&MinCount=1&MaxCount=1&NetworkInterface.1.DeviceIndex=0",
		"InvalidNetworkInterface.InUse"},
	"UnassignIpv6Addresses":      {more: "Ipv6Addresses.1=2001:db8::1"},
	"UnassignPrivateIpAddresses": {more: "PrivateIpAddress.1=172.31.0.9"},

	// Their launches fail later.
	"RequestSpotInstances": {"LaunchSpecification.ImageId=ami-#1&LaunchSpecification.InstanceType=t2.nano" +
		"&LaunchSpecification.NetworkInterface.1.DeviceIndex=0", succeeds},
	"RequestSpotFleet": {"SpotFleetRequestConfig.TargetCapacity=1&SpotFleetRequestConfig.IamFleetRole=" +
		"arn:aws:iam::ALICE:role/fleet&SpotFleetRequestConfig.LaunchSpecifications.1.ImageId=ami-#1" +
		"&SpotFleetRequestConfig.LaunchSpecifications.1.InstanceType=t2.nano" +
		"&SpotFleetRequestConfig.LaunchSpecifications.1.NetworkInterfaceSet.1.DeviceIndex=0", succeeds},

	// These only refer to the resource, as on AWS.
	"CreateFlowLogs": {"ResourceType=NetworkInterface&TrafficType=ALL&LogDestinationType=s3" +
		"&LogDestination=arn:aws:s3:::logs", succeeds},
	"CreateLaunchTemplate":        {"LaunchTemplateName=ENI", succeeds},
	"CreateLaunchTemplateVersion": {"LaunchTemplateName=ENI", succeeds},
	"CreateTags":                  {"Tag.1.Key=team&Tag.1.Value=a&ResourceId.2=EIP", succeeds},
	"DeleteTags":                  {"Tag.1.Key=team&ResourceId.2=EIP", succeeds},
	"CreateRoute":                 {"RouteTableId=rtb-#1&DestinationCidrBlock=UNIQUE/32", ifItForwards},
	"ReplaceRoute":                {"RouteTableId=rtb-#1&DestinationCidrBlock=0.0.0.0/0", ifItForwards},
}

const succeeds, ifItForwards = "succeeds", "succeeds for a NAT gateway"

// A managedPart is an interface of a service, with its Elastic IP if it has one.
type managedPart struct {
	eni cloud.Interface
	eip cloud.Address
}

// TestManagedResourcesCannotBeChanged finds the calls in the API's model, so it covers a new action too.
func TestManagedResourcesCannotBeChanged(t *testing.T) {
	t.Parallel()
	play(t, func(t *testing.T, c *site) {
		c.addManagers()
		before, tried := c.managedParts(), map[string]bool{}
		if len(before) != 6 { // an application load balancer has two
			t.Fatalf("the managed interfaces are %+v", before)
		}
		for _, structure := range slices.Sorted(maps.Keys(apiModel().Structs)) {
			action, isInput := strings.CutSuffix(structure, "Input")
			if !isInput || reads.MatchString("Action="+action) {
				continue
			}
			for parameter := range parameters(structure, "") {
				if !namesNetworkPart.MatchString(action + " " + parameter) {
					continue
				}
				tried[action], tried[action+" "+parameter] = true, true
				for _, part := range before {
					c.tryManaged(action, parameter, part)
				}
			}
		}
		for call := range managedCalls {
			if !tried[call] {
				t.Errorf("%s was not tried", call)
			}
		}
		time.Sleep(time.Minute) // for the fleets' launches
		c.settle()
		for id, after := range c.managedParts() {
			if was := before[id]; after.eip != was.eip || after.eni.InstanceID != "" {
				t.Errorf("%+v became %+v", was, after)
			}
		}
		c.checkStore()
	})
}

func TestCheckFindsNatGatewayWithoutAddress(t *testing.T) {
	t.Parallel()
	play(t, func(t *testing.T, c *site) {
		c.must("Action=DescribeSubnets")
		c.must("Action=AllocateAddress")
		const create = "Action=CreateNatGateway&SubnetId=subnet-#1&AllocationId=eipalloc-#1"
		c.must(create)
		c.write(func(tx store.Tx) error { // as an earlier release's DisassociateAddress did
			a, _, err := ec2.Addresses.Find(c.ctx(), tx, c.random["eipalloc-#1"])
			return cmp.Or(err, ec2.Disassociate(c.ctx(), tx, a, netip.Prefix{}))
		})
		problems, err := storetest.Check(t, c.cloud.StoreFile())
		if err != nil || len(problems) != 1 || !strings.Contains(problems[0].Text, c.random["nat-#1"]) ||
			!strings.Contains(problems[0].Fix, "create a new NAT gateway") {
			t.Errorf("check: %v, %v", problems, err)
		}
		c.must(create)
		c.must("Action=DeleteNatGateway&NatGatewayId=nat-#1")
		c.checkStore()
	})
}

func (c *site) tryManaged(action, parameter string, p managedPart) {
	c.t.Helper()
	value := map[string]string{"NetworkInterfaceId": p.eni.ID, "ResourceId": p.eni.ID, "AllocationId": p.eip.ID,
		"AttachmentId": p.eni.AttachmentID, "Address AssociationId": p.eip.AssociationID, "PublicIp": p.eip.IP.String(),
	}[namesNetworkPart.FindStringSubmatch(action + " " + parameter)[1]]
	if value == "" || parameter == "PublicIp" && p.eip.ID == "" {
		return // it has no such part
	}
	call := cmp.Or(managedCalls[action+" "+parameter], managedCalls[action])
	form := "Action=" + action + "&" + parameter + "=" + value + "&" +
		strings.NewReplacer("ENI", p.eni.ID, "EIP", cmp.Or(p.eip.ID, "eipalloc-#1"),
			"UNIQUE", strings.Replace(p.eni.PrivateIP.String(), "172.", "10.", 1)).Replace(call.more)
	code, mentions := cmp.Or(call.code, "OperationNotPermitted"), p.eni.Manager
	if code == ifItForwards && !strings.HasPrefix(p.eni.Manager, "nat-") {
		code, mentions = "InvalidParameterValue", "belongs to"
	}
	status, body := c.call("alice", form)
	switch {
	case strings.Contains(body, "<Code>Unsupported"):
	case code == succeeds || code == ifItForwards:
		if status != http.StatusOK {
			c.t.Errorf("%s, of %s: %s", form, p.eni.Manager, body)
		}
	case !strings.Contains(body, "<Code>"+code+"<") || !strings.Contains(body, mentions):
		c.t.Errorf("%s: got %s, want %s with %q; see managedCalls", form, body, code, mentions)
	}
}

// addManagers gives alice an instance, a free Elastic IP, and one of each resource that has interfaces of its own.
func (c *site) addManagers() {
	alice := servicetest.RootOf(c.t, c.cloud, c.account["alice"])
	c.must("Action=DescribeRouteTables")
	for _, zone := range c.opt.Zones {
		c.must("Action=DescribeSubnets&Filter.1.Name=availability-zone&Filter.1.Value.1=" + zone)
	}
	for range 3 {
		c.must("Action=AllocateAddress")
	}
	c.must("Action=RunInstances&ImageId=ami-#1&MinCount=1&MaxCount=1&InstanceType=t2.nano&SubnetId=subnet-#1")
	c.must("Action=CreateNatGateway&SubnetId=subnet-#1&AllocationId=eipalloc-#2")
	c.must("Action=CreateVpcEndpoint&VpcId=vpc-#1&VpcEndpointType=Interface&SubnetId.1=subnet-#1" +
		"&ServiceName=com.amazonaws.test-1.sts")
	one, two := c.random["subnet-#1"], c.random["subnet-#2"]
	alice.Query("elbv2:CreateLoadBalancer", "Name", "net", "Type", "network", "SubnetMappings.member.1.SubnetId", one,
		"SubnetMappings.member.1.AllocationId", c.random["eipalloc-#3"]).OK()
	alice.Query("elbv2:CreateLoadBalancer", "Name", "app", "Subnets.member.1", one, "Subnets.member.2", two).OK()
	alice.Query("elb:CreateLoadBalancer", "LoadBalancerName", "classic", "Subnets.member.1", one,
		"Listeners.member.1.Protocol", "TCP", "Listeners.member.1.LoadBalancerPort", "80",
		"Listeners.member.1.InstancePort", "80").OK()
	c.settle()
}

// managedParts returns them by the ID of the interface.
func (c *site) managedParts() map[string]managedPart {
	parts := map[string]managedPart{}
	c.write(func(tx store.Tx) error {
		all, err := ec2.Interfaces.All(c.ctx(), tx)
		for _, n := range all {
			if n.Manager != "" {
				parts[n.ID] = managedPart{eni: n}
			}
		}
		addresses, more := ec2.Addresses.All(c.ctx(), tx)
		for _, a := range addresses {
			if p, managed := parts[a.InterfaceID]; managed && !a.Auto {
				parts[a.InterfaceID] = managedPart{p.eni, a}
			}
		}
		return cmp.Or(err, more)
	})
	return parts
}
