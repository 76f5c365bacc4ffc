package integration

import (
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestLocalGateway(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Admin("POST", "/site-networks/lab?interface=eth1&address=192.168.40.2/24&zone=test-1a")
	vpc := s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.1.0.0/16").OK().Field("vpcId")
	url, b, operator := "/vpcs/"+vpc, s.Login(s.Root), s.Operator()
	grant := func() {
		operator.Get("/operator/site-networks").Has("No VPC has a grant").Click("Grant").Fill("VPC ID", vpc).Press("Grant").
			Has("10.1.0.0/16 via 192.168.40.2")
	}
	associate := func(b *consoletest.Browser) *consoletest.Page {
		return b.Get(url).Click("Associate local gateway").Press("Associate")
	}
	b.Get(url).Lacks("local gateway")
	grant()
	associate(s.Login(s.Root.AddUser("denied", servicetest.Policy(`"Effect": "Allow", "Action": "*", "Resource": "*"`,
		`"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {"StringEquals": {"aws:ResourceTag/Name": "lab"}}`,
	)))).Has("not authorized")
	associate(b).Has("192.168.40.0/24, without NAT", "No route").
		Click("Add route").Fill("Destination", "192.168.40.0/24").Press("Add route").Has("Added the route").Lacks("No route").
		Click("Disassociate").Press("Disassociate").Has("Blackhole")
	associate(b).Lacks("Blackhole")
	s.Login(s.ReadOnlyUser()).Get(url).Disabled("Disassociate")

	operator.Get("/operator/site-networks").Has("Associated").Click("Revoke").Press("Revoke").Has("Revoked lab")
	b.Get(url).Has("Blackhole").Lacks("Associate local gateway")
	grant()
	associate(b).Click("Delete VPC").Has("Local gateway association").Press("Delete").Has("Deleted the VPC")
}
