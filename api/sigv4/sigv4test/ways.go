package sigv4test

import (
	"cmp"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"net/url"
	"strings"
	"time"
)

// A Way is one of those in which clients sign. Sign returns a request to url for
// what form says, good for 15 minutes.
type Way struct {
	Name string
	Sign func(url, form, keyID, secret string) (*http.Request, error)
}

// Ways are all there are: each version of signatures, by each method.
var Ways = []Way{
	{"version 2 GET", version2(http.MethodGet)},   // Libcloud
	{"version 2 POST", version2(http.MethodPost)}, // boto until 2.45, old euca2ools
	{"header GET", get},                           // Libcloud in newer regions
	{"header POST", Post},                         // AWS's own
	{"presigned GET", presigned(http.MethodGet)},
	{"presigned POST", presigned(http.MethodPost)},
}

const formType = "application/x-www-form-urlencoded"

// version2 signs all parameters, which a GET has in its query and a POST in its body.
func version2(method string) func(to, form, keyID, secret string) (*http.Request, error) {
	return func(to, form, keyID, secret string) (*http.Request, error) {
		u, err := url.Parse(to)
		if err != nil {
			return nil, err
		}
		params, err := url.ParseQuery(form)
		if err != nil {
			return nil, err
		}
		params.Set("AWSAccessKeyId", keyID)
		params.Set("SignatureMethod", "HmacSHA256")
		params.Set("SignatureVersion", "2")
		params.Set("Timestamp", time.Now().UTC().Format("2006-01-02T15:04:05Z"))
		text := method + "\n" + u.Host + "\n/\n" + canonical(params)
		params.Set("Signature", base64.StdEncoding.EncodeToString(mac([]byte(secret), text)))
		if method == http.MethodGet {
			return http.NewRequest(method, to+"/?"+canonical(params), nil)
		}
		r, err := http.NewRequest(method, to+"/", strings.NewReader(canonical(params)))
		if err == nil {
			r.Header.Set("Content-Type", formType)
		}
		return r, err
	}
}

// canonical is the query of params as AWS wants it signed: sorted, a blank as %20.
func canonical(params url.Values) string { return strings.ReplaceAll(params.Encode(), "+", "%20") }

// get signs the query in a header.
func get(to, form, keyID, secret string) (*http.Request, error) {
	params, err := url.ParseQuery(form)
	if err != nil {
		return nil, err
	}
	r, err := http.NewRequest(http.MethodGet, to+"/?"+canonical(params), nil)
	if err != nil {
		return nil, err
	}
	now := time.Now().UTC()
	r.Header.Set("X-Amz-Date", now.Format(basicTime))
	scope, sig := version4(r, now, forEC2, "host;x-amz-date",
		"host:"+r.URL.Host+"\nx-amz-date:"+now.Format(basicTime)+"\n",
		sum(""), secret)
	r.Header.Set("Authorization",
		"AWS4-HMAC-SHA256 Credential="+keyID+"/"+scope+", SignedHeaders=host;x-amz-date, Signature="+sig)
	return r, nil
}

// presigned has the signature in the query. The parameters of a POST are in its body.
func presigned(method string) func(to, form, keyID, secret string) (*http.Request, error) {
	return func(to, form, keyID, secret string) (*http.Request, error) {
		params, body := url.Values{}, form
		if method == http.MethodGet {
			var err error
			if params, err = url.ParseQuery(form); err != nil {
				return nil, err
			}
			body = ""
		}
		now := time.Now().UTC()
		params.Set("X-Amz-Algorithm", "AWS4-HMAC-SHA256")
		params.Set("X-Amz-Credential", keyID+"/"+now.Format("20060102")+forEC2)
		params.Set("X-Amz-Date", now.Format(basicTime))
		params.Set("X-Amz-Expires", "900")
		params.Set("X-Amz-SignedHeaders", "host")
		r, err := http.NewRequest(method, to+"/?"+canonical(params), strings.NewReader(body))
		if err != nil {
			return nil, err
		}
		if body != "" {
			r.Header.Set("Content-Type", formType)
		}
		_, sig := version4(r, now, forEC2, "host", "host:"+r.URL.Host+"\n", sum(body), secret)
		r.URL.RawQuery += "&X-Amz-Signature=" + sig
		return r, nil
	}
}

const basicTime = "20060102T150405Z"

// forEC2 is the region and service of a signature's scope.
const forEC2 = "/any/ec2/aws4_request"

// version4 returns the scope and the signature of a request, whose query is canonical, and
// whose body has that hash.
func version4(r *http.Request, now time.Time, what, names, headers, hash, secret string) (scope, signature string) {
	path := cmp.Or(r.URL.EscapedPath(), "/")
	if !strings.Contains(what, "/s3/") { // other services sign the path escaped twice
		path = strings.ReplaceAll(path, "%", "%25")
	}
	request := r.Method + "\n" + path + "\n" + r.URL.RawQuery + "\n" + headers + "\n" + names + "\n" + hash
	scope = now.Format("20060102") + what
	key := []byte("AWS4" + secret)
	for part := range strings.SplitSeq(scope, "/") {
		key = mac(key, part)
	}
	text := "AWS4-HMAC-SHA256\n" + now.Format(basicTime) + "\n" + scope + "\n" + sum(request)
	return scope, hex.EncodeToString(mac(key, text))
}
