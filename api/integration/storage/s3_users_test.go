package storage

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"eucad/api/service/servicetest"
	"eucad/store"
	"eucad/store/module/iam"
)

const s3Denied = "AccessDenied"

// s3Send sends a request such as "PUT /bucket?acl=" with pairs of header and value.
func s3Send(c *servicetest.Client, request, body string, headers ...string) *servicetest.Response {
	method, path, _ := strings.Cut(request, " ")
	return c.REST("s3", method, path, body, headers...)
}

// statement returns a statement on an S3 resource such as "demo/*", with further elements.
func statement(effect, action, resource string, more ...string) string {
	return strings.Join(append(more,
		fmt.Sprintf(`"Effect": %q, "Action": "s3:%s", "Resource": "arn:aws:s3:::%s"`, effect, action, resource)), ", ")
}

func s3Allow(action, resource string, more ...string) string {
	return statement("Allow", action, resource, more...)
}

func principal(arn string) string { return `"Principal": {"AWS": "` + arn + `"}` }

func arnOf(c *servicetest.Client, resource string) string {
	return "arn:aws:iam::" + c.Account + ":" + resource
}

func addUser(c *servicetest.Client, name string, statements ...string) *servicetest.Client {
	if len(statements) == 0 {
		return c.AddUser(name)
	}
	return c.AddUser(name, servicetest.Policy(statements...))
}

func setPolicy(c *servicetest.Client, statements ...string) *servicetest.Response {
	return s3Send(c, "PUT /demo?policy=", servicetest.Policy(statements...))
}

// newDemo starts a cloud whose first account has the object demo/k.
func newDemo(t *testing.T) *servicetest.Site {
	s := servicetest.New(t)
	s3Send(s.Root, "PUT /demo", "").OK()
	s3Send(s.Root, "PUT /demo/k", "data", "X-Amz-Tagging", "team=red").OK()
	return s
}

func signV2(c *servicetest.Client, text string) string {
	mac := hmac.New(sha1.New, []byte(c.Secret))
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// postForm uploads demo/posted as a browser does, with further pairs of field and value.
func postForm(c *servicetest.Client, fields ...string) *servicetest.Response {
	conditions := `{"bucket": "demo"}, {"key": "posted"}`
	for i := 0; i < len(fields); i += 2 {
		conditions += fmt.Sprintf(", {%q: %q}", fields[i], fields[i+1])
	}
	policy := base64.StdEncoding.EncodeToString(
		[]byte(`{"expiration": "2100-01-01T00:00:00Z", "conditions": [` + conditions + `]}`))
	fields = append(fields, "key", "posted", "AWSAccessKeyId", c.KeyID, "policy", policy, "signature", signV2(c, policy),
		"file", "data")
	body := ""
	for i := 0; i < len(fields); i += 2 {
		body += "--x\r\nContent-Disposition: form-data; name=\"" + fields[i] + "\"\r\n\r\n" + fields[i+1] + "\r\n"
	}
	return s3Send(&servicetest.Client{Site: c.Site}, "POST /demo", body+"--x--\r\n",
		"Content-Type", "multipart/form-data; boundary=x")
}

// Each request is refused until the user has all of its permissions. TestEveryOperation covers the plain ones.
func TestRequestsNeedEachPermission(t *testing.T) {
	t.Parallel()
	s := newDemo(t)
	s3Send(s.Root, "PUT /locked", "", "X-Amz-Bucket-Object-Lock-Enabled", "true").OK()
	request := func(request, body string, headers ...string) func(*servicetest.Client) *servicetest.Response {
		return func(c *servicetest.Client) *servicetest.Response { return s3Send(c, request, body, headers...) }
	}
	control := func(line, body string) func(*servicetest.Client) *servicetest.Response {
		return request(line, body, "X-Amz-Account-Id", s.Root.Account)
	}
	const tags = "<C><Tags><Tag><Key>a</Key><Value>b</Value></Tag></Tags></C>"
	const ofDemo = " /v20180820/tags/arn%3Aaws%3As3%3A%3A%3Ademo"
	const block = " /v20180820/configuration/publicAccessBlock"
	for i, tt := range []struct {
		actions string
		do      func(*servicetest.Client) *servicetest.Response
	}{
		{"ListAllMyBuckets", request("GET /", "")},
		{"CreateBucket TagResource", request("PUT /tagged", tags)},
		{"CreateBucket PutBucketObjectLockConfiguration PutBucketVersioning",
			request("PUT /vault", "", "X-Amz-Bucket-Object-Lock-Enabled", "true")},
		{"CreateBucket PutBucketAcl PutBucketOwnershipControls",
			request("PUT /shared", "", "X-Amz-Object-Ownership", "ObjectWriter", "X-Amz-Acl", "log-delivery-write")},
		{"TagResource", control("POST"+ofDemo, tags)},
		{"ListTagsForResource", control("GET"+ofDemo, "")},
		{"UntagResource", control("DELETE"+ofDemo+"?tagKeys=a", "")},
		{"PutAccountPublicAccessBlock", control("PUT"+block, "<C/>")},
		{"GetAccountPublicAccessBlock", control("GET"+block, "")},
		{"PutAccountPublicAccessBlock", control("DELETE"+block, "")},
		{"PutObject GetObject GetObjectTagging PutObjectTagging",
			request("PUT /demo/copy", "", "X-Amz-Copy-Source", "demo/k")},
		{"PutObject PutObjectAcl PutObjectTagging",
			request("PUT /shared/k", "", "X-Amz-Acl", "bucket-owner-read", "X-Amz-Tagging", "a=b")},
		{"PutObject PutObjectLegalHold PutObjectRetention", request("PUT /locked/k", "",
			"X-Amz-Object-Lock-Legal-Hold", "OFF", "X-Amz-Object-Lock-Mode", "GOVERNANCE",
			"X-Amz-Object-Lock-Retain-Until-Date", "2100-01-01T00:00:00Z")},
		{"PutObject", func(c *servicetest.Client) *servicetest.Response { return postForm(c) }},
		{"GetObject", func(c *servicetest.Client) *servicetest.Response {
			return s3Send(&servicetest.Client{Site: s}, "GET /demo/k?"+url.Values{"AWSAccessKeyId": {c.KeyID},
				"Expires": {"4102444800"}, "Signature": {signV2(c, "GET\n\n\n4102444800\n/demo/k")}}.Encode(), "")
		}},
	} {
		var granted []string
		for action := range strings.FieldsSeq(tt.actions) {
			name := fmt.Sprint(action, i)
			tt.do(addUser(s.Root, name, granted...)).Fails(s3Denied,
				arnOf(s.Root, "user/"+name)+" is not authorized to perform: s3:"+action+" ", "no identity-based policy")
			granted = append(granted, s3Allow(action, "*"))
		}
		tt.do(addUser(s.Root, fmt.Sprint("allowed", i), granted...)).OK()
	}

	version := s3Send(s.Root, "GET /locked/k", "").Header.Get("X-Amz-Version-Id")
	locked := "DELETE /locked/k?versionId=" + url.QueryEscape(version)
	const bypass = "X-Amz-Bypass-Governance-Retention"
	s3Send(addUser(s.Root, "deleter", s3Allow("DeleteObjectVersion", "*")), locked, "", bypass, "true").Fails(s3Denied)
	s3Send(addUser(s.Root, "governor", s3Allow("DeleteObjectVersion", "*"), s3Allow("BypassGovernanceRetention", "*")),
		locked, "", bypass, "true").OK()

	s3Send(addUser(s.Root, "cleaner", s3Allow("DeleteObject", "demo/copy")), "POST /demo?delete=",
		"<Delete><Object><Key>k</Key></Object><Object><Key>copy</Key></Object></Delete>").
		OK("<Deleted><Key>copy<", "<Error><Key>k</Key><Code>AccessDenied<", "s3:DeleteObject")
	s3Send(s.Root, "GET /demo/k", "").OK("data")
}

func TestUserConditions(t *testing.T) {
	t.Parallel()
	s := newDemo(t)
	s3Send(s.Root, "PUT /demo/blue", "", "X-Amz-Tagging", "team=blue").OK()
	ann := addUser(s.Root, "ann", s3Allow("*Object", "demo/${aws:username}/*"),
		s3Allow("ListBucket", "demo", `"Condition": {"StringLike": {"s3:prefix": "${aws:username}/*"}}`),
		s3Allow("GetObject", "demo/*",
			`"Condition": {"StringEquals": {"s3:ExistingObjectTag/team": "${aws:PrincipalTag/team}"}}`),
		s3Allow("*", "new-*", `"Condition": {"StringEquals": {"aws:RequestTag/team": "red"}}`))
	s3Send(ann, "PUT /demo/ann/k", "").OK()
	s3Send(ann, "PUT /demo/bob/k", "").Fails(s3Denied)
	s3Send(ann, "GET /demo?prefix=ann%2F", "").OK("ann/k")
	s3Send(ann, "GET /demo?prefix=bob%2F", "").Fails(s3Denied)
	s3Send(ann, "GET /demo/missing?prefix=ann%2F", "").Fails(s3Denied)
	s3Send(ann, "GET /demo/k", "").Fails(s3Denied)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		e, _, err := iam.FindEntity(ctx, tx.Rx, ann.Account, iam.User, "ann")
		if err != nil {
			return err
		}
		e.Tags = append(e.Tags, iam.Tag{Key: "team", Value: "red"})
		return iam.Entities.Put(ctx, tx, e)
	}))
	s3Send(ann, "GET /demo/k", "").OK("data")
	s3Send(ann, "GET /demo/blue", "").Fails(s3Denied)
	s3Send(ann, "PUT /new-plain", "").Fails(s3Denied)
	s3Send(ann, "PUT /new-red", "<C><Tags><Tag><Key>team</Key><Value>red</Value></Tag></Tags></C>").OK()
}

func TestBucketPolicyNamesUsers(t *testing.T) {
	t.Parallel()
	s := newDemo(t)
	ann, bob := addUser(s.Root, "ann"), addUser(s.Root, "bob", s3Allow("*", "*"))
	eve, joe := addUser(s.Other, "eve"), addUser(s.Other, "joe", s3Allow("*", "*"))
	readBy := func(arn string) string { return s3Allow("GetObject", "demo/*", principal(arn)) }
	setPolicy(s.Root, readBy(arnOf(ann, "user/nobody"))).Fails("MalformedPolicy", "user/nobody does not exist")
	setPolicy(s.Root, readBy(arnOf(ann, "user/*"))).Fails("MalformedPolicy", "without wildcards")

	setPolicy(s.Root, readBy(ann.Account), readBy(eve.Account)).OK()
	s3Send(ann, "GET /demo/k", "").Fails(s3Denied, "no identity-based policy")
	s3Send(eve, "GET /demo/k", "").Fails(s3Denied, "no identity-based policy")
	s3Send(joe, "GET /demo/k", "").OK("data")
	s3Send(joe, "GET /demo/missing", "").Fails(s3Denied, "s3:GetObject")

	setPolicy(s.Root, readBy(arnOf(ann, "user/ann")), readBy(arnOf(eve, "user/eve"))).OK()
	s3Send(ann, "GET /demo/k", "").OK("data")
	s3Send(eve, "GET /demo/k", "").Fails(s3Denied, "no identity-based policy")
	s3Send(joe, "GET /demo/k", "").Fails(s3Denied, "no resource-based policy")
	s3Send(s.Other, "GET /demo/k", "").Fails(s3Denied)

	// Only the root user is safe from the policy.
	setPolicy(bob, statement("Deny", "*", "demo", `"Principal": "*"`)).OK()
	s3Send(bob, "DELETE /demo?policy=", "").Fails(s3Denied, "explicit deny in a resource-based policy")
	s3Send(s.Root, "GET /demo", "").Fails(s3Denied)
	s3Send(s.Root, "DELETE /demo?policy=", "").OK()
}

func TestRoleSessions(t *testing.T) {
	t.Parallel()
	s := newDemo(t)
	ann, role := addUser(s.Root, "ann"), arnOf(s.Root, "role/reader")
	create := func() {
		s.Root.Query("iam:CreateRole", "RoleName", "reader", "AssumeRolePolicyDocument",
			servicetest.Policy(`"Effect": "Allow", "Action": "sts:AssumeRole", `+principal(arnOf(ann, "user/ann")))).OK()
	}
	assume := func(more ...string) *servicetest.Client {
		return ann.Session(ann.Query("sts:AssumeRole", append(more, "RoleArn", role, "RoleSessionName", "job")...))
	}
	create()
	read := s3Allow("GetObject", "demo/*", principal(role))
	setPolicy(s.Root, read).OK()
	session := assume()
	s3Send(session, "GET /demo/k", "").OK("data")
	s3Send(session, "PUT /demo/k", "").Fails(s3Denied, "assumed-role/reader/job")
	s3Send(assume("Policy", servicetest.Policy(s3Allow("ListBucket", "*"))), "GET /demo/k", "").Fails(s3Denied,
		"no session policy")

	// A new role of the same name inherits nothing until the policy is saved again.
	s.Root.Query("iam:DeleteRole", "RoleName", "reader").OK()
	create()
	if code := s3Send(session, "GET /demo/k", "").Code(); code != "InvalidToken" && code != "InvalidAccessKeyId" {
		t.Errorf("a session of a deleted role: %q", code)
	}
	s3Send(assume(), "GET /demo/k", "").Fails(s3Denied)
	setPolicy(s.Root, read).OK()
	s3Send(assume(), "GET /demo/k", "").OK("data")
}

func TestACLsGrantToAccounts(t *testing.T) {
	t.Parallel()
	s := servicetest.New(t)
	s3Send(s.Root, "PUT /demo", "", "X-Amz-Object-Ownership", "ObjectWriter",
		"X-Amz-Grant-Write", "id="+s.Other.Account).OK()
	eve, joe := addUser(s.Other, "eve"), addUser(s.Other, "joe", s3Allow("*", "*"))
	bob := addUser(s.Root, "bob", s3Allow("*", "*"))
	s3Send(eve, "PUT /demo/k", "").Fails(s3Denied)
	s3Send(joe, "PUT /demo/k", "data").OK()
	s3Send(eve, "GET /demo/k", "").Fails(s3Denied)
	s3Send(joe, "GET /demo/k", "").OK("data")
	setPolicy(s.Root, s3Allow("GetObject", "demo/*", principal(arnOf(bob, "user/bob")))).OK()
	s3Send(bob, "GET /demo/k", "").Fails(s3Denied)
	s3Send(joe, "PUT /demo/k?acl=", "", "X-Amz-Acl", "bucket-owner-read").OK()
	s3Send(bob, "GET /demo/k", "").OK("data")
	s3Send(addUser(s.Root, "ann"), "GET /demo/k", "").Fails(s3Denied)
}

func TestAccountPolicyBindsRoot(t *testing.T) {
	t.Parallel()
	s := newDemo(t)
	s.Must(s.Write(t.Context(), func(ctx context.Context, tx store.Tx) error {
		return iam.AccountPolicies.Put(ctx, tx,
			iam.AccountPolicy{AccountID: s.Root.Account, Document: servicetest.Policy(s3Allow("GetObject", "*"))})
	}))
	s3Send(s.Root, "GET /demo/k", "").OK("data")
	for _, request := range []string{"GET /", "PUT /demo/k", "DELETE /demo?policy="} {
		s3Send(s.Root, request, "").Fails(s3Denied, "no service control policy")
	}
}

const allOfEC2 = `"Effect": "Allow", "Action": "ec2:*", "Resource": "*"`

func importDisk(c *servicetest.Client, key string) *servicetest.Response {
	return c.Query("ec2:ImportSnapshot", "DiskContainer.Format", "RAW", "DiskContainer.Url", "s3://demo/"+key)
}

func createFlowLog(c *servicetest.Client) *servicetest.Response {
	return c.Query("ec2:CreateFlowLogs", "ResourceType", "VPC", "TrafficType", "ALL", "LogDestinationType", "s3",
		"ResourceId.1", c.Query("ec2:DescribeVpcs").Field("vpcId"), "LogDestination", "arn:aws:s3:::demo")
}

func TestEC2ReachesNoMoreThanItsCaller(t *testing.T) {
	t.Parallel()
	s := newDemo(t)
	image, _, err := s.AddImage(t.Context(), s.Root.Account, "image", 1)
	s.Must(err)
	export := func(c *servicetest.Client) *servicetest.Response {
		return c.Query("ec2:ExportImage", "ImageId", image.ID, "DiskImageFormat", "RAW", "S3ExportLocation.S3Bucket", "demo")
	}
	ann := addUser(s.Root, "ann", allOfEC2, s3Allow("ListBucket", "demo"))
	importDisk(ann, "k").Fails("UnauthorizedOperation", "s3:GetObject")
	importDisk(ann, "later").Fails("UnauthorizedOperation", "s3:GetObject")
	export(ann).Fails("UnauthorizedOperation", "s3:PutObject")
	createFlowLog(ann).Fails("UnauthorizedOperation", "s3:PutObject")

	bob := addUser(s.Root, "bob", allOfEC2, s3Allow("*Object", "demo/*"))
	importDisk(bob, "k").OK()
	export(bob).OK()
	createFlowLog(bob).OK()
}
