package browser

import (
	"net/netip"
	"path"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/roles/sim"
)

func TestMapAndRuleEditor(t *testing.T) {
	s := consoletest.New(t, func(o *sim.Options) {
		o.Zones, o.Config.PublicRange = []string{"test-1a", "test-1b"}, netip.MustParsePrefix("198.51.100.0/24")
	})
	b := openAsRoot(t, s, "/vpcs/create")
	b.Fill("Name", "shop")
	b.Follow("Create")
	vpc := path.Base(b.Path())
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
		b.Follow("Create subnet")
		b.Fill("Name", name)
		b.Choose("Zone", zone)
		b.Follow("Create")
	}
	b.Inspect("vpc-map")

	b.Open("/security-groups/" + call("DescribeSecurityGroups", "groupId", inVPC...))
	b.Follow("Add inbound rule")
	b.Choose("Traffic", "Custom TCP")
	b.Await("label", "Ports")
	b.Fill("Ports", "8000-8080")
	b.Choose("Source", "Another address")
	b.Await("label", "Address or range")
	b.Fill("Address or range", "203.0.113.7")
	b.Follow("Add rule")
	b.Has("TCP 8000-8080", "203.0.113.7/32")
	b.Inspect("security-group-rules")
}
