package s3

import (
	"context"
	"crypto/tls"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"eucad/api/sigv4"
	"eucad/store/cloud"
	"eucad/store/object"
)

const (
	demoARN     = `"arn:aws:s3:::demo"`
	demoObjects = `"arn:aws:s3:::demo/*"`
	toOther     = `{"AWS": "` + otherAccount + `"}`
)

func statementText(effect, principal, action, resource, condition string) string {
	return `{"Effect": "` + effect + `", "Principal": ` + principal + `, "Action": "s3:` + action + `", "Resource": ` +
		resource + `, "Condition": {` + condition + `}}`
}

func policyText(statements ...string) string {
	return `{"Version": "2012-10-17", "Statement": [` + strings.Join(statements, ",\n") + `]}`
}

func (r requester) setPolicy(statements ...string) {
	r.t.Helper()
	r.expect("204", "PUT /demo?policy", policyText(statements...))
}

func (r requester) setOwnership(want, mode string) {
	r.t.Helper()
	r.expect(want, "PUT /demo?ownershipControls", "<C><Rule><ObjectOwnership>"+mode+"</ObjectOwnership></Rule></C>")
}

func TestPolicyValidation(t *testing.T) {
	t.Parallel()
	me, _, anonymous := newRequesters(t)
	me.expect("200", "PUT /demo", "")
	deny := func(action, resource, condition string) string {
		return policyText(statementText("Deny", `"*"`, action, resource, condition))
	}
	valid := deny("DeleteObject", demoObjects, "")
	for text, want := range map[string]string{
		deny("DeleteObject", demoARN, ""):                               "does not apply to any resource",
		deny("ListBucket", demoObjects, ""):                             "does not apply to any resource",
		deny("DeleteObjects", demoObjects, ""):                          "invalid action: s3:DeleteObjects (statement 1",
		deny("*", `"arn:aws:s3:::else/*"`, ""):                          "invalid resource",
		deny("*", demoObjects, `"Bool": {"aws:SecureTransprt": false}`): "invalid condition key",
		deny("GetObject", demoObjects, `"Null": {"s3:prefix": true}`):   "Conditions do not apply",
		"\n" + valid:     "line 1, column 1: the policy begins with a line break",
		"\uFEFF" + valid: "byte order mark",

		strings.Replace(valid, "]}", ",\n]}", 1): "trailing comma",
	} {
		if got := me.expect("400 MalformedPolicy", "PUT /demo?policy", text); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
	me.expect("404 NoSuchBucketPolicy", "GET /demo?policyStatus", "")
	me.setPolicy(statementText("Allow", `{"Service": "delivery.logs.amazonaws.com"}`, "PutObject", demoObjects,
		`"ArnLike": {"aws:SourceArn": "arn:aws:logs:*:111111111111:*"}`))
	me.expectText("<IsPublic>false<", "GET /demo?policyStatus")

	from := func(cidr string) string {
		return statementText("Allow", `"*"`, "GetObject", demoObjects, `"IpAddress": {"aws:SourceIp": "`+cidr+`"}`)
	}
	me.expect("200", "PUT /demo/k", "data")
	me.expect(forbidden, "PUT /demo?policy", policyText(from("0.0.0.0/0")))
	me.setPolicy(from("192.0.2.0/24"))
	anonymous.expectText("data", "GET /demo/k")
	inVPC := anonymous // a tenant's private address that happens to be in the range
	inVPC.prepare = func(r *http.Request) *http.Request {
		return throughEndpoint(r, cloud.AnyEndpointPolicy)
	}
	inVPC.expect(forbidden, "GET /demo/k", "")
	me.expect("204", "DELETE /demo?publicAccessBlock", "")
	me.setPolicy(from("0.0.0.0/0"))
	me.expectText("<IsPublic>true<", "GET /demo?policyStatus")
	anonymous.expectText("data", "GET /demo/k")
	me.expect("200", "PUT /demo?publicAccessBlock", "<C><RestrictPublicBuckets>true</RestrictPublicBuckets></C>")
	anonymous.expect(forbidden, "GET /demo/k", "")
}

func TestConditionKeys(t *testing.T) {
	t.Parallel()
	me, other, _ := newRequesters(t)
	me.expect("200", "PUT /demo", "")
	me.expect("200", "PUT /demo/open", "", "X-Amz-Tagging: class=open")
	me.expect("200", "PUT /demo/closed", "")

	me.setPolicy(statementText("Deny", `"*"`, "*", demoObjects, `"NumericLessThan": {"s3:TlsVersion": 1.3}`),
		statementText("Deny", `"*"`, "*", demoObjects, `"Bool": {"aws:SecureTransport": false}`))
	me.expect(forbidden, "GET /demo/open", "")
	for version, want := range map[uint16]string{tls.VersionTLS12: forbidden, tls.VersionTLS13: "200"} {
		secure := me
		secure.prepare = func(r *http.Request) *http.Request { r.TLS = &tls.ConnectionState{Version: version}; return r }
		secure.expect(want, "GET /demo/open", "")
	}

	me.setPolicy(
		statementText("Allow", toOther, "GetObject", demoObjects, `"StringEquals": {"s3:ExistingObjectTag/class": "open"}`),
		statementText("Allow", toOther, "ListBucket", demoARN, `"StringLike": {"s3:prefix": "${aws:userid}/*"}`),
		statementText("Allow", toOther, "PutObject", `"arn:aws:s3:::demo/${aws:PrincipalAccount}/*"`,
			`"StringEquals": {"s3:x-amz-acl": "bucket-owner-full-control"}`))
	const own, full = "/demo/" + otherAccount + "/k", "X-Amz-Acl: bucket-owner-full-control"
	other.expect("200", "GET /demo/open", "")
	other.expect(forbidden, "GET /demo/closed", "")
	other.expect("200", "GET /demo?prefix="+otherAccount+"/", "")
	other.expect(forbidden, "GET /demo?prefix=", "")
	other.expect("200", "PUT "+own, "", full)
	other.expect(forbidden, "PUT "+own, "")
	other.expect(forbidden, "PUT "+own, "", full, "X-Amz-Tagging: class=open")
	other.expect(forbidden, "PUT /demo/k", "", full)
	id := regexp.MustCompile(`<UploadId>(.*)</`).FindStringSubmatch(other.expect("200", "POST "+own+"?uploads", "", full))
	other.expect("200", "PUT "+own+"?partNumber=1&uploadId="+strings.Split(id[1], "<")[0], "part")
}

func TestGrants(t *testing.T) {
	t.Parallel()
	me, other, anonymous := newRequesters(t)
	const readForOther = `X-Amz-Grant-Read: id="` + otherAccount + `"`
	me.expect("400 InvalidBucketAclWithObjectOwnership", "PUT /demo", "", readForOther)
	me.expect("400 InvalidBucketAclWithBlockPublicAccessError", "PUT /demo", "", "X-Amz-Acl: public-read",
		"X-Amz-Object-Ownership: ObjectWriter")
	me.expect("200", "PUT /demo", "")
	me.expect("400 AccessControlListNotSupported", "PUT /demo/k", "", readForOther)
	me.setOwnership("200", objectWriter)
	me.expect("200", "PUT /demo/k", "data")
	requests := map[permission][2]string{permRead: {"GET /demo", "GET /demo/k"}, permWrite: {"PUT /demo/new"},
		permReadACP: {"GET /demo?acl", "GET /demo/k?acl"}, permWriteACP: {"PUT /demo?acl", "PUT /demo/k?acl"}}
	for i, resource := range []string{"/demo", "/demo/k"} {
		for _, granted := range permissions {
			for needed, request := range requests {
				if request[i] == "" {
					continue
				}
				me.expect("200", "PUT "+resource+"?acl", "", granted.header()+": id="+otherAccount)
				want := map[bool]string{true: "200", false: forbidden}[granted == needed || granted == permFull]
				me.as(thirdAccount).expect(forbidden, request[i], "", "X-Amz-Acl: private")
				other.expect(want, request[i], "", "X-Amz-Acl: private")
			}
		}
		me.expect("200", "PUT "+resource+"?acl", "", "X-Amz-Acl: private")
	}

	me.expect("200", "PUT /demo/k?acl", "", readForOther)
	document := me.expect("200", "GET /demo/k?acl", "")
	me.expect("200", "PUT /demo?acl", document)
	other.expect("200", "GET /demo", "")
	me.setOwnership("400 InvalidBucketAclWithObjectOwnership", ownerEnforced)
	me.expect("400 MalformedACLError", "PUT /demo?acl", strings.Replace(document, "READ", "ALL", 1))
	me.expect("400 UnexpectedContent", "PUT /demo?acl", document, readForOther)
	me.expect("400 MissingSecurityHeader", "PUT /demo?acl", "")
	me.expect("400 InvalidRequest", "PUT /demo?acl", "", readForOther, "X-Amz-Acl: private")
	me.expect("400 InvalidArgument", "PUT /demo?acl", "", "X-Amz-Grant-Read: id=me")
	me.expect(forbidden, "PUT /demo?acl", "", "X-Amz-Grant-Read: uri="+allUsers)

	me.expect("204", "DELETE /demo?publicAccessBlock", "")
	me.expect("200", "PUT /demo?acl", "", "X-Amz-Acl: public-read")
	anonymous.expect("404 NoSuchKey", "GET /demo/missing", "")
	anonymous.expect(forbidden, "GET /demo/k", "")
	me.expect("200", "PUT /demo?publicAccessBlock", "<C><IgnorePublicAcls>true</IgnorePublicAcls></C>")
	anonymous.expect(forbidden, "GET /demo/missing", "")
	other.expectText("data", "GET /demo/k")
}

func TestObjectOwnership(t *testing.T) {
	t.Parallel()
	me, other, _ := newRequesters(t)
	third := me.as(thirdAccount)
	const full = "X-Amz-Acl: bucket-owner-full-control"
	ownedBy := func(account string) string { return "<Owner><ID>" + account }
	me.expect("200", "PUT /demo", "", "X-Amz-Object-Ownership: ObjectWriter", "X-Amz-Grant-Write: id="+otherAccount)
	me.setPolicy(statementText("Allow", `{"AWS": "`+thirdAccount+`"}`, "GetObject", demoObjects, ""))
	me.expect("200", "PUT /demo/mine", "")
	other.expect(forbidden, "PUT /demo/mine", "")
	other.expect(forbidden, "DELETE /demo/mine", "")
	other.expect("200", "PUT /demo/k", "data")
	other.expectText("data", "GET /demo/k")
	me.expectText(ownedBy(otherAccount), "GET /demo?prefix=k")
	me.expect(forbidden, "GET /demo/k", "")
	me.expect(forbidden, "PUT /demo/copy", "", "X-Amz-Copy-Source: demo/k")
	third.expect(forbidden, "GET /demo/k", "")
	other.expect("200", "PUT /demo/shared", "", full)
	me.expectText(ownedBy(otherAccount), "GET /demo/shared?acl")

	me.setOwnership("200", ownerPreferred)
	other.expect("200", "PUT /demo/given", "", full)
	me.expectText(ownedBy(myAccount), "GET /demo/given?acl")
	other.expect(forbidden, "GET /demo/given", "")

	me.expect("200", "PUT /demo?acl", "", "X-Amz-Acl: private")
	me.setOwnership("200", ownerEnforced)
	me.expectText(ownedBy(myAccount), "GET /demo/k?acl")
	third.expectText("data", "GET /demo/k")
	other.expect(forbidden, "GET /demo/k", "")
}

// An object that replaces a public one between the check and the read is checked again.
func TestConfirmRead(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	me.expect("200", "PUT /demo", "", "X-Amz-Object-Ownership: ObjectWriter")
	me.expect("204", "DELETE /demo?publicAccessBlock", "")
	me.expect("200", "PUT /demo/k", "", "X-Amz-Acl: public-read")
	b, _ := me.site.Store.Bucket("demo")
	c := &call{s: me.site.Server, Request: new(http.Request).WithContext(t.Context())}
	if !c.allowed(b, "s3:GetObject", "k") || c.confirmRead(&object.Version{Name: "k", Meta: "{}"}) == nil {
		t.Error("want the public object allowed and its private replacement refused")
	}
}

func TestCreateAndListBuckets(t *testing.T) {
	t.Parallel()
	me, other, _ := newRequesters(t)
	for _, name := range []string{"aaa", "bbb", "ccc"} {
		me.expect("200", "PUT /"+name, "")
	}
	page := me.expect("200", "GET /?max-buckets=2", "")
	token := regexp.MustCompile(`<ContinuationToken>(\w+)`).FindStringSubmatch(page)
	if strings.Count(page, "<Name>") != 2 || token == nil {
		t.Fatal(page)
	}
	me.expectText("<Buckets><Bucket><Name>ccc<", "GET /?max-buckets=2&continuation-token="+token[1])
	me.expect("400 InvalidArgument", "GET /?max-buckets=0", "")
	me.expect("400 InvalidBucketName", "PUT /x-s3alias", "")
	me.expect("400 InvalidBucketName", "PUT /x-"+otherAccount+"-eucad-1-an", "")
	me.expect("200", "PUT /aaa/k", "data")
	me.expect("409 BucketAlreadyOwnedByYou", "PUT /aaa", "")
	me.site.Region = "us-east-1"
	me.expect("200", "PUT /aaa", "")
	me.expectText("data", "GET /aaa/k")
	other.expect("409 BucketAlreadyExists", "PUT /aaa", "")
}

func TestExpiredSession(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	me.site.Open = (&sigv4.Verifier{Session: func(context.Context, string, string) (sigv4.Credential, error) {
		return sigv4.Credential{}, sigv4.ErrExpiredToken
	}}).Open
	me.expect("400 ExpiredToken", "GET /", "", "X-Amz-Security-Token: old")
}
