package integration

import (
	"net/url"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
)

// A servingSite has a load balancer from the form's defaults, for an instance outside the group default.
type servingSite struct {
	*consoletest.Site
	b                       *consoletest.Browser
	lb                      *consoletest.Page
	instance, instanceGroup string
}

func newServingSite(t *testing.T, kind string) *servingSite {
	s := &servingSite{Site: consoletest.New(t)}
	s.instance, s.b = s.RunningInstance(s.Equip()), s.Login(s.Root)
	s.instanceGroup = s.ec2("CreateSecurityGroup", "groupId", "GroupName", "closed", "GroupDescription", "closed")
	s.ec2("ModifyInstanceAttribute", "", "InstanceId", s.instance, "GroupId.1", s.instanceGroup)
	s.lb = s.b.Get("/load-balancers/create").Fill("Name", "web").Check(kind, true).Changed().
		Check(strings.Join(strings.Fields(consoletest.Hostile), " ")+" ("+s.instance+") in test-1a", true).Press("Create")
	for {
		changed := s.FrontEnd().DB().Changed()
		if s.lb = s.b.Get(s.lb.URL).Lacks("not serving"); strings.Contains(s.lb.HTML(), `"badge good">serving`) {
			return s
		}
		<-changed
	}
}

func (s *servingSite) ec2(action, field string, parameters ...string) string {
	return s.Root.Query("ec2:"+action, parameters...).OK().Field(field)
}

// broken checks that the page, the list and eucad explain all name a problem, and returns the page.
func (s *servingSite) broken(t *testing.T, problem string) *consoletest.Page {
	t.Helper()
	s.b.Get("/load-balancers").Has("not serving " + problem)
	if e := string(s.Admin("GET", "/balancers/explain?name="+url.QueryEscape(s.arn()))); !strings.Contains(e, problem) {
		t.Errorf("eucad explain lacks %q: %s", problem, e)
	}
	return s.b.Get(s.lb.URL).Has("web not serving", problem)
}

func (s *servingSite) arn() string {
	u, err := url.Parse(s.lb.URL)
	s.Must(err)
	return u.Query().Get("name")
}

func TestBalancerThatClientsCannotReach(t *testing.T) {
	t.Parallel()
	s := newServingSite(t, "Application: routes HTTP and HTTPS requests by rules")
	s.lb.Has("Target group web 1 of 1 healthy", consoletest.Hostile, "IP addresses 1")
	s.b.Get("/target-groups").Has("web healthy 1 of 1 healthy")

	// The group default admits its members, but they reach a public address from outside.
	byName := []string{"Filter.1.Name", "group-name", "Filter.1.Value.1"}
	own := s.ec2("DescribeSecurityGroups", "groupId", append(byName, "lb-web-*")...)
	s.lb.Click("Edit listener").Fill("Port", "81").Press("Save")
	s.broken(t, "Its security groups do not allow TCP port 81 from clients outside the VPC.").Has(own).
		Click("Allow clients").Fill("Allow clients from", "Other addresses").Changed().
		Fill("Addresses or ranges", "nobody").Press("Allow").Refused("Addresses or ranges", "not an address").
		Fill("Addresses or ranges", "203.0.113.0/24").Press("Allow").Has(own+" now allows port 81", "web serving")

	acl := s.ec2("DescribeNetworkAcls", "networkAclId")
	deny := func(number, egress, block string) {
		s.ec2("CreateNetworkAclEntry", "", "NetworkAclId", acl, "RuleNumber", number, "Protocol", "-1", "CidrBlock", block,
			"RuleAction", "deny", "Egress", egress)
	}
	deny("1", "false", "203.0.113.0/25")
	s.b.Get(s.lb.URL).Has("web serving") // the other half gets through
	deny("2", "true", "203.0.113.128/25")
	s.broken(t, "The network ACL of its subnet in test-1a denies the replies from TCP port 81.").
		Has("outbound rule 2 of the network ACL " + acl)
	s.ec2("DeleteNetworkAclEntry", "", "NetworkAclId", acl, "RuleNumber", "2", "Egress", "true")

	table := s.ec2("DescribeRouteTables", "routeTableId")
	s.ec2("DeleteRoute", "", "RouteTableId", table, "DestinationCidrBlock", "0.0.0.0/0")
	s.broken(t, "It is internet-facing, but its subnet in test-1a has no IPv4 route to an internet gateway.").
		Click("Blocked: the subnet " + s.ec2("DescribeSubnets", "subnetId") + " uses the route table " + table).
		Click("Add route").Press("Add route")

	s.b.Get(s.lb.URL).Has("web serving").Click("web").Click("Deregister").Press("Deregister")
	s.broken(t, "No target is registered in the target group web.").Click("Register targets")
}

func TestHealthyTargetsThatRequestsCannotReach(t *testing.T) {
	t.Parallel()
	t.Run("the check has another port", func(t *testing.T) {
		t.Parallel()
		s := newServingSite(t, "Classic: forwards ports to one set of instances")
		s.lb.Click("Edit listener").Fill("Instance port", "81").Press("Save").
			Has("web not serving", "InService", s.instanceGroup+" does not allow inbound TCP port 81")
	})
	t.Run("targets see the clients' addresses", func(t *testing.T) {
		t.Parallel()
		s := newServingSite(t, "Network: forwards TCP, UDP and TLS, with the client's address")
		s.b.Get("/security-groups/"+s.instanceGroup+"/inbound/add").Fill("Traffic", "HTTP").Fill("Source", "other").
			Changed().Fill("Address or range", "172.31.0.0/16").Press("Add rule")
		open := s.ec2("CreateSecurityGroup", "groupId", "GroupName", "open", "GroupDescription", "open")
		s.ec2("AuthorizeSecurityGroupIngress", "", "GroupId", open, "IpProtocol", "-1", "CidrIp", "0.0.0.0/0")
		s.b.Post(s.lb.Click("Change security groups").URL, url.Values{"SecurityGroupId": {open}})
		s.broken(t, "The targets in the target group web pass their checks, but requests are blocked.").
			Has(s.instanceGroup + " does not allow port 80 from clients outside the VPC")
	})
}

func TestInternalBalancerInAnotherVPC(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	vpc := s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK().Field("vpcId")
	subnet := s.Root.Query("ec2:CreateSubnet", "VpcId", vpc, "CidrBlock", "10.0.0.0/24").OK().Field("subnetId")
	b.Get("/load-balancers/create").Fill("Name", "inner").Check("Internal: private addresses only", true).
		Fill("VPC", vpc).Changed().Has(subnet+", private").Press("Create").
		Has("Subnets "+subnet, "No target is registered").Lacks("Blocked")
	s.Root.Query("ec2:DescribeSecurityGroups", "Filter.1.Name", "group-name", "Filter.1.Value.1", "lb-inner-*").
		OK("<cidrIp>10.0.0.0/16<")
}

func TestRefusedBalancerLeavesNothing(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	form := b.Get("/load-balancers/create").Fill("Name", "web").Fill("Protocol", "HTTPS").Changed().Press("Create").
		Refused("Certificate", "must be specified")
	b.Get("/load-balancers").Has("No load balancers yet")
	b.Get("/target-groups").Has("No target groups yet")
	b.Get("/security-groups").Lacks("lb-web")
	form.Fill("Protocol", "HTTP").Changed().Press("Create").Has("Created web.")
	form.Fill("Protocol", "HTTP").Press("Create").Refused("Name", "already exists")
	b.Get("/load-balancers").Has("web not serving").Click("web").Click("Add listener").Fill("Target group", "web").
		Press("Add").Refused("Port", "already exists")
	b.Get("/target-groups/create").Fill("Name", "web").Press("Create").Refused("Name", "already exists")

	s.Login(s.Root.AddUser("maker", allBut("elasticloadbalancing:DeleteLoadBalancer"))).Get("/load-balancers/create").
		Fill("Name", "other").Fill("Health check path", "wrong").Press("Create").
		Has("created before the error, and could not be deleted: other sg-")
}
