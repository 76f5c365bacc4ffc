package s3

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"eucad/store/object"
)

// A sample completes the route of an operation to a valid request.
type sample struct {
	query, body string
	headers     []string
	want        string // the owner's result; by default 204 for DELETE and 200 for other methods
}

const (
	sampleTags   = "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>"
	sampleSource = "X-Amz-Copy-Source: /demo/key"
	sampleACL    = "<AccessControlPolicy><Owner/><AccessControlList/></AccessControlPolicy>"
	emptyETag    = "d41d8cd98f00b204e9800998ecf8427e"
	noSuchBucket = "404 NoSuchBucket"
	badArgument  = "400 InvalidArgument"
)

// samples has an entry for each operation whose route alone is not a request that succeeds.
var samples = map[string]sample{
	"CompleteMultipartUpload": {body: "<C><Part><PartNumber>1</PartNumber><ETag>" + emptyETag + "</ETag></Part></C>"},
	"CopyObject":              {headers: []string{sampleSource, "X-Amz-Metadata-Directive: REPLACE"}},
	"DeleteBucket":            {want: "409 BucketNotEmpty"},
	"DeleteObjects":           {body: "<Delete><Object><Key>key</Key></Object></Delete>"},
	"GetObjectAttributes":     {headers: []string{"X-Amz-Object-Attributes: ETag"}},
	"ListObjectsV2":           {query: "list-type=2"},
	"RestoreObject":           {body: "<RestoreRequest><Days>1</Days></RestoreRequest>", want: "202"},
	"UploadPart":              {query: "partNumber=2"},
	"UploadPartCopy":          {query: "partNumber=2", headers: []string{sampleSource}},

	"GetBucketCors":                   {want: "404 NoSuchCORSConfiguration"},
	"GetBucketEncryption":             {},
	"GetBucketLifecycleConfiguration": {want: "404 NoSuchLifecycleConfiguration"},
	"GetBucketReplication":            {want: "404 ReplicationConfigurationNotFoundError"},
	"GetBucketTagging":                {want: "404 NoSuchTagSet"},
	"GetBucketWebsite":                {want: "404 NoSuchWebsiteConfiguration"},
	"GetObjectLegalHold":              {want: "404 NoSuchObjectLockConfiguration"},
	"GetObjectRetention":              {want: "404 NoSuchObjectLockConfiguration"},

	"PutBucketAbac":                    {body: "<C><Status>Disabled</Status></C>"},
	"PutBucketAccelerateConfiguration": {body: "<C><Status>Suspended</Status></C>"},
	"PutBucketAcl":                     {body: sampleACL},
	"PutBucketCors": {
		body: "<C><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></C>"},
	"PutBucketEncryption": {body: "<C><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</SSEAlgorithm>" +
		"</ApplyServerSideEncryptionByDefault></Rule></C>"},
	"PutBucketLifecycleConfiguration": {
		body: "<C><Rule><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration></Rule></C>"},
	"PutBucketLogging":                   {body: "<BucketLoggingStatus/>"},
	"PutBucketNotificationConfiguration": {body: "<NotificationConfiguration/>"},
	"PutBucketOwnershipControls":         {body: "<C><Rule><ObjectOwnership>ObjectWriter</ObjectOwnership></Rule></C>"},
	"PutBucketPolicy": {body: policyText(statementText("Deny", toOther, "ListBucket", demoARN, "")),
		want: "204"},
	"PutBucketRequestPayment": {body: "<C><Payer>BucketOwner</Payer></C>"},
	"PutBucketTagging":        {body: sampleTags, want: "204"},
	"PutBucketVersioning":     {body: "<C><Status>Enabled</Status></C>"},
	"PutBucketWebsite":        {body: "<C><IndexDocument><Suffix>index.html</Suffix></IndexDocument></C>"},
	"PutObjectAcl":            {body: sampleACL},
	"PutObjectLegalHold":      {body: "<LegalHold><Status>OFF</Status></LegalHold>"},
	"PutObjectLockConfiguration": {
		body: "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled></ObjectLockConfiguration>"},
	"PutObjectRetention":   {body: "<Retention/>"},
	"PutObjectTagging":     {body: sampleTags},
	"PutPublicAccessBlock": {body: "<PublicAccessBlockConfiguration/>"},
}

// validWhenEmpty are the operations whose document has no required element.
var validWhenEmpty = []string{"PutBucketLogging", "PutBucketNotificationConfiguration", "PutObjectRetention",
	"PutPublicAccessBlock"}

// testedElsewhere are the operations that are not requests about an existing bucket in S3's usual form.
var testedElsewhere = []string{"CreateBucket", "ListBuckets", "ListTagsForResource", "PostObject", "TagResource",
	"UntagResource"}

// A route is an operation with the parts of its key in the server's tables.
type route struct {
	*operation
	about, method, parameter string
}

// routes returns the server's routes by the name of their operation.
func routes() map[string]route {
	all := map[string]route{}
	for _, table := range []map[string]*operation{operations, objectOperations, fixedOperations} {
		for key, op := range table {
			f := append(strings.Fields(key), "")
			all[op.name] = route{op, f[0], f[1], f[2]}
		}
	}
	all["CopyObject"], all["UploadPartCopy"] = all["PutObject"], all["UploadPart"]
	all["ListObjectsV2"] = all["ListObjects"]
	all["HeadObject"] = route{all["GetObject"].operation, "object", "HEAD", ""}
	return all
}

// TestEveryOperation sends each served operation a valid request, and variants that S3 refuses.
func TestEveryOperation(t *testing.T) {
	t.Parallel()
	all := routes()
	for _, name := range operationNames() {
		if slices.Contains(testedElsewhere, name) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if all[name].operation == nil {
				t.Fatal("add it to routes")
			}
			p := newProbe(t, name, all[name])
			before := p.state()
			p.checkCallers()
			p.checkUsers()
			p.checkTargets()
			p.checkVersions()
			p.checkBody()
			if after := p.state(); after != before {
				t.Errorf("a refused request changed\n%s\nto\n%s", before, after)
			}
			p.checkPolicies()
			p.gives(p.success())
		})
	}
	for name := range samples {
		if all[name].operation == nil {
			t.Errorf("samples has %s, which is not served", name)
		}
	}
}

// A probe is a request. Its methods return changed copies.
type probe struct {
	requester
	route
	sample
	name, bucket, key, upload, version string
}

// newProbe starts a site with a bucket that has object lock, an archived object and an upload with one part.
func newProbe(t *testing.T, name string, r route) probe {
	me, _, _ := newRequesters(t)
	me.expect("200", "PUT /demo", "", "X-Amz-Bucket-Object-Lock-Enabled: true")
	version := me.send("PUT /demo/key", "content", "X-Amz-Storage-Class: GLACIER").Header().Get("X-Amz-Version-Id")
	upload := parseSetting[struct{ UploadId string }](me.expect("200", "POST /demo/key?uploads", "")).UploadId
	me.expect("200", "PUT /demo/key?partNumber=1&uploadId="+upload, "")
	return probe{me, r, samples[name], name, "demo", "key", upload, version}
}

// state describes the bucket's settings, versions and uploads.
func (p probe) state() string {
	b := p.site.Store.Buckets(myAccount)[0]
	l, err := p.site.Store.List(p.t.Context(), b, object.Query{Most: 10, All: true})
	if err != nil {
		p.t.Fatal(err)
	}
	return fmt.Sprint(b.Settings, b.Versions, l.Versions, p.expect("200", "GET /demo?uploads", ""),
		p.expect("200", "GET /demo/key?uploadId="+p.upload, ""))
}

func (p probe) by(account string) probe     { p.account = account; return p }
func (p probe) withBody(body string) probe  { p.body = body; return p }
func (p probe) withQuery(more string) probe { p.query += "&" + more; return p }

func (p probe) withHeader(header string) probe {
	p.headers = append(slices.Clone(p.headers), header)
	return p
}

func (p probe) request() string {
	path, parameter := "/"+p.bucket, p.parameter
	if p.about == "object" {
		path += "/" + p.key
	}
	if parameter == "uploadId" {
		parameter += "=" + p.upload
	}
	return p.method + " " + path + "?" + parameter + "&" + p.query
}

// gives sends the request and checks the result.
func (p probe) gives(want string) string {
	p.t.Helper()
	if p.method == http.MethodHead { // the answer has no body
		want, _, _ = strings.Cut(want, " ")
	}
	return p.expect(want, p.request(), p.body, p.headers...)
}

func (p probe) success() string {
	if p.method == http.MethodDelete {
		return cmp.Or(p.want, "204")
	}
	return cmp.Or(p.want, "200")
}

// isDenied checks for AccessDenied, which DeleteObjects reports for each key.
func (p probe) isDenied() string {
	p.t.Helper()
	if p.name == "DeleteObjects" {
		return p.gives("200 AccessDenied")
	}
	return p.gives(forbidden)
}

func (p probe) checkCallers() {
	p.by(otherAccount).isDenied()
	p.by("").isDenied()
	p.withHeader("X-Amz-Expected-Bucket-Owner: " + otherAccount).gives(forbidden)

	inVPC := p
	inVPC.prepare = func(r *http.Request) *http.Request {
		return throughEndpoint(r, policyText(statementText("Allow", `"*"`, "*", `"arn:aws:s3:::else"`, "")))
	}
	inVPC.isDenied()

	p.site.Suspended = func(account string) bool { return account == myAccount }
	p.gives("403 AccountProblem")
	p.site.Suspended = func(string) bool { return false }
}

// checkUsers checks that a user needs the operation's permission on the resource, and is told so.
func (p probe) checkUsers() {
	right := cmp.Or(p.right, "DeleteObject")
	refused := func(reason string) func() {
		return func() {
			want := "User: arn:aws:iam::" + p.account + ":user/ann is not authorized to perform: s3:" + right + " on"
			if got := p.isDenied(); p.method != http.MethodHead &&
				(!strings.Contains(got, want) || !strings.Contains(got, reason)) {
				p.t.Errorf("denial = %s, want %q and %q", got, want, reason)
			}
		}
	}
	all := statementText("Allow", `"*"`, "*", `"*"`, "")
	p.asUser(refused("no identity-based policy"))
	p.asUser(refused("no identity-based policy"), statementText("Allow", `"*"`, "*", `"arn:aws:s3:::else*"`, ""))
	p.asUser(refused("explicit deny in an identity-based policy"), all, statementText("Deny", `"*"`, right, `"*"`, ""))
	if (p.method == http.MethodGet || p.method == http.MethodHead) && !strings.HasPrefix(p.parameter, "policy") {
		p.asUser(func() { p.gives(p.success()) }, statementText("Allow", `"*"`, right, `"arn:aws:s3:::demo*"`, ""))
	}
	p.account = otherAccount
	p.asUser(refused("no resource-based policy"), all)
}

// checkTargets asks for a bucket, a key, an upload and a source that do not exist.
func (p probe) checkTargets() {
	q := p
	q.bucket = "missing"
	q.gives(noSuchBucket)
	q.by("").gives(noSuchBucket)
	if p.about != "object" {
		return
	}
	q = p
	q.key = strings.Repeat("k", 1025)
	q.gives("400 KeyTooLongError")
	q.key = "missing"
	q.by(otherAccount).gives(forbidden)
	switch {
	case p.parameter == "uploadId":
		q.gives("404 NoSuchUpload")
		q.key, q.upload = p.key, "missing"
		q.gives("404 NoSuchUpload")
	case p.right != "PutObject" && p.name != "DeleteObject":
		q.gives("404 NoSuchKey")
	case p.method == http.MethodPut:
		p.withQuery("partNumber=1").gives(badArgument)
	}
	if slices.Contains(p.headers, sampleSource) {
		p.withHeader("X-Amz-Source-Expected-Bucket-Owner: " + otherAccount).gives(forbidden)
		for source, want := range map[string]string{"/missing/key": noSuchBucket, "/demo/missing": "404 NoSuchKey",
			"/demo": badArgument, "/demo/key?versionId=abc": "404 NoSuchVersion", "/demo/key?versionId=": badArgument} {
			p.headers = []string{"X-Amz-Copy-Source: " + source}
			p.gives(want)
		}
	}
}

func (p probe) checkVersions() {
	switch {
	case p.about != "object":
	case p.right == "PutObject":
		p.withQuery("versionId=" + p.version).gives(badArgument)
	case p.parameter != "uploadId":
		p.withQuery("versionId=").gives(badArgument)
		p.withQuery("versionId=a%20b").gives(badArgument)
		if p.name == "DeleteObject" {
			p.withQuery("versionId=abc").gives("204")
		} else {
			p.withQuery("versionId=abc").gives("404 NoSuchVersion")
		}
	}
}

func (p probe) checkBody() {
	if p.body == "" && p.name != "PutObject" && p.name != "UploadPart" {
		return
	}
	p.withHeader("Content-Md5: AAAAAAAAAAAAAAAAAAAAAA==").gives("400 BadDigest")
	p.withHeader("Content-Md5: short").gives("400 InvalidDigest")
	if p.body == "" {
		return
	}
	malformed, empty := "400 MalformedXML", "400 MalformedXML"
	switch p.parameter {
	case "acl":
		malformed, empty = "400 MalformedACLError", "400 MissingSecurityHeader"
	case "uploadId":
		empty = "400 InvalidRequest"
	case "policy":
		malformed, empty = "400 MalformedPolicy", "400 MalformedPolicy"
	}
	p.withBody("").gives(empty)
	for _, body := range []string{"text", p.body[:len(p.body)-1], p.body + "text", "text" + p.body, p.body + p.body} {
		p.withBody(body).gives(malformed)
	}
	if !slices.Contains(validWhenEmpty, p.name) {
		if w := p.send(p.request(), "<C/>"); w.Code != http.StatusBadRequest {
			p.t.Errorf("a document without elements: %d %s, want 400", w.Code, w.Body)
		}
	}
}

// checkPolicies checks that the operation's permission is the one that policies deny and allow.
func (p probe) checkPolicies() {
	resources := "[" + demoARN + "," + demoObjects + "]"
	right := cmp.Or(p.right, "DeleteObject")
	if p.parameter == "policy" { // the owner keeps it, and cannot delegate it
		p.setPolicy(statementText("Allow", toOther, right, resources, ""),
			statementText("Deny", `{"AWS": "`+myAccount+`"}`, right, resources, ""))
		p.by(otherAccount).gives("405 MethodNotAllowed")
		return
	}
	p.setPolicy(statementText("Deny", `"*"`, right, resources, ""))
	p.isDenied()

	p.setPolicy(statementText("Allow", toOther, "*", resources, ""),
		statementText("Deny", toOther, right, resources, ""))
	p.by(otherAccount).isDenied()

	if p.method == http.MethodGet || p.method == http.MethodHead { // the others may succeed only once
		p.setPolicy(statementText("Allow", toOther, right, resources, ""),
			statementText("Allow", toOther, "GetObjectAttributes", resources, ""))
		p.by(otherAccount).gives(p.success())
	}
}
