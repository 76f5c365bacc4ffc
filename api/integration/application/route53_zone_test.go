package application

import (
	"net/http"
	"path"
	"strings"
	"testing"

	"eucad/api/route53/wire"
	"eucad/api/service/servicetest"
)

func TestZone(t *testing.T) {
	t.Parallel()
	s, c, _ := start(t)
	for _, name := range []string{"", "a..b", "*.example.com", "com", "ä.com"} {
		c.createZone(name, nil).Fails("InvalidDomainName")
	}
	in := &wire.CreateHostedZoneInput{Name: new("z.io"), CallerReference: new("once")}
	z := new(path.Base(c.call(in).OK("<Status>PENDING<").Header.Get("Location")))
	c.call(in).Fails("HostedZoneAlreadyExists")
	c.call(&wire.UpdateHostedZoneCommentInput{Id: z, Comment: new("note")}).OK()
	change := &wire.GetChangeInput{Id: new(path.Base(c.change(z, "CREATE z.io A 192.0.2.1").OK().Field("Id")))}
	for db := s.FrontEnd().DB(); ; {
		changed := db.Changed()
		if c.call(change).OK().Field("Status") == "INSYNC" {
			break
		}
		<-changed
	}
	c.call(&wire.GetHostedZoneInput{Id: z}).OK("<Comment>note<", "<ResourceRecordSetCount>3<")
	c.call(&wire.GetDNSSECInput{HostedZoneId: z}).OK("NOT_SIGNING")
	c.call(&wire.DeleteHostedZoneInput{Id: z}).Fails("HostedZoneNotEmpty")
	c.change(z, "DELETE z.io A 192.0.2.1").OK()
	c.call(&wire.DeleteHostedZoneInput{Id: z}).OK()
	c.call(&wire.GetHostedZoneInput{Id: z}).Fails("NoSuchHostedZone")
	c.call(change).OK()
	client{s.Other}.call(change).Fails("NoSuchChange")
}

func TestListZones(t *testing.T) {
	t.Parallel()
	_, c, _ := start(t)
	for name := range strings.FieldsSeq("a.org b.com a.b.com b.com b-c.com a.com") {
		c.zone(name, nil)
	}
	var names string
	for in := (&wire.ListHostedZonesByNameInput{DNSName: new("AA.com"), MaxItems: new(int64(1))}); *in.DNSName != ""; {
		r := c.call(in).OK()
		names, in.DNSName, in.HostedZoneId = names+r.Field("Name")+" ", new(r.Field("NextDNSName")),
			new(r.Field("NextHostedZoneId"))
	}
	if want := "b-c.com. b.com. b.com. a.b.com. a.org. "; names != want {
		t.Errorf("zones by name: %s, want %s", names, want)
	}
	first := c.call(&wire.ListHostedZonesInput{MaxItems: new(int64(4))}).OK("<IsTruncated>true")
	rest := c.call(&wire.ListHostedZonesInput{Marker: new(first.Field("NextMarker"))}).OK("<IsTruncated>false")
	if n := strings.Count(rest.Body, "<HostedZone>"); n != 2 {
		t.Errorf("the second page has %d zones, want 2", n)
	}
	c.call(&wire.ListHostedZonesInput{HostedZoneType: new("PrivateHostedZone")}).OK("<HostedZones/>")
}

func TestAssociations(t *testing.T) {
	t.Parallel()
	_, c, other := start(t)
	a, b := c.vpc(), c.vpc()
	z := c.zone("corp", a)
	add := func(z *string, vpc *wire.VPC) *servicetest.Response {
		return c.call(&wire.AssociateVPCWithHostedZoneInput{HostedZoneId: z, VPC: vpc})
	}
	remove := func(vpc *wire.VPC) *servicetest.Response {
		return c.call(&wire.DisassociateVPCFromHostedZoneInput{HostedZoneId: z, VPC: vpc})
	}
	c.createZone("corp", a).Fails("ConflictingDomainExists")
	add(z, a).Fails("ConflictingDomainExists")
	add(z, other.vpc()).Fails("InvalidVPCId")
	add(z, &wire.VPC{VPCId: b.VPCId, VPCRegion: new("us-west-2")}).Fails("InvalidInput")
	add(c.zone("example.com", nil), b).Fails("PublicZoneVPCAssociation")
	remove(a).Fails("LastVPCAssociation")
	remove(b).Fails("VPCAssociationNotFound")
	add(z, b).OK()
	byVPC := &wire.ListHostedZonesByVPCInput{VPCId: b.VPCId, VPCRegion: b.VPCRegion}
	c.call(byVPC).OK(*z, c.Account)
	c.Query("ec2:DeleteVpc", "VpcId", *b.VPCId).OK()
	c.call(&wire.GetHostedZoneInput{Id: z}).OK(*a.VPCId, *b.VPCId)
	remove(b).OK()
	c.call(byVPC).OK("<HostedZoneSummaries/>")
	add(z, b).Fails("InvalidVPCId")
}

func TestDomains(t *testing.T) {
	t.Parallel()
	s, c, other := start(t)
	squatter, above := other.zone("lab.example.edu", nil), other.zone("example.edu", nil)
	other.change(squatter, "CREATE lab.example.edu A 192.0.2.1").OK()
	operate(t, s, http.MethodPut, "/accounts/first/domains/Lab.example.edu.", "nowhere")
	operate(t, s, http.MethodPut, "/accounts/first/domains/lab.eucad.internal", "[]")
	for _, name := range []string{"lab.example.edu", "a.lab.example.edu", c.Account + ".eucad.internal", "eucad.internal",
		"test-1.elb.eucad.internal", "ns1.eucad.internal", "b.api.example.org", "s3.amazonaws.com", "ec2.internal"} {
		operate(t, s, http.MethodPut, "/accounts/second/domains/"+name, "overlaps")
		other.createZone(name, nil).Fails("InvalidDomainName", "reserved")
	}
	for _, name := range []string{"example.edu", "example.org", "internal"} {
		operate(t, s, http.MethodPut, "/accounts/second/domains/"+name, "overlaps")
	}
	other.change(above, "CREATE a.lab.example.edu A 192.0.2.1").Fails("InvalidChangeBatch", "another account")
	other.change(squatter, "DELETE lab.example.edu A 192.0.2.1").OK()
	vpc := other.vpc()
	other.zone("lab.example.edu", vpc)
	other.zone("sts.test-1.amazonaws.com", vpc)
	other.createZone("test-1.compute.internal", vpc).Fails("InvalidDomainName")

	c.zone("lab.example.edu", nil)
	c.zone("lab.example.edu", nil)
	operate(t, s, http.MethodGet, "/accounts/first/dns", "everywhere")
	operate(t, s, http.MethodGet, "/accounts/first/dns", "the older zone")
	operate(t, s, http.MethodDelete, "/accounts/second/domains/lab.example.edu", "was not assigned")
	operate(t, s, http.MethodDelete, "/accounts/first/domains/lab.example.edu", "only in the account")
	operate(t, s, http.MethodGet, "/audit?last=99", `"domain":"lab.example.edu"`)
	operate(t, s, http.MethodGet, "/audit?last=99", `"Change.1.DELETE.Name":"lab.example.edu"`)
}

func TestZoneAndEndpointCannotShareAName(t *testing.T) {
	t.Parallel()
	_, c, _ := start(t)
	const name = "ssm.test-1.amazonaws.com"
	vpc := c.vpc()
	c.Query("ec2:ModifyVpcAttribute", "VpcId", *vpc.VPCId, "EnableDnsHostnames.Value", "true").OK()
	endpoint := c.Query("ec2:CreateVpcEndpoint", "VpcId", *vpc.VPCId, "VpcEndpointType", "Interface",
		"ServiceName", "com.amazonaws.test-1.ssm").OK().Field("vpcEndpointId")
	privateDNS := func(on string) *servicetest.Response {
		return c.Query("ec2:ModifyVpcEndpoint", "VpcEndpointId", endpoint, "PrivateDnsEnabled", on)
	}
	c.createZone(name, vpc).Fails("ConflictingDomainExists", endpoint)
	c.call(&wire.AssociateVPCWithHostedZoneInput{HostedZoneId: c.zone(name, c.vpc()), VPC: vpc}).
		Fails("ConflictingDomainExists")
	privateDNS("false").OK()
	privateDNS("true").OK() // the zone is another VPC's
	privateDNS("false").OK()
	c.zone(name, vpc)
	privateDNS("true").Fails("InvalidParameter", "conflicting DNS domain")
}

func TestDotInsideALabel(t *testing.T) {
	t.Parallel()
	_, c, _ := start(t)
	c.createZone(`a\056b.example.com`, nil).Fails("InvalidDomainName")
	z := c.zone("example.com", nil)
	c.change(z, `CREATE room\0562.example.com A 192.0.2.1; CREATE room.2.example.com A 192.0.2.2`).OK()
	c.change(z, `CREATE room\056example.com A 192.0.2.3`).Fails("InvalidChangeBatch") // it lies in com
	c.list(z).OK(`<Name>room\0562.example.com.<`, "<Name>room.2.example.com.<")
	c.ask(z, `room\0562.example.com`, "A").OK("192.0.2.1")
	c.ask(z, "room.2.example.com", "A").OK("192.0.2.2")
	c.change(z, `DELETE room\0562.example.com A 192.0.2.1`).OK()
}
