package application

import (
	"cmp"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path"
	"strconv"
	"strings"
	"testing"

	"eucad/api/protocol"
	"eucad/api/route53/wire"
	"eucad/api/service"
	"eucad/api/service/servicetest"
	"eucad/roles/sim"
)

// A client calls Route 53 in a simulated cloud.
type client struct{ *servicetest.Client }

func start(t testing.TB) (site *servicetest.Site, root, other client) {
	site = servicetest.New(t, func(o *sim.Options) { o.Config.Endpoint = "https://api.example.org:8773" })
	return site, client{site.Root}, client{site.Other}
}

func (c client) call(in any) *servicetest.Response { return c.RESTXML(wire.Model, in) }

func (c client) createZone(name string, vpc *wire.VPC) *servicetest.Response {
	return c.call(&wire.CreateHostedZoneInput{Name: &name, CallerReference: new(protocol.NewID()), VPC: vpc})
}

func (c client) zone(name string, vpc *wire.VPC) *string {
	return new(path.Base(c.createZone(name, vpc).OK().Header.Get("Location")))
}

func (c client) vpc() *wire.VPC {
	id := c.Query("ec2:CreateVpc", "CidrBlock", "10.0.0.0/16").OK().Field("vpcId")
	return &wire.VPC{VPCId: &id, VPCRegion: new("test-1")}
}

// change sends a batch such as "CREATE a.example.com A 192.0.2.1,192.0.2.2 | id=x weight=1; DELETE …".
// A value that begins with > is the target of an alias.
func (c client) change(zone *string, batch string) *servicetest.Response {
	var changes []wire.Change
	for line := range strings.SplitSeq(batch, "; ") {
		line, options, _ := strings.Cut(line, " | ")
		words := strings.SplitN(line, " ", 4)
		set, _ := url.ParseQuery(strings.ReplaceAll(options, " ", "&"))
		number := func(name string) *int64 {
			if n, err := strconv.ParseInt(set.Get(name), 10, 64); err == nil {
				return &n
			}
			return nil
		}
		s := &wire.ResourceRecordSet{Name: &words[1], Type: &words[2], TTL: number("ttl"), Weight: number("weight"),
			SetIdentifier: service.Optional(set.Get("id")), Failover: service.Optional(set.Get("failover")),
			MultiValueAnswer: service.Optional(set.Has("multi")), HealthCheckId: service.Optional(set.Get("check")),
			Region: service.Optional(set.Get("region"))}
		if target, ok := strings.CutPrefix(words[3], ">"); ok {
			s.AliasTarget = &wire.AliasTarget{DNSName: &target, HostedZoneId: new(cmp.Or(set.Get("zone"), *zone)),
				EvaluateTargetHealth: new(false)}
		} else {
			s.TTL = cmp.Or(s.TTL, new(int64(60)))
			for value := range strings.SplitSeq(words[3], ",") {
				s.ResourceRecords = append(s.ResourceRecords, wire.ResourceRecord{Value: &value})
			}
		}
		changes = append(changes, wire.Change{Action: &words[0], ResourceRecordSet: s})
	}
	return c.call(&wire.ChangeResourceRecordSetsInput{HostedZoneId: zone,
		ChangeBatch: &wire.ChangeBatch{Changes: changes}})
}

func (c client) list(zone *string) *servicetest.Response {
	return c.call(&wire.ListResourceRecordSetsInput{HostedZoneId: zone}).OK()
}

func (c client) ask(zone *string, name, kind string) *servicetest.Response {
	return c.call(&wire.TestDNSAnswerInput{HostedZoneId: zone, RecordName: &name, RecordType: &kind})
}

// repeat returns a batch of n changes, with their numbers from first on in place of #.
func repeat(change string, first, n int) string {
	var all []string
	for i := range n {
		all = append(all, strings.ReplaceAll(change, "#", strconv.Itoa(first+i)))
	}
	return strings.Join(all, "; ")
}

// operate calls the admin API, whose answer must have the text.
func operate(t testing.TB, s *servicetest.Site, method, target, want string) {
	t.Helper()
	w := httptest.NewRecorder()
	s.FrontEnd().Admin().ServeHTTP(w, httptest.NewRequest(method, target, nil))
	if !strings.Contains(w.Body.String(), want) {
		t.Fatalf("%s %s = %s, want %s", method, target, w.Body, want)
	}
}

func TestProtocol(t *testing.T) {
	t.Parallel()
	_, c, _ := start(t)
	const zones, namespace = "/2013-04-01/hostedzone", ` xmlns="https://route53.amazonaws.com/doc/2013-04-01/">`
	c.REST("s3", http.MethodPut, "/2013-04-01", "").OK()
	c.REST("s3", http.MethodPut, zones, "an object").OK()
	r := c.REST("route53", http.MethodPost, zones, `<CreateHostedZoneRequest`+namespace+`
		<Name>Example.COM</Name> <CallerReference>a&amp;b</CallerReference></CreateHostedZoneRequest>`).
		OK("<CreateHostedZoneResponse"+namespace, "<Name>example.com.<", ">a&amp;b<", "<NameServer>ns1.eucad.internal<")
	if at := r.Header.Get("Location"); r.Status != http.StatusCreated ||
		!strings.HasPrefix(at, "https://api.example.org:8773"+zones+"/Z") {
		t.Errorf("status %d, location %s", r.Status, at)
	}
	c.REST("s3", http.MethodGet, zones, "").OK("an object")
	c.REST("route53", http.MethodGet, zones, "").OK("<HostedZones><HostedZone>", "<MaxItems>100<")
	c.REST("route53", http.MethodGet, zones+"?maxitems=x", "").Fails("InvalidInput")
	c.REST("route53", http.MethodPost, zones, "<a>").Fails("InvalidInput", "Invalid XML")
	c.REST("route53", http.MethodPost, zones, "").Fails("InvalidInput", "not be null")
	c.REST("route53", http.MethodPost, zones+"/Z/enable-dnssec", "").Fails("InvalidAction", "EnableHostedZoneDNSSEC")
	c.REST("route53", http.MethodGet, "/", "").Fails("InvalidAction")
	r = c.REST("route53", http.MethodGet, zones+"/Z", "").Fails("NoSuchHostedZone", "<ErrorResponse"+namespace)
	if r.Status != http.StatusNotFound {
		t.Errorf("a missing zone has the status %d", r.Status)
	}
}

func TestLimits(t *testing.T) {
	t.Parallel()
	s, c, _ := start(t)
	limit := func(set string) { operate(t, s, http.MethodPost, "/accounts/first/limits?set="+set, "hosted-zones") }
	limit("hosted-zones=1&set=records-per-hosted-zone=4&set=vpcs-per-hosted-zone=1&set=health-checks=0")
	z := c.zone("z", c.vpc())
	c.createZone("example.com", nil).Fails("TooManyHostedZones")
	c.createCheck("<Type>CALCULATED</Type>").Fails("TooManyHealthChecks")
	c.call(&wire.AssociateVPCWithHostedZoneInput{HostedZoneId: z, VPC: c.vpc()}).Fails("LimitsExceeded")
	c.change(z, repeat("CREATE #.z A 192.0.2.1", 0, 3)).Fails("InvalidChangeBatch", "records-per-hosted-zone")
	c.change(z, repeat("CREATE #.z A 192.0.2.1", 0, 2)).OK()
	c.call(&wire.GetHostedZoneLimitInput{HostedZoneId: z, Type: new("MAX_RRSETS_BY_ZONE")}).OK("<Count>4<", "<Value>4<")
	c.call(&wire.GetAccountLimitInput{Type: new("MAX_HOSTED_ZONES_BY_OWNER")}).OK("<Count>1<", "<Value>1<")
	c.call(&wire.GetHostedZoneCountInput{}).OK(">1<")
	c.call(&wire.GetHealthCheckCountInput{}).OK(">0<")
	limit("record-bytes=1")
	c.change(z, "DELETE 0.z A 192.0.2.1").OK()
	c.change(z, "CREATE 0.z A 192.0.2.1").Fails("InvalidChangeBatch", "record-bytes")
}

func TestTagsAndUsage(t *testing.T) {
	t.Parallel()
	s, c, _ := start(t)
	for kind, id := range map[string]*string{
		"hostedzone": c.zone("example.com", nil), "healthcheck": c.check("<Type>CALCULATED</Type>"),
	} {
		change := func(add string, remove ...string) *servicetest.Response {
			return c.call(&wire.ChangeTagsForResourceInput{ResourceType: &kind, ResourceId: id,
				AddTags: []wire.Tag{{Key: &add, Value: new("v")}}, RemoveTagKeys: remove})
		}
		c.call(&wire.ListTagsForResourceInput{ResourceType: &kind, ResourceId: id}).OK("<Tags/>")
		change("a").OK()
		change("b", "a").OK()
		change("aws:c", "b").Fails("InvalidInput")
		c.call(&wire.ListTagsForResourcesInput{ResourceType: &kind, ResourceIds: []string{*id}}).
			OK(*id, "<Tags><Tag><Key>b</Key><Value>v</Value></Tag></Tags>")
	}
	operate(t, s, http.MethodGet, "/usage", "hosted-zone")
	operate(t, s, http.MethodGet, "/usage", "health-check")
}

func TestRoute53Permissions(t *testing.T) {
	t.Parallel()
	_, c, _ := start(t)
	z, other, vpc := c.zone("z.io", nil), c.zone("z.io", nil), c.vpc()
	const allow, key = `"Effect": "Allow", "Action": `, `"route53:ChangeResourceRecordSets`
	u := client{c.AddUser("certbot", servicetest.Policy(
		allow+`"route53:*", "Resource": "arn:aws:route53:::hostedzone/`+*z+`", "Condition": {"ForAllValues:StringEquals": {`+
			key+`NormalizedRecordNames": ["a.z.io", "\\052.z.io"],`+key+`RecordTypes": "TXT",`+key+`Actions": "UPSERT"}}`,
		allow+`"route53:GetChange", "Resource": "arn:aws:route53:::change/*"`,
		allow+`"ec2:DescribeVpcs", "Resource": "*"`,
		allow+`"route53:CreateHostedZone", "Resource": "*", "Condition": {"ForAnyValue:StringEquals": {
			"route53:VPCs": "VPCId=`+*vpc.VPCId+`,VPCRegion=test-1"}}`))}
	const allowed = `UPSERT \101.Z.io. TXT "x"; UPSERT *.z.io TXT "x"`
	u.call(&wire.GetChangeInput{Id: new(path.Base(u.change(z, allowed).OK().Field("Id")))}).OK()
	u.change(other, allowed).Fails("AccessDenied")
	for _, more := range []string{`UPSERT b.z.io TXT "x"`, `UPSERT a.z.io SPF "x"`, `DELETE a.z.io TXT "x"`} {
		u.change(z, allowed+"; "+more).Fails("AccessDenied")
	}
	u.call(&wire.ListHostedZonesByNameInput{DNSName: new("z.io"), HostedZoneId: z}).Fails("AccessDenied")
	u.call(&wire.ListTagsForResourcesInput{ResourceType: new("hostedzone"), ResourceIds: []string{*z, *other}}).
		Fails("AccessDenied", *other)
	u.createZone("corp", c.vpc()).Fails("AccessDenied")
	u.createZone("corp", vpc).OK()
	c.Query("iam:AttachUserPolicy", "UserName", "certbot",
		"PolicyArn", "arn:aws:iam::aws:policy/AmazonRoute53ReadOnlyAccess").OK()
	u.ask(other, "z.io", "NS").OK()
}
