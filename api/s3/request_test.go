package s3

import (
	"bufio"
	"crypto/hmac"
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"eucad/api/sigv4/sigv4test"
)

// presignV2 returns the query parameters of a Signature Version 2 URL for a canonical resource.
func presignV2(account, method, resource string) string {
	const expires = "4102444800"
	mac := hmac.New(sha1.New, []byte("secret"))
	fmt.Fprintf(mac, "%s\n\n\n%s\n%s", method, expires, resource)
	return url.Values{"AWSAccessKeyId": {account}, "Expires": {expires},
		"Signature": {base64.StdEncoding.EncodeToString(mac.Sum(nil))}}.Encode()
}

// A presigned URL must not become another operation when a subresource is appended.
func TestSignatureV2CoversEverySubresource(t *testing.T) {
	t.Parallel()
	me, _, anonymous := newRequesters(t)
	me.expect("200", "PUT /demo", "")
	upload := "PUT /demo/k?" + presignV2(myAccount, "PUT", "/demo/k")
	anonymous.expect("200", upload, "data")
	for _, name := range append([]string{"partNumber", "tagKeys", "versionId"}, parameters...) {
		anonymous.expect("403 SignatureDoesNotMatch", upload+"&"+name, "other")
	}
	anonymous.expectText("data", "GET /demo/k?"+presignV2(myAccount, "GET", "/demo/k"))
	anonymous.expectText(ownerEnforced,
		"GET /demo?ownershipControls&"+presignV2(myAccount, "GET", "/demo?ownershipControls"))
}

// Without 100 Continue, botocore misreads the next response on the connection and waits for its timeout.
func TestEmptyUploadGetsContinue(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.must("PUT", "/bucket", nil)
	r := httptest.NewRequest("PUT", s.url+"/bucket/k", nil)
	r.RequestURI = r.URL.RequestURI()
	sigv4test.Sign(r, "UNSIGNED-PAYLOAD", "AKIAME", "secret")
	r.Header.Set("Expect", "100-continue")
	conn, err := net.Dial("tcp", r.Host)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := r.Write(conn); err != nil {
		t.Fatal(err)
	}
	responses := bufio.NewReader(conn)
	for _, want := range []int{http.StatusContinue, http.StatusOK} {
		resp, err := http.ReadResponse(responses, r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != want {
			t.Fatalf("status = %d, want %d", resp.StatusCode, want)
		}
	}
}

// A policy's condition sees one value of a header, so a second header must not add grants.
func TestRepeatedGrantHeaderIsRefused(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	me.expect("200", "PUT /demo", "", "X-Amz-Object-Ownership: ObjectWriter")
	for _, p := range permissions {
		name := strings.ToLower(p.header())
		me.setPolicy(statementText("Deny", `"*"`, "*", demoObjects,
			`"StringNotEquals": {"s3:`+name+`": "id=`+otherAccount+`"}`))
		allowed, extra := name+": id="+otherAccount, name+": id="+thirdAccount
		me.expect("200", "PUT /demo/k", "", allowed)
		me.expect(forbidden, "PUT /demo/k", "", extra)
		me.expect("400 InvalidArgument", "PUT /demo/k", "", allowed, extra)
		me.expect("400 InvalidArgument", "PUT /demo/k?acl", "", allowed, extra)
	}
}

func TestCopiedTagsNeedPermission(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	third := me.as(thirdAccount)
	const tagged, toThird = "X-Amz-Copy-Source: theirs/tagged", `{"AWS": "` + thirdAccount + `"}`
	third.expect("200", "PUT /theirs", "")
	third.expect("200", "PUT /theirs/tagged", "data", "X-Amz-Tagging: class=open")
	third.expect("200", "PUT /theirs/plain", "data")
	me.expect("200", "PUT /demo", "")
	mayPut := statementText("Allow", toThird, "PutObject", demoObjects, "")
	mayTag := func(class string) string {
		return statementText("Allow", toThird, "PutObjectTagging", demoObjects,
			`"StringEquals": {"s3:RequestObjectTag/class": "`+class+`"}`)
	}

	me.setPolicy(mayPut)
	third.expect(forbidden, "PUT /demo/k", "", tagged)
	me.expect("404 NoSuchKey", "GET /demo/k", "")
	third.expect("200", "PUT /demo/k", "", "X-Amz-Copy-Source: theirs/plain")
	third.expect("200", "PUT /demo/k", "", tagged, "X-Amz-Tagging-Directive: REPLACE")

	me.setPolicy(mayPut, mayTag("closed"))
	third.expect(forbidden, "PUT /demo/k", "", tagged)
	third.expect(forbidden, "PUT /demo/k", "", tagged, "X-Amz-Tagging: class=closed")

	mayTagAll := statementText("Allow", toThird, "PutObjectTagging", demoObjects, "")
	me.setPolicy(mayPut, mayTagAll, statementText("Deny", toThird, "PutObject", demoObjects,
		`"StringEquals": {"s3:RequestObjectTag/class": "open"}`))
	third.expect(forbidden, "PUT /demo/k", "", tagged)

	me.setPolicy(mayPut, mayTag("open"))
	third.expect("200", "PUT /demo/k", "", tagged)
	me.expectText(tagElements("class", "open"), "GET /demo/k?tagging")
}

func TestCopySourceEncodings(t *testing.T) {
	t.Parallel()
	me, _, _ := newRequesters(t)
	me.expect("200", "PUT /demo", "")
	me.expect("200", "PUT /demo/a%20b", "space")
	me.expect("200", "PUT /demo/a%2Bb", "plus")
	for source, want := range map[string]string{
		"demo/a%20b": "space", "demo/a%2Bb": "plus", "/demo/a+b": "space",
		"demo%2Fa+b": "space", "demo%2Fa%2Bb": "plus", // Terraform's provider
	} {
		me.expect("200", "PUT /demo/copy", "", "X-Amz-Copy-Source: "+source)
		me.expectText(want, "GET /demo/copy")
	}
}
