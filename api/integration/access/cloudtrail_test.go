package access

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"eucad/api/admin"
	"eucad/api/cloudtrail/wire"
	"eucad/api/query"
	"eucad/api/service/servicetest"
	"eucad/roles/config"
	"eucad/roles/sim"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

const lookupEvents = "cloudtrail:LookupEvents"

func attribute(key, value string) string {
	return fmt.Sprintf(`"LookupAttributes": [{"AttributeKey": %q, "AttributeValue": %q}]`, key, value)
}

// lookUp returns the events of all pages, which are small.
func lookUp(c *servicetest.Client, members ...string) (all []wire.Event) {
	for token := ""; ; {
		var out wire.LookupEventsOutput
		paging := fmt.Sprintf(`"MaxResults": 3, "NextToken": %q`, token)
		c.JSON(lookupEvents, "{"+strings.Join(append(members, paging), ", ")+"}").Decode(&out)
		all = append(all, out.Events...)
		if token = query.Val(out.NextToken); token == "" {
			return all
		}
	}
}

// A trailSite has a node, and an instance of Root.
type trailSite struct {
	*servicetest.Site
	t        *testing.T
	instance string
}

// tick lets the cloud settle, and gives the next records another time.
func (s *trailSite) tick() { time.Sleep(10 * time.Second) }

func (s *trailSite) operate(method, path string) []byte {
	s.t.Helper()
	w, r := httptest.NewRecorder(), httptest.NewRequest(method, path, nil)
	caller := admin.ConsoleCaller{Session: marker, Address: marker, UserAgent: marker, Person: marker}
	s.FrontEnd().Admin().ServeHTTP(w, r.WithContext(admin.FromConsole(s.t.Context(), caller)))
	if w.Code != http.StatusOK {
		s.t.Fatalf("%s %s: %s", method, path, w.Body)
	}
	s.tick()
	return w.Body.Bytes()
}

// expect compares a lookup, without its own records, with words of the form ACTION/USER.
func (s *trailSite) expect(c *servicetest.Client, want string, members ...string) []wire.Event {
	s.t.Helper()
	events := slices.DeleteFunc(lookUp(c, members...), func(e wire.Event) bool { return *e.EventName == "LookupEvents" })
	var got []string
	for _, e := range events {
		got = append(got, *e.EventName+"/"+query.Val(e.Username))
		if record := *e.CloudTrailEvent; strings.Contains(record, marker) || strings.Contains(record, "errorMessage") {
			s.t.Errorf("a record has what only operators may see: %s", record)
		}
	}
	if strings.Join(got, " ") != want {
		s.t.Fatalf("%s finds %q, want %q", members, got, want)
	}
	return events
}

// expectAudit compares the actions that the operator's search finds.
func (s *trailSite) expectAudit(want, search string) {
	s.t.Helper()
	var found admin.Calls
	s.Must(json.Unmarshal(s.operate("GET", "/audit?last=99&"+search), &found))
	var got []string
	for _, e := range found.Records {
		got = append(got, e.Name)
	}
	if strings.Join(got, " ") != want {
		s.t.Errorf("the search %s finds %q, want %q", search, got, want)
	}
}

func TestLookupEvents(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &trailSite{Site: servicetest.New(t), t: t}
		_, err := s.AddHosts(t.Context(), sim.HostOptions{Node: sim.Node(marker, "test-1a",
			cloud.Capacity{CPUs: 8, MemoryMiB: 8192, DiskGiB: 100}, config.Default().Overcommit)})
		s.Must(err)
		image, _, err := s.AddImage(t.Context(), s.Root.Account, "image", 1)
		s.Must(err)
		s.instance = s.Root.Query("ec2:RunInstances", "ImageId", image.ID, "InstanceType", "t2.nano", "MinCount", "1",
			"MaxCount", "1").OK().Field("instanceId")
		s.tick()
		s.checkAttributes()
		s.checkRefusals()
		s.checkOutsiders()
		s.checkOperator()
		s.checkReuse()
	})
}

func (s *trailSite) checkAttributes() {
	ann := s.Root.AddUser("ann", servicetest.Policy(`"Effect": "Allow", "Action": "ec2:CreateTags", "Resource": "*"`))
	ann.Query("ec2:CreateTags", "ResourceId.1", s.instance, "Tag.1.Key", "k", "Tag.1.Value", marker).OK()
	s.tick()
	at := time.Now().Unix()
	ann.Query("ec2:TerminateInstances", "InstanceId.1", s.instance).Fails("UnauthorizedOperation")
	s.tick()
	s.Root.Query("ec2:DescribeInstances", "InstanceId.1", s.instance).OK()
	s.tick()
	s.Root.REST("s3", "PUT", "/data", "").OK()
	s.Root.REST("s3", "PUT", "/data/object", "a data event").OK()
	s.tick()

	const anns = "TerminateInstances/ann CreateTags/ann"
	const changes = anns + " RunInstances/root"
	s.expect(s.Root, "CreateBucket/root DescribeInstances/root "+changes)
	events := s.expect(s.Root, changes, attribute("ResourceName", s.instance))
	s.expect(s.Root, changes, attribute("ResourceType", "AWS::EC2::Instance"))
	s.expect(s.Root, "CreateBucket/root", attribute("ResourceName", "data"))
	s.expect(s.Root, "CreateBucket/root", attribute("EventSource", "s3.amazonaws.com"))
	s.expect(s.Root, "CreateBucket/root "+changes, attribute("ReadOnly", "false"))
	s.expect(s.Root, "DescribeInstances/root", attribute("ReadOnly", "true"))
	s.expect(s.Root, anns, attribute("Username", "ann"))
	s.expect(s.Root, anns, attribute("AccessKeyId", ann.KeyID))
	s.expect(s.Root, "CreateTags/ann", attribute("EventName", "CreateTags"))
	s.expect(s.Root, "CreateTags/ann", attribute("EventId", *events[1].EventId))
	s.expect(s.Root, "TerminateInstances/ann", fmt.Sprintf(`"StartTime": %d, "EndTime": %[1]d`, at))
	s.expect(s.Root, "", `"EventCategory": "insight"`)
	s.expect(s.Other, "")
	s.expect(s.Other, "", attribute("EventId", *events[1].EventId))
	s.Root.JSON(lookupEvents, "{"+attribute("EventName", "TerminateInstances")+"}").OK(`"ReadOnly":"false"`,
		`"ResourceName":"`+s.instance, `"ResourceType":"AWS::EC2::Instance"`, `\"errorCode\":\"UnauthorizedOperation\"`)

	ann.JSON(lookupEvents, "{}").Fails("AccessDeniedException", "cloudtrail:LookupEvents")
	for _, policy := range []string{"ReadOnlyAccess", "AWSCloudTrail_ReadOnlyAccess", "SecurityAudit"} {
		user := s.Other.AddUser(policy)
		s.Other.Query("iam:AttachUserPolicy", "UserName", policy, "PolicyArn", "arn:aws:iam::aws:policy/"+policy).OK()
		user.JSON(lookupEvents, "{}").OK()
	}
}

func (s *trailSite) checkRefusals() {
	token := `"NextToken": "` + s.Root.JSON(lookupEvents, `{"MaxResults": 1}`).OK().Field("NextToken") + `"`
	name := `{"AttributeKey": "EventName", "AttributeValue": "x"}`
	for code, inputs := range map[string][]string{
		"InvalidLookupAttributesException": {attribute("Colour", "red"), attribute("ReadOnly", "yes"),
			attribute("Username", ""), attribute("Username", strings.Repeat("x", 2001)), `"LookupAttributes": [{}]`,
			`"LookupAttributes": [` + name + "," + name + "]"},
		"InvalidTimeRangeException":     {`"StartTime": 2, "EndTime": 1`, `"EndTime": -1`},
		"InvalidMaxResultsException":    {`"MaxResults": 0`, `"MaxResults": 51`},
		"InvalidEventCategoryException": {`"EventCategory": "data"`},
		"InvalidNextTokenException": {`"NextToken": "x"`, token + `, "StartTime": 1`,
			token + ", " + attribute("ReadOnly", "true")},
	} {
		for _, input := range inputs {
			s.Root.JSON(lookupEvents, "{"+input+"}").Fails(code)
		}
	}
	s.Other.JSON(lookupEvents, "{"+token+"}").Fails("InvalidNextTokenException")
	if r := s.Root.JSON("cloudtrail:CreateTrail", "{}"); !strings.Contains(r.Body, "not supported") {
		s.t.Errorf("CreateTrail = %s", r.Body)
	}
	s.Root.REST("cloudtrail", "POST", "/", "{}", "Content-Type", "application/x-amz-json-1.1",
		"X-Amz-Target", "CloudTrail_20131101.LookupEvents").OK(`"Events"`) // as the SDK for Go names it

	s.operate("POST", "/accounts/second/limits?set="+cloud.QuotaRequests+"=1")
	for range 10 {
		s.Other.JSON(lookupEvents, "{}").OK()
	}
	s.Other.JSON(lookupEvents, "{}").Fails("ThrottlingException")
}

func (s *trailSite) checkOutsiders() {
	role := addRole(s.Root, "r", trusts(s.Other.Account), allowDescribe)
	s.tick()
	after := fmt.Sprint(`"StartTime": `, time.Now().Unix())
	outsider := s.Other.AddUser(marker, servicetest.Policy(authzAllowAll))
	outsider.REST("s3", "DELETE", "/data", "").Fails("AccessDenied")
	forger := *s.Root
	forger.Secret = "wrong"
	forger.Query("ec2:DeleteVpc", "VpcId", "vpc-0123abcd").Fails("AuthFailure")
	forger.REST("s3", "DELETE", "/data", "").Fails("SignatureDoesNotMatch")
	(&servicetest.Client{Site: s.Site}).REST("s3", "DELETE", "/data", "").Fails("AccessDenied")
	session := outsider.Session(assume(outsider, role))
	s.tick()
	session.Query("ec2:DescribeVpcs").OK()
	s.expect(s.Root, "DescribeVpcs/job AssumeRole/", after)
}

func (s *trailSite) checkOperator() {
	s.tick()
	since := fmt.Sprint(`"StartTime": `, time.Now().Unix())
	s.operate("POST", "/accounts/first/limits?set=vcpus=9&set=images=7")
	s.operate("POST", "/accounts/first/suspend?stop=true")
	s.operate("POST", "/accounts/"+s.Root.Account+"/resume")
	s.operate("POST", "/nodes/"+marker+"/cordon")
	s.Must(s.Stop())
	s.Must(s.Start(s.t.Context()))
	s.operate("POST", "/instances/"+s.instance+"/terminate")

	s.expectAudit("SuspendAccount", "account=first&action=Suspend*")
	s.expectAudit("", "account=second&action=Suspend*")
	s.expectAudit("SetLimits", "account=first&action=Set*")
	s.expectAudit("TerminateInstance", "account=first&action=*Instance")
	var got []string
	for _, e := range lookUp(s.Root, since, attribute("Username", "eucad:operator")) {
		got = append(got, *e.EventName)
		if strings.Contains(*e.CloudTrailEvent, marker) {
			s.t.Errorf("a record has what only operators may see: %s", *e.CloudTrailEvent)
		}
	}
	slices.Sort(got) // a command and its effect have the same second
	const want = "InstanceStopped InstanceTerminated ResumeAccount SetLimits SuspendAccount TerminateInstance"
	if strings.Join(got, " ") != want {
		s.t.Errorf("the tenant finds %q of the operator, want %q", got, want)
	}
	s.Root.JSON(lookupEvents, "{"+attribute("ResourceName", s.instance)+"}").OK(`"EventName":"TerminateInstance"`,
		"Stopped because its account is suspended", `"EventName":"RunInstances"`)
	s.Root.JSON(lookupEvents, "{"+attribute("EventName", "SetLimits")+"}").OK("vcpus=9,images=7")
	s.expect(s.Other, "", since)

	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		return ec2.Nodes.Put(ctx, tx, cloud.Node{Name: "silent", Zone: "test-1a"})
	}))
	for _, heard := range []bool{false, true} {
		s.Must(s.FrontEnd().Rescuer.Heard(s.t.Context(), "silent", heard))
		time.Sleep(time.Second)
	}
	s.expectAudit("NodeLost NodeReturned", "action=Node*&text=silent")
}

// checkReuse gives the ID of an account that has records to a new one.
func (s *trailSite) checkReuse() {
	s.Must(s.Write(s.t.Context(), func(ctx context.Context, tx store.Tx) error {
		a, _, err := store.Accounts.Find(ctx, tx, s.Root.Account)
		if err != nil {
			return err
		}
		a.Created = tx.Now()
		return store.Accounts.Put(ctx, tx, a)
	}))
	s.expect(s.Root, "", `"StartTime": 1`)
}
