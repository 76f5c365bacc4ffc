package s3

import (
	"net/http"
	"strings"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// withOldPolicy returns the requesters of a site whose bucket demo has a migrated policy of release 0.7.
func withOldPolicy(t *testing.T, block publicAccess, statements ...string) (me, other, anonymous requester) {
	t.Helper()
	me, other, anonymous = newRequesters(t)
	stored := map[string]string{"policy": policyText(statements...), publicAccessSetting: block.text()}
	if err := me.site.Store.CreateBucket(t.Context(), "demo", myAccount, stored, nil); err != nil {
		t.Fatal(err)
	}
	var texts [2]string
	for i := range texts {
		if err := MigratePolicies(t.Context(), me.site.Store); err != nil {
			t.Fatal(err)
		}
		texts[i] = me.expect("200", "GET /demo?policy", "")
	}
	if _, err := parseBucketPolicy("demo", texts[0]); err != nil || texts[1] != texts[0] {
		t.Errorf("the policy became %s and then %s: %v", texts[0], texts[1], err)
	}
	return me, other, anonymous
}

func toAll(effect, condition string) string {
	return statementText(effect, `"*"`, "PutObject", demoObjects, condition)
}

func TestOldConditionsAdmitNobodyNew(t *testing.T) {
	t.Parallel()
	const (
		client    = `{"aws:SourceIp": "192.0.2.0/24"}` // that of all requests
		elsewhere = `{"aws:SourceIp": "198.51.100.0/24"}`
		ofOther   = `{"aws:PrincipalAccount": "` + otherAccount + `"}`
		signed    = `{"aws:PrincipalAccount": "*"}`
	)
	for _, tt := range []struct {
		effect, condition string
		restricted        bool
		want              string // who may write
	}{
		{"Allow", `"IpAddress": ` + client, false, "other anonymous"},
		{"Allow", `"IpAddress": ` + client, true, "other anonymous"},
		{"Allow", `"IpAddress": ` + client + `, "StringEquals": {"aws:SourceVpce": "vpce-1"}`, false, "endpoint"},
		{"Allow", `"IpAddressIfExists": ` + elsewhere, false, ""},
		{"Allow", `"NotIpAddress": ` + client, false, ""},
		{"Allow", `"NotIpAddress": ` + elsewhere, false, "other endpoint anonymous"},
		{"Deny", `"IpAddress": ` + client, false, ""},
		{"Deny", `"NotIpAddress": ` + client, false, "other endpoint anonymous"},
		{"Deny", `"NotIpAddress": ` + elsewhere, false, ""},
		{"Allow", `"StringLike": ` + signed, false, "other endpoint"},
		{"Deny", `"StringNotLike": ` + signed, false, "other endpoint"},
		{"Deny", `"StringEqualsIfExists": ` + ofOther, false, ""},
		{"Allow", `"StringEquals": ` + ofOther, false, "other endpoint"},
		{"Allow", `"StringEquals": ` + ofOther, true, ""}, // it counted as public
	} {
		statements := []string{toAll(tt.effect, tt.condition)}
		if tt.effect == "Deny" {
			statements = append(statements, toAll("Allow", ""))
		}
		_, other, anonymous := withOldPolicy(t, publicAccess{RestrictPublicBuckets: tt.restricted}, statements...)
		endpoint := other
		endpoint.prepare = func(r *http.Request) *http.Request { return throughEndpoint(r, cloud.AnyEndpointPolicy) }
		var got []string
		for i, r := range []requester{other, endpoint, anonymous} {
			if r.send("PUT /demo/k", "").Code == http.StatusOK {
				got = append(got, []string{"other", "endpoint", "anonymous"}[i])
			}
		}
		if strings.Join(got, " ") != tt.want {
			t.Errorf("%s if %s, restricted %t: %q may write, want %q", tt.effect, tt.condition, tt.restricted, got, tt.want)
		}
	}
}

// Release 0.7 accepted ${ only as a JSON escape.
func TestOldVariablesOnlyDeny(t *testing.T) {
	t.Parallel()
	const (
		own      = `"arn:aws:s3:::demo/\u0024{aws:PrincipalAccount}/*"`
		literal  = "PUT /demo/%24%7Baws%3APrincipalAccount%7D/k"
		expanded = "PUT /demo/" + otherAccount + "/k"
	)
	_, other, _ := withOldPolicy(t, publicAccess{}, statementText("Allow", toOther, "PutObject", own, ""))
	other.expect(forbidden, expanded, "")
	other.expect("200", literal, "")

	deny := statementText("Deny", toOther, "PutObject", own, "")
	_, other, _ = withOldPolicy(t, publicAccess{}, toAll("Allow", ""), deny)
	other.expect(forbidden, expanded, "")
	other.expect(forbidden, literal, "")
	other.expect("200", "PUT /demo/k", "")

	_, other, _ = withOldPolicy(t, publicAccess{}, toAll("Allow", ""), strings.Replace(deny, "Resource", "NotResource", 1))
	other.expect(forbidden, expanded, "")
}

func TestOldDenialsCoverNewerFeatures(t *testing.T) {
	t.Parallel()
	me, _, _ := withOldPolicy(t, publicAccess{}, toAll("Deny", ""),
		statementText("Deny", `"*"`, "PutBucketTagging", demoARN, ""))
	if me.site.AcceptsFlowLog(t.Context(), store.Rx{}, myAccount, "demo", "k") {
		t.Error("the bucket accepts flow logs")
	}
	if err := me.site.DeliverExport(t.Context(), myAccount, "demo", "k", strings.NewReader("x")); err == nil {
		t.Error("the bucket accepts exports")
	}
	const tags, mine = " /v20180820/tags/arn%3Aaws%3As3%3A%3A%3Ademo", "X-Amz-Account-Id: " + myAccount
	me.expect(forbidden, "DELETE"+tags+"?tagKeys=a", "", mine)
	me.expect("200", "GET"+tags, "", mine)
}

func TestOldPolicyKeepsItsText(t *testing.T) {
	t.Parallel()
	const toRoot = `{"AWS": "arn:aws:iam::222222222222:root"}` // a bare account would be shown as this
	statement := statementText("Allow", toRoot, "GetObject", demoObjects, `"Bool": {"aws:SecureTransport": true}`)
	me, _, _ := withOldPolicy(t, publicAccess{}, statement)
	me.expectText(policyText(statement), "GET /demo?policy")
}
