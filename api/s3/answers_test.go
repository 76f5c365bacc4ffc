package s3

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// These tests hold facts from answers that were recorded from AWS.

// field returns the text of the first element of that name.
func field(document, name string) string {
	_, rest, _ := strings.Cut(document, "<"+name+">")
	text, _, _ := strings.Cut(rest, "<")
	return text
}

// dump returns the status, the headers and the body of an answer.
func (r requester) dump(request, body string, headers ...string) string {
	out := r.send(request, body, headers...)
	var head strings.Builder
	out.Header().Write(&head)
	return fmt.Sprintf("=%d\n%s%s", out.Code, &head, out.Body)
}

// A step is a request, and texts that its answer must contain or, after "!", must lack. Lists are separated by "|".
type step struct{ request, body, headers, want string }

func (r requester) play(steps []step) {
	r.t.Helper()
	for _, s := range steps {
		got := r.dump(s.request, s.body, strings.FieldsFunc(s.headers, func(c rune) bool { return c == '|' })...)
		for want := range strings.SplitSeq(s.want, "|") {
			if text, absent := strings.CutPrefix(want, "!"); strings.Contains(got, text) == absent {
				r.t.Errorf("%s [%s] %s: want %s in\n%s", s.request, s.headers, s.body, want, got)
			}
		}
	}
}

func TestObjectAnswers(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	const copyK, future = "X-Amz-Copy-Source: demo/k", "Since: Fri, 01 Jan 2100 00:00:00 GMT"
	remove := func(more string) string { return "<Delete><Object><Key>k</Key>" + more + "</Object></Delete>" }
	me.play([]step{
		{"PUT /demo", "", "", "=200|X-Amz-Id-2"},
		{"PUT /demo/k", "data", "X-Amz-Meta-A: é b|X-Amz-Meta-B: =?UTF-8?B?eHl6?=", "=200|Encryption: AES256"},
		{"HEAD /demo/k", "", "", "meta-a: =?UTF-8?Q?=C3=A9_b?=|meta-b: xyz"},
		{"PUT /demo/k?If-None-Match=*", "new", "If-None-Match: other", "=412|<Condition>If-None-Match<"},
		{"PUT /demo/k?if-match=other", "new", "", "=412"},
		{"PUT /demo/k", "new", "If-Unmodified-" + future, "=501"},
		{"PUT /demo/k", "new", "X-Amz-Tagging: a=1&a=2", "=400|<ArgumentName>x-amz-tagging<"},
		{"DELETE /demo/k", "", "X-Amz-If-Match-Size: 1", "=501|<Header>x-amz-if-match-size<"},
		{"DELETE /demo/absent", "", "X-Amz-Bypass-Governance-Retention: true", "=204"},
		{"DELETE /demo/absent", "", "X-Amz-Mfa: device 123456", "=204"},
		{"DELETE /demo/absent", "", "X-Amz-Confirm-Remove-Self-Bucket-Access: true", "=204"},
		{"DELETE /demo/k?versionId=abc", "", "", "=400|<ArgumentValue>abc<"},
		{"POST /demo?delete", remove("<Size>1</Size>"), "", "=501"},
		{"POST /demo?delete", remove("<VersionId>abc</VersionId>"), "", "=200|NoSuchVersion|!<Deleted>"},
		{"GET /demo/k", "", "If-Modified-" + future, "=200|\ndata"},
		{"GET /demo/k", "", "Range: bytes=9-", "=416|<ActualObjectSize>4<"},
		{"GET /demo/k", "", "Range: bytes=-9|X-Amz-Checksum-Mode: ENABLED", "=206|Crc64nvme"},
		{"GET /demo/k", "", "Range: bytes=1-|X-Amz-Checksum-Mode: ENABLED", "=206|!Crc64nvme"},
		{"GET /demo/k?response-expires=%E2%82%AC", "", "", "=400"},
		{"PUT /demo/k", "", copyK, "=400|InvalidRequest"},
		{"PUT /demo?encryption", "<C><Rule>" + defaultAES256 + "</Rule></C>", "", "=200"},
		{"PUT /demo/k", "", copyK, "=200|.000Z<"},
		{"PUT /demo?versioning", "<V><Status>Suspended</Status></V>", "", "=200"},
		{"PUT /demo/c", "", copyK + "|X-Amz-Copy-Source-If-Modified-" + future, "=200|X-Amz-Version-Id: null"},
		{"DELETE /demo/k", "", "", "=204"},
		{"GET /demo/k?tagging", "", "", "=405|Allow: DELETE|<ResourceType>DeleteMarker<"},
		{"DELETE /demo/k?tagging", "", "", "=405"},
		{"PUT /demo/k?acl", "", "X-Amz-Acl: private", "=405"},
		{"GET /demo/k?acl", "", "", "=404"},
		{"GET /demo/none?tagging", "", "", "=404"},
	})
}

func TestBucketAnswers(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	tags := func(tag string) string { return "<Tagging><TagSet><Tag>" + tag + "</Tag></TagSet></Tagging>" }
	rule := func(text string) string { return "<L><Rule><Status>Enabled</Status>" + text + "</Rule></L>" }
	me.play([]step{
		{"PUT /demo", "", "X-Amz-Object-Ownership: ", "=400"},
		{"PUT /demo", "", "", "=200"},
		{"GET /demo", "", "X-Amz-Expected-Bucket-Owner: me", "=400|InvalidBucketOwnerAWSAccountID"},
		{"POST /demo", "", "", "=412"},
		{"OPTIONS /demo/k", "", "Origin: page", "=403|<Method>OPTIONS<"},
		{"PUT /demo?tagging", tags("<Key>a</Key>"), "", "MalformedXML"},
		{"PUT /demo?tagging", tags("<Key>a</Key><Value/>"), "", "=204"},
		{"PUT /demo?tagging", "<Tagging/>", "", "=204"},
		{"GET /demo?tagging", "", "", "=404|NoSuchTagSet"},
		{"PUT /demo?acl", "<P><AccessControlList/></P>", "", "MalformedACLError"},
		{"PUT /demo?acl", "<P><Owner><ID>me</ID></Owner><AccessControlList/></P>", "", "InvalidArgument"},
		{"PUT /demo?lifecycle", rule("<Filter/><NoncurrentVersionExpiration/>"), "", "MalformedXML"},
		{"PUT /demo?lifecycle", rule("<Filter><Prefix/><And/></Filter>"), "", "MalformedXML"},
		{"PUT /demo/d/1", "", "", "=200"},
		{"PUT /demo/d/2", "", "", "=200"},
		{"GET /demo", "", "", ".000Z<"},
		{"GET /demo?delimiter=/&marker=d/1", "", "", "=200|!CommonPrefixes"},
		{"GET /demo?versions&delimiter=/&key-marker=d/1", "", "", "=200|!CommonPrefixes"},
		{"GET /demo?encoding-type=", "", "", "=400"},
		{"PUT /demo?versioning", "<V><Status>Enabled</Status></V>", "", "=200"},
		{"PUT /demo/d/2", "", "", "=200"},
	})
	id := field(me.expect("200", "GET /demo?versions&prefix=d/2&max-keys=1", ""), "NextVersionIdMarker")
	rest := "GET /demo?versions&key-marker=d/2&version-id-marker=" + id
	me.expectText("<IsLatest>false<", rest)
	me.expect("204", "DELETE /demo/d/2?versionId="+id, "")
	me.expectText("<IsLatest>true<", rest)
}

func TestUploadAnswers(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	const key = "/demo/a%20%23%C3%A9%2B"
	me.expect("200", "PUT /demo", "")
	first := strings.Repeat("x", minPart)
	whole := me.send("PUT "+key, first+"end").Header()
	begin := func(bodies []string, headers ...string) (complete, parts string) {
		upload := key + "?uploadId=" + field(me.expect("200", "POST "+key+"?uploads", "", headers...), "UploadId")
		for i, body := range bodies {
			etag := me.send(fmt.Sprint("PUT ", upload, "&partNumber=", i+1), body).Header().Get("Etag")
			parts += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, etag)
		}
		return "POST " + upload, "<C>" + parts + "</C>"
	}
	composite, part := begin([]string{"x"}, "X-Amz-Checksum-Algorithm: CRC32")
	complete, parts := begin([]string{first, "end"})
	withSum := strings.NewReplacer("</Part>", "<ChecksumSHA1>AAAA</ChecksumSHA1></Part>").Replace
	me.play([]step{
		{"GET /demo?uploads", "", "", ".000Z<|<NextKeyMarker>a #|!<Prefix>"},
		{composite, part, "", "InvalidRequest"},
		{composite, withSum(part), "", "BadDigest"},
		{complete, withSum(parts), "", "InvalidPart|<PartNumber>1<|<UploadId>"},
		{complete, "", "", "InvalidRequest"},
		{complete, parts, "X-Amz-Checksum-Type: COMPOSITE", "InvalidRequest"},
		{complete, parts, "If-None-Match: *", "=412"},
		{"PUT " + key, first + "end", "", "=200"},
		{complete, parts, "If-Match: " + whole.Get("Etag"), "=409|ConditionalRequestConflict"},
		{"DELETE " + key, "", "", "=204"},
		{complete, parts, "If-None-Match: *", "=409|ConditionalRequestConflict"},
		{complete, parts, "", ">http://s3.test" + key + "<|NVME>" + whole.Get("X-Amz-Checksum-Crc64nvme") + "<"},
		{"DELETE " + key, "", "", "=204"},
	})
	complete, parts = begin([]string{"x"})
	me.expect("200", complete, parts, "If-None-Match: *")
}

func TestAnonymousAnswers(t *testing.T) {
	t.Parallel()
	me, _, anonymous := newRequesters(t)
	const public = "X-Amz-Acl: public-read"
	me.play([]step{
		{"PUT /demo", "", "X-Amz-Object-Ownership: ObjectWriter", "=200"},
		{"DELETE /demo?publicAccessBlock", "", "", "=204"},
		{"PUT /demo?acl", "", public + "-write", "=200"},
		{"PUT /demo?website", "<W><IndexDocument><Suffix>i</Suffix></IndexDocument>" +
			"<ErrorDocument><Key>e</Key></ErrorDocument></W>", "", "=200"},
		{"PUT /demo/e", "", public + "|" + redirectHeader + ": /help", "=200"},
		{"PUT /demo/c%2B%2B/i", "index", public, "=200"},
	})
	anonymous.play([]step{
		{"GET /demo", "", "", "<Key>e<|!<Owner>"},
		{"GET /demo/e?AWSAccessKeyId=a&Signature=b&Expires=60", "", "", "=403|has expired|<Expires>1970-01-01T00:01:00Z<"},
		{"PUT /demo/a%2Bb", "plus", public, "=200"},
		{"GET /demo/a+b", "", "", "\nplus"},
		{"PUT /demo/a+b", "space", public, "=200"},
		{"GET /demo/a+b", "", "", "\nspace"},
		{"GET /demo/a%2Bb", "", "", "\nplus"},
	})
	anonymous.at("demo.s3-website.test").play([]step{
		{"GET /a+b", "", "", "\nspace"},
		{"GET /c++", "", "", "=302|Location: /c%2B%2B/"},
		{"GET /c++/", "", "", "\nindex"},
		{"GET /none", "", "", "=301|Location: /help"},
	})
	me.prepare = func(r *http.Request) *http.Request { // after signing; the signature still decides the key
		r.URL.Path, r.URL.RawPath, r.RequestURI = "/demo/a+b", "", "/demo/a+b"
		return r
	}
	me.expectText("plus", "GET /demo/a%2Bb")
	me.expectText("space", "GET /demo/a%20b")
}
