package browser

import (
	"path"
	"testing"

	"eucad/api/console/consoletest"
)

func TestMapAndRuleEditor(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.login(s.Root.Account)
	s.Open("/vpcs/create")
	s.Fill("Name", "shop")
	s.Follow("Create")
	vpc := path.Base(s.Path())
	call := func(action, field string, params ...string) string {
		return s.Root.Query("ec2:"+action, params...).OK().Field(field)
	}
	inVPC := []string{"Filter.1.Name", "vpc-id", "Filter.1.Value.1", vpc}
	nat := call("CreateNatGateway", "natGatewayId", "SubnetId", call("DescribeSubnets", "subnetId", inVPC...),
		"AllocationId", call("AllocateAddress", "allocationId"))
	main := call("DescribeRouteTables", "routeTableId",
		append(inVPC, "Filter.2.Name", "association.main", "Filter.2.Value.1", "true")...)
	peering := call("CreateVpcPeeringConnection", "vpcPeeringConnectionId", "VpcId", vpc, "PeerOwnerId", s.Other.Account,
		"PeerVpcId", s.Other.Query("ec2:DescribeVpcs").Field("vpcId"))
	call("CreateRoute", "", "RouteTableId", main, "DestinationCidrBlock", "0.0.0.0/0", "NatGatewayId", nat)
	call("CreateRoute", "", "RouteTableId", main, "DestinationCidrBlock", "172.31.0.0/16",
		"VpcPeeringConnectionId", peering)
	call("CreateVpcEndpoint", "", "VpcId", vpc, "ServiceName", "com.amazonaws.test-1.s3", "RouteTableId.1", main)
	call("CreateRouteTable", "", "VpcId", vpc)
	for zone, name := range map[string]string{"test-1a": "database", "test-1b": consoletest.Hostile} {
		s.Follow("Create subnet")
		s.Fill("Name", name)
		s.Choose("Zone", zone)
		s.Follow("Create")
	}
	s.Inspect("vpc-map")

	s.Open("/security-groups/" + call("DescribeSecurityGroups", "groupId", inVPC...))
	s.Follow("Add inbound rule")
	s.Choose("Traffic", "Custom TCP")
	s.Await("label", "Ports")
	s.Fill("Ports", "8000-8080")
	s.Choose("Source", "Another address")
	s.Await("label", "Address or range")
	s.Fill("Address or range", "203.0.113.7")
	s.Follow("Add rule")
	s.Has("TCP 8000-8080", "203.0.113.7/32")
	s.Inspect("security-group-rules")
}
