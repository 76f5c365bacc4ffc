package s3

import (
	"net/http"
	"strings"
	"testing"

	"eucad/store"

	"eucad/store/cloud"
)

const myAccountHeader = "X-Amz-Account-Id: " + myAccount

func (r requester) setAccountBlock(setting string) {
	r.t.Helper()
	r.expect("200", "PUT "+accountBlockPath, "<PublicAccessBlockConfiguration><"+setting+">true</"+setting+
		"></PublicAccessBlockConfiguration>", "X-Amz-Account-Id: "+r.account)
}

func TestAccountBlockIsStored(t *testing.T) {
	t.Parallel()
	me, other, anonymous := newRequesters(t)
	const missing = "404 NoSuchPublicAccessBlockConfiguration"
	me.expect(missing, "GET "+accountBlockPath, "", myAccountHeader)
	me.setAccountBlock("BlockPublicPolicy")
	me.expect("400 MalformedXML", "PUT "+accountBlockPath, "<C>", myAccountHeader)
	for method := range accountOperations {
		other.expect(forbidden, method+" "+accountBlockPath, "<C/>", myAccountHeader)
		anonymous.expect(forbidden, method+" "+accountBlockPath, "<C/>", myAccountHeader)
	}
	me.expectText("<IgnorePublicAcls>false</IgnorePublicAcls><BlockPublicPolicy>true<", "GET "+accountBlockPath,
		myAccountHeader)
	other.expect(missing, "GET "+accountBlockPath, "", "X-Amz-Account-Id: "+otherAccount)
	me.expect("204", "DELETE "+accountBlockPath, "", myAccountHeader)
	me.expect(missing, "GET "+accountBlockPath, "", myAccountHeader)
}

func TestAccountBlockIsEnforced(t *testing.T) {
	t.Parallel()
	me, other, anonymous := newRequesters(t)
	const publicACL = "X-Amz-Acl: public-read"
	public := policyText(statementText("Allow", `"*"`, "GetObject", `"arn:aws:s3:::demo/by-policy"`, ""))
	me.expect("200", "PUT /demo", "", "X-Amz-Object-Ownership: ObjectWriter")
	me.expect("200", "PUT /demo?publicAccessBlock", "<C/>")
	me.expect("200", "PUT /demo/by-policy", "")
	me.expect("200", "PUT /demo/by-acl", "", publicACL)
	me.expect("204", "PUT /demo?policy", public)

	// check expects exactly the requests that the setting covers to be refused.
	check := func(setting string) {
		t.Helper()
		want := func(blockedBy, otherwise string) string {
			if setting == blockedBy {
				return forbidden
			}
			return otherwise
		}
		me.expect(want("BlockPublicAcls", "200"), "PUT /demo/new", "", publicACL)
		me.expect(want("BlockPublicAcls", "200"), "PUT /demo?acl", "", publicACL)
		anonymous.expect(want("IgnorePublicAcls", "200"), "GET /demo/by-acl", "")
		anonymous.expect(want("IgnorePublicAcls", "200"), "GET /demo", "")
		me.expect(want("BlockPublicPolicy", "204"), "PUT /demo?policy", public)
		anonymous.expect(want("RestrictPublicBuckets", "200"), "GET /demo/by-policy", "")
		other.expect(want("RestrictPublicBuckets", "200"), "GET /demo/by-policy", "")
	}
	for _, setting := range []string{"BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy",
		"RestrictPublicBuckets"} {
		other.setAccountBlock(setting)
		check("")
		me.setAccountBlock(setting)
		check(setting)
		me.expectText("<"+setting+">false<", "GET /demo?publicAccessBlock")
		me.expect("204", "DELETE "+accountBlockPath, "", myAccountHeader)
	}

	// The account's block cannot loosen the bucket's.
	me.setAccountBlock("BlockPublicAcls")
	me.expect("200", "PUT /demo?publicAccessBlock", "<C><RestrictPublicBuckets>true</RestrictPublicBuckets></C>")
	anonymous.expect(forbidden, "GET /demo/by-policy", "")
}

func TestFlowLogsDoNotPassThroughTheCallersEndpoint(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	me.expect("200", "PUT /demo", "")
	r := throughEndpoint(new(http.Request).WithContext(t.Context()),
		`{"Statement": {"Effect": "Deny", "Principal": "*", "NotAction": "ec2:*", "Resource": "*"}}`)
	if !me.site.AcceptsFlowLog(r.Context(), store.Rx{}, myAccount, "demo", "k") {
		t.Error("the policy of an endpoint for EC2 stops the delivery of flow logs")
	}
}

func TestFlowLogsObeyDeny(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	accepts := func() bool { return me.site.AcceptsFlowLog(t.Context(), store.Rx{}, myAccount, "demo", "k") }
	if accepts() {
		t.Error("a missing bucket accepts flow logs")
	}
	me.expect("200", "PUT /demo", "")
	for condition, want := range map[string]bool{
		`"Bool": {"aws:SecureTransport": false}`:                                         true,
		`"StringNotEquals": {"s3:x-amz-acl": "bucket-owner-full-control"}`:               true,
		`"ArnNotLike": {"aws:SourceArn": "arn:aws:logs:eucad-1:` + myAccount + `:*"}`:    true,
		`"StringNotEquals": {"aws:PrincipalServiceName": "delivery.logs.amazonaws.com"}`: true,
		`"StringEquals": {"aws:SourceAccount": "` + myAccount + `"}`:                     false,
	} {
		me.setPolicy(statementText("Deny", `"*"`, "PutObject", demoObjects, condition))
		if got := accepts(); got != want {
			t.Errorf("Deny if %s: accepted = %v, want %v", condition, got, want)
		}
	}
}

func TestExportsObeyDeny(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	export := func() error {
		return me.site.DeliverExport(t.Context(), myAccount, "demo", "k", strings.NewReader("x"))
	}
	me.expect("200", "PUT /demo", "")
	for condition, want := range map[string]string{
		`"Bool": {"aws:SecureTransport": false}`:                           "",
		`"Bool": {"aws:ViaAWSService": false}`:                             "",
		`"StringNotEquals": {"aws:PrincipalAccount": "` + myAccount + `"}`: "",
		`"StringEquals": {"aws:PrincipalAccount": "` + myAccount + `"}`:    "AccessDenied",
		``: "AccessDenied",
	} {
		me.setPolicy(statementText("Deny", `"*"`, "PutObject", demoObjects, condition))
		if err := export(); cloud.FaultCode(err) != want || want == "" && err != nil {
			t.Errorf("Deny if %s: error = %v, want %q", condition, err, want)
		}
	}
}
