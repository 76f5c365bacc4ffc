package integration

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func TestApplicationLoadBalancer(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	group := b.Get("/target-groups").Has("No target groups yet").Click("Create target group").Fill("Name", "app").
		Check("IP addresses", true).Press("Create").
		Click("Register targets").Fill("IP addresses", "192.0.2.1").Press("Register").Refused("IP addresses", "private").
		Fill("IP addresses", "172.31.0.99").Fill("Port", "81").Press("Register").Has("172.31.0.99 81 unused").
		Click("Edit health check").Fill("Port", "0").Press("Save").Refused("Port", "").Fill("Port", "81").
		Fill("Success codes", "9").Press("Save").Refused("Success codes", "").Fill("Success codes", "200").
		Fill("Unhealthy threshold", "-7").Press("Save").Refused("Unhealthy threshold", "").Fill("Unhealthy threshold", "2").
		Fill("Path", "/ready").Press("Save").Has("Path /ready")
	lb := b.Get("/load-balancers").Click("Create load balancer").Fill("Name", "no good").Press("Create").
		Refused("Name", "").Fill("Name", "<b>").Press("Create").Refused("Name", "").
		Fill("Name", "shop").Fill("Protocol", "No listener yet").Changed().Press("Create").
		Has("shop not serving", "It has no listener.").Click("Add listener").Fill("Target group", "app").Press("Add").
		Has("Listener HTTP:80", "Target group app 0 of 1 healthy", "172.31.0.99 port 81").
		Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue")
	for _, bad := range [][2]string{{"Hosts", "a.example b/"}, {"Paths", "/a /é"}, {"Methods", "get"},
		{"Source ranges", "10.0.0.0/8 x"}, {"Query parameters", "v=é"}, {"Header and its values", "Host: a"},
		{"Header and its values", "X-A"}} {
		lb.Click("HTTP:80").Click("Add rule").Fill(bad[0], bad[1]).Press("Add").Refused(bad[0], "condition")
	}
	listener := lb.Click("HTTP:80").Click("Add rule").Press("Add").Refused("Hosts", "at least one").
		Fill("Action", "fixed-response").Changed().Fill("Paths", "/a /b*").Fill("Query parameters", "v=2 old").
		Fill("Header and its values", "X-Team: red").Fill("Body", strings.Repeat("x", 2000)).Press("Add").
		Refused("Body", "").Fill("Body", consoletest.Hostile).Fill("Status", "7").Press("Add").Refused("Status", "").
		Fill("Status", "503").Press("Add").
		Has("Path is /a or /b*", "Query has v=2 or old", "Header X-Team is red", "Respond with 503", consoletest.Hostile)
	b.Get(lb.URL).Has("Rule 10 goes to Path is /a or /b*", "goes to Respond with 503")
	b.Crawl("/load-balancers")
	b.Crawl("/target-groups")
	b.Get("/search?q=team%3Dblue").Click("shop").Has("DNS name")
	b.Get("/search?q=app&type=Target+group").Click("app").Has("Health check")
	reader := s.Login(s.ReadOnlyUser())
	reader.Get(lb.URL).Disabled("Delete", "Add listener", "Delete listener", "Add tag")
	reader.Get(group.URL).Disabled("Delete", "Register targets", "Deregister", "Edit health check")
	for _, p := range []*consoletest.Page{lb, listener, group} {
		s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)
	}

	group.Click("Delete").Press("Delete").Has("ResourceInUse")
	listener.Click("Delete rule").Has("priority 10").Press("Delete").Has("No rules").
		Click("Edit default action").Fill("Action", "redirect").Changed().Press("Save").Has("Redirect to https://")
	group.Click("Deregister").Press("Deregister").Has("Deregistered").
		Click("Delete").Press("Delete").Has("No target groups")
	lb.Click("Delete tag").Press("Delete").Has("No tags").Click("Delete listener").Press("Delete").Has("No listeners").
		Click("Delete").Press("Delete").Has("No load balancers yet")
}

func TestNetworkLoadBalancerNamesBlockingACL(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	instance, b := s.RunningInstance(s.Equip()), s.Login(s.Root)
	acls := s.Root.Query("ec2:DescribeNetworkAcls").OK()
	subnet := s.Root.Query("ec2:CreateSubnet", "VpcId", acls.Field("vpcId"), "CidrBlock", "172.31.200.0/24").OK()
	s.Root.Query("ec2:CreateNetworkAclEntry", "NetworkAclId", acls.Field("networkAclId"), "RuleNumber", "7",
		"Protocol", "6", "PortRange.From", "80", "PortRange.To", "80", "CidrBlock", "0.0.0.0/0",
		"RuleAction", "deny", "Egress", "false").OK()

	group := b.Get("/target-groups/create").Fill("Name", "app").Fill("Protocol", "TCP").Press("Create").
		Click("Edit health check").Fill("Protocol", "HTTP").Changed().Press("Save").Has("Path /")
	b.Post(group.Click("Register targets").Has(instance).URL, url.Values{"Targets": {instance}, "Port": {"80"}})
	b.Post("/load-balancers/create",
		url.Values{"Name": {"db"}, "Type": {"network"}, "Subnets": {subnet.Field("subnetId")}}).
		Click("Add listener").Press("Add").Click("TCP:80").Lacks("Add rule")
	s.AwaitAnswer(">unhealthy<", "elbv2:DescribeTargetHealth",
		"TargetGroupArn", s.Root.Query("elbv2:DescribeTargetGroups").Field("TargetGroupArn"))
	b.Get(group.URL).Has("unhealthy", "From test-1a:", "rule 7 of the target's network ACL "+acls.Field("networkAclId"))
}

func TestClassicLoadBalancer(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	instance, b := s.RunningInstance(s.Equip()), s.Login(s.Root)
	group := s.Root.Query("ec2:DescribeSecurityGroups").OK().Field("groupId")
	lb := b.Get("/load-balancers/create").Fill("Name", "web").
		Check("Classic: forwards ports to one set of instances", true).
		Changed().Check("default ("+group+")", false).Fill("Instance port", "8080").Press("Create").
		Has("HTTP:80 Rules HTTP:8080 goes to Instances").
		Click("Add listener").Fill("Instance port", "8080").Press("Add").Refused("Port", "already exists").
		Fill("Instance port", "80").Fill("Protocol", "TCP").Changed().Press("Add").Refused("Port", "already exists").
		Fill("Port", "22").Press("Add").Has("TCP:22 Rules TCP:80 goes to").
		Click("Edit health check").Fill("Target", "HTTP:81").Press("Save").Refused("Target", "port/path").
		Fill("Target", "HTTP:81/").Press("Save").
		Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue")
	lb.Click("Add listener").Fill("Protocol", "HTTPS").Changed().Has("Certificate")
	b.Post(lb.Click("Register instances").Has(instance).URL, url.Values{"Targets": {instance}})
	s.AwaitAnswer("has failed", "elb:DescribeInstanceHealth", "LoadBalancerName", "web")
	lb = b.Get(lb.URL).Has("OutOfService", "security group "+group+" does not allow inbound TCP port 81")
	limited := s.Login(s.Root.AddUser("limited",
		servicetest.Policy(`"Effect": "Allow", "Action": "elasticloadbalancing:*", "Resource": "*"`)))
	limited.Get(lb.URL).Has("not allowed to see").Lacks(group)
	limited.Crawl("/load-balancers")
	s.Login(s.Other).Get(lb.URL).Is(http.StatusNotFound)
	b.Get("/search?q=team%3Dblue").Click("web").Click("Deregister").Press("Deregister").Has("No instances").
		Click("Delete tag").Press("Delete").Has("No tags").Click("Delete listener").Press("Delete").Lacks("HTTP:8080").
		Click("Delete").Press("Delete").Has("No load balancers yet")
}
