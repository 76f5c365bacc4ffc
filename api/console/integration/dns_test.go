package integration

import (
	"net/http"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
)

func TestHostedZones(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	s.Admin(http.MethodPut, "/accounts/first/domains/example.edu")
	b := s.Login(s.Root)
	p := b.Get("/hosted-zones").Has("No hosted zones yet", s.Root.Account+".eucad.internal, example.edu").
		Click("Create hosted zone").Fill("Domain name", "eucad.internal").Press("Create").Refused("Domain name", "reserved").
		Fill("Domain name", "example.edu").Press("Create").Has("Answered everywhere").
		Click("Edit comment").Fill("Comment", consoletest.Hostile).Press("Save").Has(consoletest.Hostile).
		Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Has("team blue").
		Click("Create record").Fill("Name", "*").Fill("Values", "nonsense").Press("Save").
		Refused("Values", "Value is not a valid IPv4 address: nonsense").Lacks("ARRDATA").
		Fill("Values", "192.0.2.1\r\n192.0.2.2\r\n").Press("Save").Has("*.example.edu A 192.0.2.1 192.0.2.2 300 Simple").
		Click("Edit").Fill("Name", "web").Fill("Routing policy", "Weighted").Changed().Fill("Weight", "0").
		Fill("Record ID", consoletest.Hostile).Press("Save").Has("web.example.edu A", "Weighted: 0").Lacks("*.example").
		Click("Create record").Fill("Name", "www").Fill("Answer with", "Alias").Changed().
		Fill("Target", "none.example.edu").Press("Save").Refused("Target", "not found").
		Fill("Target", "web.example.edu").Press("Save").Has("www.example.edu A web.example.edu alias").
		Click("Edit").Fill("Target", "a-1.test-1.elb.eucad.internal").Press("Save").Has("elb.eucad.internal alias")
	b.Get("/load-balancers/create").Fill("Name", "shop").Press("Create")
	b.Get(p.URL).Click("Create record").Fill("Answer with", "Alias").Changed().
		Has("Load balancer shop", "Record of this zone")
	b.Crawl("/hosted-zones")
	b.Get("/search?q=team%3Dblue").Has("example.edu")
	s.Login(s.ReadOnlyUser()).Get(p.URL).Disabled("Create record", "Delete zone", "Add tag")
	s.Login(s.Other).Get(p.URL).Is(http.StatusNotFound)
	s.Login(s.Other).Get("/hosted-zones").Lacks("example.edu")
	p.Click("Delete zone").Press("Delete").Has("HostedZoneNotEmpty")
	p.Click("Delete").Press("Delete").Click("Delete").Has("192.0.2.1").Press("Delete").
		Click("Delete zone").Press("Delete").Has("No hosted zones yet")
}

func TestPrivateZone(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	first := s.Root.Query("ec2:DescribeVpcs").OK().Field("vpcId")
	second := s.Root.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK().Field("vpcId")
	b := s.Login(s.Root)
	p := b.Get("/hosted-zones/create").Fill("Domain name", "corp").Fill("Private to a VPC", first).Press("Create").
		Has("in the associated VPCs").Click("Associate VPC").Fill("VPC", second).Press("Associate")
	s.Root.Query("ec2:DeleteVpc", "VpcId", second).OK()
	b.Get(p.URL).Has(second + " deleted").Click("Disassociate").Press("Disassociate").Has(first).Lacks(second)
}

func TestHealthChecks(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	p := b.Get("/health-checks").Click("Create health check").Fill("Type", "HTTPS_STR_MATCH").Changed().
		Fill("IP address", "192.0.2.1").Press("Create").Refused("Search string", "need").
		Fill("Search string", consoletest.Hostile).Press("Create").Has("https://192.0.2.1:443").
		Click("Edit").Fill("Path", "/up").Check("Invert the result", true).Press("Save").
		Has(":443/up", "Inverted Yes", consoletest.Hostile)
	parent := b.Get("/health-checks/create").Fill("Type", "CALCULATED").Changed().
		Check("https://192.0.2.1:443/up ("+strings.TrimPrefix(p.URL, "/health-checks/")+")", true).Press("Create").
		Click("Edit").Press("Save").Has("1 of 1 health checks")
	b.Crawl("/health-checks")
	p.Click("Delete").Press("Delete").Has("still referenced")
	parent.Click("Delete").Press("Delete")
	p.Click("Delete").Press("Delete").Has("No health checks yet")
}

func TestRecordFormsKeepOthersChanges(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	one, other := s.Login(s.Root), s.Login(s.Root)
	zone := one.Get("/hosted-zones/create").Fill("Domain name", "my site.com").Press("Create").
		Refused("Domain name", "cannot have spaces").Fill("Domain name", "example.com").Press("Create")
	create := zone.Click("Create record").Fill("Name", "w w").Fill("Values", "192.0.2.1").Press("Save").
		Refused("Name", "cannot have spaces").Fill("Name", "www")
	form := create.Press("Save").Click("Edit")
	create.Press("Save").Refused("Name", "Edit that one instead")
	other.Get(form.URL).Fill("Values", "192.0.2.2").Press("Save")
	form.Fill("TTL in seconds", "60").Press("Save").Has("www.example.com A 192.0.2.2 60")

	form = zone.Click("Add tag").Fill("Key", "team").Fill("Value", "blue").Press("Save").Click("Edit tag")
	other.Get(form.URL).Fill("Value", "red").Press("Save")
	form.Fill("Value", "green").Press("Save").Has("Nothing was saved", "is now: red")
}
