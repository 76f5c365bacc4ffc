package command

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"
)

func TestSiteNetworks(t *testing.T) {
	c := newCloud(t, "--sim-zones", "1")
	// run takes a command line, or a call of EC2 by the current account. It returns what matches want.
	run := func(line, want string) string {
		t.Helper()
		var out string
		var err error
		if strings.HasPrefix(line, "Action=") {
			_, out = c.ec2(line)
		} else if out, err = c.try(strings.Fields(line)...); err != nil {
			out = "error: " + err.Error()
		}
		found := regexp.MustCompile(want).FindString(out)
		if found == "" {
			t.Errorf("%s: got %s, want %s", line, out, want)
		}
		return found
	}
	vpc := func(cidr string) string { return run("Action=CreateVpc&CidrBlock="+cidr, `vpc-\w{17}`) }
	addBlock := func(vpc, cidr, want string) string {
		t.Helper()
		return run("Action=AssociateVpcCidrBlock&VpcId="+vpc+"&CidrBlock="+cidr, want)
	}
	peer := func(a, b, want string) {
		t.Helper()
		id := run("Action=CreateVpcPeeringConnection&VpcId="+a+"&PeerVpcId="+b, `pcx-\w+`)
		run("Action=AcceptVpcPeeringConnection&VpcPeeringConnectionId="+id, want)
	}
	const (
		add   = "site-network add --interface eno1.40 --address "
		set   = "site-network set lab "
		grant = "site-network grant lab "
	)
	run("site-network add lab", "error.*--interface and --address")
	run(add+"10.40.0.2 lab", "error.*--address")
	run(add+"10.40.0.0/24 lab", "error.*host address")
	run(add+"2001:db8::2/64 lab", "error.*IPv4")
	run(add+"10.40.0.2/24 Lab", "error.*lowercase")
	run(add+"198.18.0.2/24 lab", "error.*public addresses")
	run(add+"10.40.0.2/24 lab", `lab +lgw-.*eno1.40 +10.40.0.2/24 +- +10.40.0.0/24`)
	run(add+"10.41.0.2/24 lab", "error.*already exists")
	run(add+"10.40.0.3/25 twin", "error.*lab overlaps 10.40.0.0/25 of the site network twin")
	run(add+"10.40.0.2/24 --router 10.40.0.1 --ranges 10.99.0.0/16 twin", "error.*overlaps 10.40.0.2/32")
	run(set+"--zone nowhere", "error.*--zone")
	run(set+"--interface a/b", "error.*not the name")
	run(set+"--ranges 10.200.0.0/16", "error.*Specify the router")
	run(set+"--router 10.41.0.1", "error.*another host in 10.40.0.0/24")
	run(set+"--router 10.40.0.1 --ranges 10.40.0.0/24,10.200.0.0/16", "10.40.0.1 +10.40.0.0/24 10.200.0.0/16")
	run(set+"--router none", "error.*Specify the router")
	run(set+"--ranges 10.200.0.1/16", "error.*host bits")
	run(set+"--ranges 10.200.0.0/16,10.200.1.0/24", "error.*overlap")
	run(set+"--ranges 169.254.0.0/24", "error.*link-local")

	// Overlaps are refused whichever side comes last.
	first, neighbour, inSite := vpc("10.1.0.0/16"), vpc("10.2.0.0/16"), vpc("10.200.5.0/24")
	run(grant+"vpc-1", "error.*no VPC")
	run(grant+inSite, "error.*10.200.5.0/24 .* overlaps 10.200.0.0/16 of the site network lab")
	run(grant+first, "ip route add 10.1.0.0/16 via 10.40.0.2")
	run(set+"--ranges 10.0.0.0/8", "error.*"+first)
	run(add+"10.1.0.2/24 second", "error.*"+first)
	addBlock(first, "10.200.0.0/24", "InvalidVpc.Range.*site network lab")
	peer(first, inSite, "InvalidVpc.Range.*peered VPC")
	peer(first, neighbour, ">active<")
	addBlock(neighbour, "10.200.0.0/24", "InvalidVpc.Range.*peered VPC")
	peer(neighbour, inSite, ">active<")
	run(grant+neighbour, "error.*peered VPC "+inSite)

	// A later block needs the operator, and one that is given up loses its grant.
	block := addBlock(first, "10.3.0.0/16", `vpc-cidr-assoc-\w+`)
	run("site-network list", `admin +false +10.1.0.0/16 via 10.40.0.2 +10.3.0.0/16\n`)
	run(grant+first, "ip route add 10.3.0.0/16 via")
	run("Action=DisassociateVpcCidrBlock&AssociationId="+block, "disassociat")

	admin := c.cred
	c.eucad("account", "create", "bob")
	if err := json.Unmarshal([]byte(c.eucad("credentials", "--account", "bob", "--json")), &c.cred); err != nil {
		t.Fatal(err)
	}
	bobs := vpc("10.3.0.0/16")
	run(grant+vpc("10.1.0.0/16"), "error.*"+first)
	run(grant+bobs, "account bob can")
	addBlock(bobs, "10.1.0.0/24", "InvalidVpc.Range.*a CIDR block of another account")
	run("Action=CreateLocalGatewayRouteTableVpcAssociation&VpcId="+bobs+"&LocalGatewayRouteTableId="+
		run("Action=DescribeLocalGatewayRouteTables", `lgw-rtb-\w+`), ">associated<")
	c.eucad("account", "suspend", "bob")
	run(grant+bobs, "error.*suspended")
	run("site-network list", "bob +true")
	c.eucad("check")
	c.eucad("account", "delete", "--now", "--yes", "bob")

	c.cred = admin
	run("site-network revoke lab "+first, "^revoked")
	run("site-network revoke lab "+first, "error.*no grant")
	run(grant+first, "ip route")
	run("site-network remove lab", `error.*grants \(1\)`)
	run("Action=DeleteVpc&VpcId="+first, ">true<")
	run("site-network remove lab", "^removed")
	run(grant+neighbour, "error.*no site network")
	run("audit --json", "RevokeSiteNetwork")
	c.eucad("check")
}
