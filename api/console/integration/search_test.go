package integration

import (
	"fmt"
	"net/http"
	"net/url"
	"path"
	"regexp"
	"strings"
	"testing"

	"eucad/api/console/consoletest"
	"eucad/api/service/servicetest"
)

func searchFor(b *consoletest.Browser, words string) *consoletest.Page {
	return b.Get("/search?q=" + url.QueryEscape(words)).Is(http.StatusOK)
}

func TestSearch(t *testing.T) {
	t.Parallel()
	const incomplete = "Not everything was searched"
	s := consoletest.New(t)
	c := s.Root
	id, _ := tenantInstance(t, s)
	described := c.Query("ec2:DescribeInstances").OK()
	volume, routes := described.Field("volumeId"), c.Query("ec2:DescribeRouteTables").OK().Field("routeTableId")
	c.Query("ec2:CreateTags", "ResourceId.1", id, "ResourceId.2", volume, "ResourceId.3", routes,
		"Tag.1.Key", "team", "Tag.1.Value", "Café").OK()
	c.REST("s3", http.MethodPut, "/untagged", "").OK()
	c.REST("s3", http.MethodPut, "/photos", "").OK()
	c.REST("s3", http.MethodPut, "/photos?tagging=",
		"<Tagging><TagSet><Tag><Key>team</Key><Value>Café</Value></Tag></TagSet></Tagging>").OK()
	const tags = `"Tags": [{"Key": "team", "Value": "Café"}]}`
	c.JSON("ssm:PutParameter", `{"Name": "/shop/port", "Type": "String", "Value": "hunter", `+tags).OK()
	c.JSON("secretsmanager:CreateSecret", `{"Name": "shop/db", `+tags).OK()
	key := c.JSON("kms:CreateKey", `{"Tags": [{"TagKey": "team", "TagValue": "Café"}]}`).OK().Field("KeyId")
	c.JSON("kms:CreateAlias", `{"AliasName": "alias/shop", "TargetKeyId": "`+key+`"}`).OK()
	s3Only := servicetest.Policy(`"Effect": "Allow", "Action": "s3:ListAllMyBuckets", "Resource": "*"`)
	for _, call := range [][]string{{"CreateUser", "UserName", "ann"},
		{"CreatePolicy", "PolicyName", "files", "PolicyDocument", s3Only},
		{"CreateInstanceProfile", "InstanceProfileName", "web"},
		{"CreateVirtualMFADevice", "VirtualMFADeviceName", "phone"}} {
		c.Query("iam:"+call[0], append(call[1:], "Tags.member.1.Key", "team", "Tags.member.1.Value", "Café")...).OK()
	}

	b := s.Login(c)
	found := searchFor(b, "team=cafe").Has("Results: 11", "web Instance profile").Lacks(incomplete)
	for _, name := range []string{hostile, volume, routes, "photos", "/shop/port", "shop/db",
		"alias/shop", "ann", "files"} {
		found.Click(name).Is(http.StatusOK).Has(name)
	}
	found.Fill("Type", "Bucket").Press("Search").Has("Results: 1", "photos Bucket team=Café")
	searchFor(b, volume).Has("Found by " + volume + " Volume")
	searchFor(b, described.Field("ipAddress")).Has(id+" Instance", "Network interface")
	searchFor(b, "SHOP db").Has("shop/db Secret").Lacks("/shop/port")
	searchFor(b, "hunter").Has("Nothing matches")

	limited := s.Login(c.AddUser("limited", s3Only))
	searchFor(limited, "cafe").Has("Nothing matches", incomplete, "not allowed to list these types: Instance, Image",
		"need the permission tag:GetResources: Bucket.")
	searchFor(limited, "photos").Has("photos Bucket")

	other := s.Login(s.Other)
	for _, words := range []string{"team=cafe", id, key, "photos"} {
		searchFor(other, words).Has("Nothing matches").Lacks("Tenant's instance")
	}
	other.Get("/search?q=n1&type=Node").Is(http.StatusNotFound)

	operator := s.Operator()
	searchFor(operator, "team=cafe").Has("Results: 1", "Tenant's instance first").Click(hostile).Has("Node n1")
	searchFor(operator, described.Field("ipAddress")).Has(id)
	searchFor(operator, "n1").Has("Found by n1 Node")
}

func TestSearchFindsOtherServices(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	b := s.Login(s.Root)
	zone := b.Get("/hosted-zones/create").Fill("Domain name", "example.com").Press("Create")
	searchFor(b, "shop").Has("Nothing matches") // the later searches start from the cache
	for _, form := range []string{"/queues/create", "/topics/create", "/event-rules/create-bus", "/log-groups/create",
		"/commands/documents/create"} {
		b.Get(form).Fill("Name", "shop").Press("Create")
	}
	s.Root.JSON("events:PutRule",
		`{"Name": "shop", "EventBusName": "shop", "EventPattern": "{\"source\": [\"a\"]}"}`).OK()
	volume := s.Root.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "Size", "1").OK().Field("volumeId")
	arn := func(service, resource string) string {
		return "arn:aws:" + service + ":test-1:" + s.Root.Account + ":" + resource
	}
	arns := []string{arn("sqs", "shop"), arn("sns", "shop"), arn("events", "event-bus/shop"),
		arn("events", "rule/shop/shop"),
		arn("logs", "log-group:shop"), arn("ssm", "document/shop"), arn("ec2", "volume/"+volume),
		"arn:aws:route53:::hostedzone/" + path.Base(zone.URL)}
	s.Root.JSON("tagging:TagResources", `{"Tags": {"team": "blue"}, "ResourceARNList": ["`+strings.Join(arns,
		`", "`)+`"]}`).OK()
	changeRecord := func(action string) {
		s.Root.REST("route53", http.MethodPost, "/2013-04-01/hostedzone/"+path.Base(zone.URL)+"/rrset",
			"<ChangeResourceRecordSetsRequest><ChangeBatch><Changes><Change><Action>"+action+"</Action><ResourceRecordSet>"+
				"<Name>*.www.example.com</Name><Type>A</Type><TTL>60</TTL><ResourceRecords><ResourceRecord>"+
				"<Value>192.0.2.7</Value></ResourceRecord></ResourceRecords></ResourceRecordSet></Change></Changes>"+
				"</ChangeBatch></ChangeResourceRecordSetsRequest>").OK()
	}
	changeRecord("CREATE")
	for _, b := range []*consoletest.Browser{b, s.Login(s.ReadOnlyUser())} {
		searchFor(b, "team=blue").Has("Results: 8", "Queue", "Topic", "Event bus", "Event rule", "Document").
			Lacks("Not everything")
		for _, arn := range arns {
			searchFor(b, arn).Has("Results: 1")
		}
		searchFor(b, "192.0.2.7").Has("Results: 1").Click("*.www.example.com").Has("192.0.2.7")
	}
	changeRecord("DELETE")
	searchFor(b, "192.0.2.7").Has("Nothing matches")
}

func TestSearchNamesItsLimits(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	for n := range 203 {
		s.Root.JSON("ssm:PutParameter", fmt.Sprintf(`{"Name": "/many/%03d", "Type": "String", "Value": "x"}`, n)).OK()
	}
	b := s.Login(s.Root)
	searchFor(b, "/many").Has("the first 200 of 203")
	s.Root.JSON("ssm:AddTagsToResource",
		`{"ResourceType": "Parameter", "ResourceId": "/many/202", "Tags": [{"Key": "team", "Value": "blue"}]}`).OK()
	for _, b := range []*consoletest.Browser{b, s.Login(s.Root)} {
		searchFor(b, "team=blue").Has("Results: 1", "/many/202").Lacks("Not everything")
	}
}

func TestListsMatchWordsAndIgnoreAccents(t *testing.T) {
	t.Parallel()
	s := consoletest.New(t)
	image := s.Equip()
	for _, name := range []string{"zebra", "Éclair", "Café web"} {
		id := s.RunningInstance(image)
		volume := s.Root.Query("ec2:CreateVolume", "AvailabilityZone", "test-1a", "Size", "1").OK().Field("volumeId")
		s.Root.Query("ec2:CreateTags", "ResourceId.1", id, "Tag.1.Key", "Name", "Tag.1.Value", name).OK()
		s.Root.Query("ec2:CreateTags", "ResourceId.1", volume, "Tag.1.Key", "Name", "Tag.1.Value", name+" data").OK()
	}
	b := s.Login(s.Root)
	for list, word := range map[string]string{"/instances?sort=name": "running", "/volumes?sort=volume": "data"} {
		b.Get(list+"&q=web+test-1a+cafe+"+word).Has("Café web", "1–1 of 1")
		b.Get(list + "&q=web+zebra").Has("Nothing matches")
		sorted := b.Get(list + "&q=" + word).Text("tbody")
		if !regexp.MustCompile(`(?s)Café.*Éclair.*zebra`).MatchString(sorted) {
			t.Errorf("%s by name: %s", list, sorted)
		}
	}
}
