package s3

import (
	"bytes"
	"encoding/base64"
	"encoding/xml"
	"io"
	"net/http"
	"net/http/httptest"
	"net/textproto"
	"net/url"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"eucad/api/sigv4"
	"eucad/store/cloud"
	"eucad/store/object"
)

// FuzzCall sends requests of all kinds, with documents, ranges and sources of copies among
// them, in the name of a bucket's owner. None is an error of the server's, and each answer
// can be read.
func FuzzCall(f *testing.F) {
	const tags = `<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>`
	for _, seed := range [][4]string{
		{"GET", "/", "", ""},
		{"GET", "/bucket?list-type=2&delimiter=/&prefix=a&encoding-type=url&max-keys=1", "", ""},
		{"GET", "/bucket?versions&key-marker=k&version-id-marker=1", "", ""},
		{"GET", "/bucket?uploads&max-uploads=2", "", ""},
		{"GET", "/bucket/k", "Range: bytes=1-2\r\nIf-Range: \"x\"", ""},
		{"GET", "/bucket/k?partNumber=1&response-expires=x", "X-Amz-Checksum-Mode: ENABLED", ""},
		{"GET", "/bucket/k?attributes", "X-Amz-Object-Attributes: ETag,Checksum,ObjectParts", ""},
		{"PUT", "/bucket/k%20l", "X-Amz-Sdk-Checksum-Algorithm: CRC32\r\nX-Amz-Tagging: a=b&c=d", "hello"},
		{"PUT", "/bucket/k", "X-Amz-Content-Sha256: STREAMING-UNSIGNED-PAYLOAD-TRAILER\r\nX-Amz-Trailer: " +
			"x-amz-checksum-crc32",
			"5\r\nhello\r\n0\r\nx-amz-checksum-crc32:NhCmhg==\r\n\r\n"},
		{"PUT", "/bucket/l", "X-Amz-Copy-Source: /bucket/k?versionId=null\r\nX-Amz-Metadata-Directive: REPLACE", ""},
		{"PUT", "/bucket/k?uploadId=u&partNumber=1", "X-Amz-Copy-Source: bucket/k\r\nX-Amz-Copy-Source-Range: bytes=0-1", ""},
		{"POST", "/bucket/k?uploads", "X-Amz-Checksum-Algorithm: CRC64NVME", ""},
		{"POST", "/bucket/k?uploadId=u", "",
			`<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>e</ETag></Part>` +
				`</CompleteMultipartUpload>`},
		{"POST", "/bucket?delete", "", `<Delete><Quiet>true</Quiet><Object><Key>k</Key></Object></Delete>`},
		{"PUT", "/bucket?tagging", "", tags},
		{"PUT", "/bucket/k?tagging", "", tags},
		{"PUT", "/bucket?acl", "X-Amz-Acl: private", ""},
		{"PUT", "/bucket?versioning", "", `<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>`},
		{"PUT", "/bucket?cors", "Origin: http://x", `<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin>` +
			`<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>`},
		{"PUT", "/bucket?lifecycle", "", `<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>a</Prefix>` +
			`</Filter><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>`},
		{"PUT", "/bucket?policy", "", `{"Statement":[{"Effect":"Deny","Principal":{"AWS":"222222222222"},` +
			`"Action":"s3:*","Resource":"arn:aws:s3:::bucket/*","Condition":{"StringLike":{"s3:prefix":["a*"]}}}]}`},
		{"POST", "/bucket", "Content-Type: multipart/form-data; boundary=x",
			"--x\r\nContent-Disposition: form-data; name=\"key\"\r\n\r\nk\r\n--x\r\n" +
				"Content-Disposition: form-data; name=\"file\"\r\n\r\nhello\r\n--x--\r\n"},
	} {
		f.Add(seed[0], seed[1], seed[2], []byte(seed[3]))
	}
	s := newSite(f)
	s.AccessLogs = new(AccessLogs)
	open := s.Open
	s.Open = func(r *http.Request, bucket string) (sigv4.Identity, *sigv4.Body, error) {
		_, body, err := open(r, bucket)
		return sigv4.Identity{AccountID: myAccount}, body, err
	}
	f.Fuzz(func(t *testing.T, method, target, head string, body []byte) {
		u, err := url.ParseRequestURI(target)
		if err != nil || !strings.HasPrefix(target, "/") {
			return
		}
		for _, b := range s.Store.Buckets("") { // what it finds is to be found again, alone
			if err := s.Empty(t.Context(), b.Owner); err != nil {
				t.Fatal(b.Name, err)
			}
		}
		if err := s.Store.CreateBucket(t.Context(), "bucket", myAccount, nil, nil); err != nil {
			t.Fatal(err)
		}
		s.call(&http.Request{Method: "PUT", URL: &url.URL{Path: "/bucket/k"}, Header: http.Header{}}, []byte("object"))
		r := &http.Request{Method: method, URL: u, RequestURI: target, Header: http.Header{}}
		for line := range strings.SplitSeq(head, "\r\n") {
			name, value, _ := strings.Cut(line, ": ")
			r.Header.Add(textproto.CanonicalMIMEHeaderKey(name), value)
		}
		out := s.call(r, body)
		if out.Code == http.StatusInternalServerError {
			t.Errorf("%s", out.Body)
		}
		if out.Header().Get("Content-Type") == "application/xml" {
			d := xml.NewDecoder(out.Body)
			for err = nil; err == nil; {
				_, err = d.Token()
			}
			if err != io.EOF {
				t.Errorf("the answer can't be read: %v", err)
			}
		}
	})
}

// call has the server answer r, whose client has ended.
func (s *site) call(r *http.Request, body []byte) *httptest.ResponseRecorder {
	r.Host, r.Body, r.ContentLength = "s3.test", io.NopCloser(bytes.NewReader(body)), int64(len(body))
	out := httptest.NewRecorder()
	func() {
		defer func() {
			if p := recover(); p != nil && p != http.ErrAbortHandler {
				panic(p)
			}
		}()
		s.ServeHTTP(out, r)
	}()
	return out
}

// FuzzSetting has settings of buckets checked. What is taken is kept as it came, and is
// read later: as what it was taken for.
func FuzzSetting(f *testing.F) {
	f.Add("lifecycle",
		`<L><Rule><Status>Enabled</Status><Filter/><Expiration><Days>9223372036854775807</Days></Expiration></Rule></L>`)
	f.Add("lifecycle", `<L><Rule><Status>Enabled</Status><Filter/><Expiration><Days>1</Days></Expiration></Rule></L>`)
	f.Add("cors", `<C><CORSRule><AllowedOrigin>a*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></C>`)
	f.Fuzz(func(t *testing.T, what, text string) {
		c := &call{Request: httptest.NewRequest("PUT", "/bucket", nil), name: "bucket",
			bucket: &object.Bucket{Name: "bucket", Owner: myAccount, Settings: map[string]string{}}}
		check := map[string]func(*call, []byte) error{"cors": checkCORS, "lifecycle": checkLifecycle}[what]
		if check == nil || check(c, []byte(text)) != nil {
			return
		}
		c.bucket.Settings[what] = text
		switch what {
		case "cors":
			ruleFor(c.bucket, "http://x", "GET", []string{"a"})
		case "lifecycle":
			var all rules
			if err := parse([]byte(text), &all); err != nil || len(all.Rule) == 0 {
				t.Error("the life cycle was taken, and has no rules", err)
			}
			now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
			for _, r := range all.Rule {
				v := object.Version{Name: "k", Latest: true, Modified: now}
				if _, gone := new(expiry).next([]rule{r}, &v, true, now); gone && r.Expiration.Date.IsZero() {
					t.Errorf("an object ends at once by %+v", r.Expiration)
				}
			}
		}
	})
}

// FuzzPostPolicy holds forms to policies, of which the client has made up all.
func FuzzPostPolicy(f *testing.F) {
	f.Add(`{"expiration":"2100-01-01T00:00:00Z","conditions":[{"bucket":"bucket"},["starts-with","$key","k"],`+
		`["eq","$acl","private"],["content-length-range",1,10]]}`, "acl", "private")
	f.Add(`{"expiration":"2100-01-01T00:00:00Z","conditions":[["eq","$key","k"],["content-length-range",-1,1e300]]}`, "a",
		"")
	f.Add(`{"expiration":"2100-01-01T00:00:00Z","conditions":[["eq","$key","k"],["content-length-range",0,1e300]]}`, "key",
		"k")
	f.Fuzz(func(t *testing.T, policy, name, value string) {
		c := &call{name: "bucket"}
		form := map[string]string{"key": "k", strings.ToLower(name): value,
			"policy": base64.StdEncoding.EncodeToString([]byte(policy))}
		least, most, err := c.checkForm(form)
		if err == nil && (least < 0 || most < 0 || most > maxObject) {
			t.Errorf("a file has %d to %d bytes", least, most)
		}
		if err != nil && cloud.FaultCode(err) == "" {
			t.Errorf("%v is no fault of the client's", err)
		}
		if err == nil && !strings.Contains(policy, "key") && !strings.Contains(policy, `\u`) {
			t.Error("the policy does not say which key")
		}
	})
}

func FuzzRange(f *testing.F) {
	f.Add("bytes=0-4", int64(5))
	f.Add("bytes=-9223372036854775807", int64(5))
	f.Add("bytes=3-", int64(0))
	f.Fuzz(func(t *testing.T, text string, size int64) {
		if size < 0 {
			return
		}
		start, n, some, err := rangeIn(text, size)
		if err == nil && (start < 0 || n < 0 || start > size || n > size-start || some && n == 0) {
			t.Errorf("%q of %d bytes is %d from %d on", text, size, n, start)
		}
		if !some && err == nil && (start != 0 || n != size) {
			t.Errorf("%q of %d bytes is not all of them", text, size)
		}
	})
}

func FuzzCopySource(f *testing.F) {
	f.Add("/bucket/a%20b?versionId=1", "a/b ?versionId=+%")
	s := newSite(f)
	sourceOf := func(text string) (bucket, key, version string, err error) {
		from, err := (&call{s: s.Server, Request: &http.Request{Header: http.Header{"X-Amz-Copy-Source": {text}}}}).
			parseSource()
		return from.bucket, from.key, from.version, err
	}
	f.Fuzz(func(t *testing.T, text, key string) {
		if _, k, _, err := sourceOf(text); err == nil && k == "" {
			t.Errorf("%q has no key", text)
		}
		if key == "" || !utf8.ValidString(key) {
			return
		}
		b, k, v, err := sourceOf("bucket/" + escapeKey(key) + "?versionId=v")
		if err != nil || b != "bucket" || k != key || v != "v" {
			t.Errorf("%q became %q %q %q, %v", key, b, k, v, err)
		}
		if _, k, _, err := sourceOf(url.QueryEscape("bucket/" + key)); err != nil || k != key {
			t.Errorf("as a form value, %q became %q, %v", key, k, err)
		}
	})
}
