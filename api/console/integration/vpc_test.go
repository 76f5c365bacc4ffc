package integration

import (
	"net/http"
	"net/netip"
	"path"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

func allBut(action string) string {
	return servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`,
		`"Effect": "Deny", "Action": "`+action+`", "Resource": "*"`)
}

func TestSubnetsAndRoutes(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/vpcs").Has("172.31.0.0/16").Click("Create VPC").Fill("Name", consoletest.Hostile).
		Fill("IPv4 range", "10.0.0.0/8").Press("Create").Refused("IPv4 range", "invalid").
		Fill("IPv4 range", "10.0.0.0/16").Press("Create").
		Has("Created the VPC", "10.0.0.0/24 Public", "0.0.0.0/0 goes to Internet gateway", "No subnet uses this table.")
	vpc := p.URL
	p.Click("public").Has("New instances get a public IP Yes")

	p = p.Click("Create subnet").Fill("Name", "back").Fill("IPv4 range", "10.0.0.0/25").Press("Create").
		Refused("IPv4 range", "conflicts")
	p = b.Get(p.URL).Fill("Name", "back").Press("Create").Has("10.0.1.0/24 Private").
		Click("Create route table").Fill("Name", consoletest.Hostile).Press("Create").
		Click("Add route").Fill("Destination", consoletest.Hostile).Press("Add route").Refused("Destination", "").
		Fill("Destination", "192.0.2.0/24").Fill("Target", "other").Changed().
		Fill("ID of the target", "x").Press("Add route").Refused("ID of the target", "starts with")
	b.Get(p.URL).Press("Add route").Has("Added the route to 0.0.0.0/0.")
	tableOf := func(filter, value string) string {
		return s.Root.Query("ec2:DescribeRouteTables", "Filter.1.Name", filter, "Filter.1.Value.1", value).OK().
			Field("routeTableId")
	}
	table := path.Base(path.Dir(path.Dir(p.URL)))
	p = b.Get(vpc).Click("back")
	subnet := path.Base(p.URL)
	for _, id := range []string{tableOf("tag:Name", "public"), table} { // the second replaces an association
		p = p.Click("Choose route table").Fill("Route table", id).Press("Save").Has("10.0.1.0/24 Public")
		if got := tableOf("association.subnet-id", subnet); got != id {
			t.Fatalf("the subnet uses %q, want %s", got, id)
		}
	}
	p.Click("Rename table").Fill("Name", "second").Press("Save").Has("Route table second " + table)
	p = p.Click("Change public IP setting").Check("Give new instances a public IPv4 address", true).Press("Save")
	s.Root.Query("ec2:DescribeSubnets", "SubnetId.1", subnet).OK("<mapPublicIpOnLaunch>true<")

	reader := s.Login(s.ReadOnlyUser())
	reader.Get(vpc).Disabled("Delete VPC", "Create subnet", "Create route table", "Add route", "Delete route", "Remove")
	reader.Get(p.URL).Disabled("Delete subnet", "Choose route table")
	reader.Post(p.URL+"/delete", nil).Has("Not allowed")
	s.Login(s.Root.AddUser("blind", allBut("ec2:DescribeRouteTables"))).Get(vpc).Is(http.StatusOK).
		Has("Not allowed", "10.0.1.0/24", "Internet gateway").Lacks("Private", "Public", "No route")
	s.Login(s.Other).Get(vpc).Is(http.StatusNotFound)

	p.Click("Delete route").Has("lose the route: back").Press("Delete").Has("10.0.1.0/24 Private").
		Click("back").Click("Delete subnet").Press("Delete").Has("Deleted the subnet").Lacks("10.0.1.0/24")
	b.Get(vpc+"/route-tables/"+table+"/delete").Press("Delete").Has("Deleted the route table").
		Click("Remove").Has("drop their traffic").Press("Remove").Has("Blackhole", "10.0.0.0/24 Private").
		Click("Add internet gateway").Fill("Add a route to 0.0.0.0/0 in", tableOf("tag:Name", "public")).Press("Add").
		Has("already exists").Fill("Add a route to 0.0.0.0/0 in", "No route table").Press("Add").Has("No route").
		Click("Edit route").Press("Save").Has("Saved the route to 0.0.0.0/0.", "10.0.0.0/24 Public").Lacks("Blackhole")
}

func TestPartialCreation(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root.AddUser("builder", allBut("ec2:AttachInternetGateway")))
	b.Get("/vpcs/create").Fill("IPv4 range", "10.0.0.0/28").Press("Create").
		Has("ec2:AttachInternetGateway").Lacks("could not be deleted")
	b.Get("/vpcs").Lacks("10.0.0.0/28")
	b.Get("/vpcs/create").Check("Add a public subnet and an internet gateway", false).Press("Create").
		Has("Created the VPC", "No subnets yet", "This VPC has no gateways")
}

func TestGatewaysAndDeletion(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t, func(o *sim.Options) { o.Config.PublicRange = netip.MustParsePrefix("198.51.100.0/24") })
	b := s.Login(s.Root)
	vpc := b.Get("/vpcs/create").Press("Create").URL
	id := path.Base(vpc)
	call := func(action, field string, params ...string) string {
		return s.Root.Query("ec2:"+action, params...).OK().Field(field)
	}
	inVPC := []string{"Filter.1.Name", "vpc-id", "Filter.1.Value.1", id}
	nat := call("CreateNatGateway", "natGatewayId", "SubnetId", call("DescribeSubnets", "subnetId", inVPC...),
		"AllocationId", call("AllocateAddress", "allocationId"))
	table := call("CreateRouteTable", "routeTableId", "VpcId", id)
	call("CreateRoute", "", "RouteTableId", table, "DestinationCidrBlock", "0.0.0.0/0", "NatGatewayId", nat)
	call("CreateVpcEndpoint", "", "VpcId", id, "ServiceName", "com.amazonaws.test-1.s3", "RouteTableId.1", table)
	call("CreateEgressOnlyInternetGateway", "", "VpcId", id)
	call("CreateVpcPeeringConnection", "", "VpcId", id, "PeerOwnerId", s.Other.Account,
		"PeerVpcId", s.Other.Query("ec2:DescribeVpcs").Field("vpcId"))
	first := call("DescribeSecurityGroups", "groupId", inVPC...)
	second := call("CreateSecurityGroup", "groupId", "VpcId", id, "GroupName", "web", "GroupDescription", "web")
	call("AuthorizeSecurityGroupIngress", "", "GroupId", first, "IpPermissions.1.IpProtocol", "-1",
		"IpPermissions.1.Groups.1.GroupId", second)

	b.Get(vpc).Has("goes to NAT gateway "+nat+" The internet, outbound only, as 198.51.100.", "(in subnet public)",
		"goes to Endpoint", "com.amazonaws.test-1.s3", "The IPv6 internet", "of account "+s.Other.Account).
		Click("Delete VPC").Has("It is in use", nat)
	b.Post(vpc+"/delete", nil).Has("Nothing was deleted")
	call("ReplaceRoute", "", "DestinationCidrBlock", "0.0.0.0/0", "NatGatewayId", nat, "RouteTableId",
		call("DescribeRouteTables", "routeTableId", "Filter.1.Name", "tag:Name", "Filter.1.Value.1", "public"))
	html := b.Get(vpc).Has("its own subnet is private").HTML()
	if !strings.Contains(html, `"card bad"`) || !strings.Contains(html, `"badge bad">available`) {
		t.Error("a NAT gateway that cannot reach the internet looks fine")
	}
	call("DeleteNatGateway", "", "NatGatewayId", nat)

	// A permission that is missing for the last step stops the first one.
	s.Login(s.Root.AddUser("careful", allBut("ec2:DeleteSecurityGroup"))).Get(vpc+"/delete").Press("Delete").
		Has("Not allowed", "Internet gateway", "Subnet public", "Endpoint", "Peering connection", "Security group web")

	p := b.Get(vpc + "/delete")
	acl := call("CreateNetworkAcl", "networkAclId", "VpcId", id)
	p.Press("Delete").Has("has changed", acl).Press("Delete").Has("Deleted the VPC")
	s.Root.Query("ec2:DescribeVpcs", "VpcId.1", id).Fails("InvalidVpcID.NotFound")
}
