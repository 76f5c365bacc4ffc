package sigv4

import (
	"context"
	"crypto/hmac"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// What X-Amz-Content-Sha256 says of a body that was not hashed in one piece.
const (
	unsignedPayload = "UNSIGNED-PAYLOAD"
	signedChunks    = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"
	signedTrailer   = "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"
	unsignedTrailer = "STREAMING-UNSIGNED-PAYLOAD-TRAILER"
)

// conditions are headers that SDKs may move into the query.
var conditions = []string{"If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since"}

// Open tells who signed r by the rules of S3, by its head alone, and returns its
// body: whoever reads that to its end knows that it is what was signed. bucket is
// the one that r's host names, if it does. Nobody has signed for the Identity{}.
//
// Other than elsewhere the path is signed as it stands. Each header that begins with
// X-Amz- has to be signed, for one that somebody adds to a presigned request would
// have it do something else.
func (v *Verifier) Open(r *http.Request, bucket string) (Identity, *Body, error) {
	auth := r.Header["Authorization"]
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil { // without what can't be read it would be another request than was signed
		return Identity{}, nil, refuse(Incomplete, "The query is not well-formed: %v", err)
	}
	for name, values := range query { // they override the headers, which the holder of a presigned URL can choose
		if name = http.CanonicalHeaderKey(name); slices.Contains(conditions, name) {
			r.Header[name] = values
		}
	}
	presigned4, presigned2 := query.Has("X-Amz-Signature") || len(auth) == 0 && query.Has("X-Amz-Credential"),
		query.Has("Signature") && query.Has("AWSAccessKeyId")
	var c claim
	switch {
	case len(auth) > 1 || len(auth) == 1 && (presigned4 || presigned2) || presigned4 && presigned2:
		err = refuse(Incomplete, "The request is signed more than once.")
	case len(auth) == 1 && strings.HasPrefix(auth[0], algorithm+" "):
		c, err = v.header(r, auth[0])
	case len(auth) == 1 && strings.HasPrefix(auth[0], "AWS "):
		c, err = v.headerS3(r, auth[0][len("AWS "):], bucket)
	case len(auth) == 1:
		err = refuse(Incomplete, "The Authorization header is not supported: it must begin with %s or AWS.", algorithm)
	case presigned4:
		c, err = v.presigned(r)
	case presigned2:
		takeHeaders(r, query) // which are signed as such
		c, err = v.presignedS3(r, bucket)
	default:
		body, err := newBody(r, r.Header.Get(contentHash), nil)
		return Identity{}, body, err
	}
	if err != nil {
		return Identity{}, nil, err
	}
	keyID, token := c.key()
	cred, err := v.credentialOf(r.Context(), keyID, token)
	if err != nil {
		return Identity{}, nil, err
	}
	payload, chain := r.Header.Get(contentHash), (*chain)(nil)
	if s, ok := c.(*signature); ok {
		payload, chain, err = v.checkS3(r, s, cred.Secret)
	} else {
		err = c.check(v, r, nil, cred.Secret)
	}
	if err != nil {
		return Identity{}, nil, err
	}
	if presigned4 {
		takeHeaders(r, query)
	}
	body, err := newBody(r, payload, chain)
	if s, ok := c.(*signature); ok && err == nil {
		body.LiteralPlus = s.plus
	}
	return cred.identity(keyID), body, err
}

// takeHeaders gives r the headers that its query has in their place. A checksum is none of
// them to S3: SDKs make it of the body that there is when they sign, which is empty.
func takeHeaders(r *http.Request, query url.Values) {
	for name, values := range query {
		name = http.CanonicalHeaderKey(name)
		if strings.HasPrefix(name, "X-Amz-") && !strings.Contains(name, "Checksum") && r.Header[name] == nil {
			r.Header[name] = values
		}
	}
}

// checkS3 checks a signature of version 4, and returns what it says of the body.
func (v *Verifier) checkS3(r *http.Request, s *signature, secret string) (payload string, c *chain, err error) {
	inQuery := r.Header.Get("Authorization") == ""
	for name := range r.Header {
		lower := strings.ToLower(name)
		if strings.HasPrefix(lower, "x-amz-") && !s.coversHeader(name) && !(inQuery && name == contentHash) {
			return "", nil, &Error{Unsigned, "There were headers present in the request which were not signed: " + lower,
				[]any{"HeadersNotSigned", lower}}
		}
	}
	payload = r.Header.Get(contentHash)
	switch {
	case inQuery && !s.coversHeader(contentHash):
		if payload = r.URL.Query().Get(contentHash); payload == "" {
			payload = unsignedPayload
		}
	case payload == "" && !inQuery:
		return "", nil, refuse(Incomplete, "Missing required header for this request: x-amz-content-sha256")
	}
	key, fresh := v.keys.derive(secret, s)
	s.plus = !s.matches(key, canonicalRequest(r, s, s.query, payload, pathRules{space: true}))
	if s.plus && !s.matches(key, canonicalRequest(r, s, s.query, payload, pathRules{})) {
		return "", nil, refuse(BadSignature, "The request signature we calculated does not match the signature you "+
			"provided. Check your key and signing method.")
	}
	if fresh {
		v.keys.keep(secret, s, key)
	}
	return payload, &chain{key: key, head: s.at.UTC().Format(basicTime) + "\n" + s.scope() + "\n",
		last: strings.ToLower(s.sum)}, nil
}

// An s3signature is one of version 2 as S3 had it: an HMAC over some headers and what
// the request is about.
// https://docs.aws.amazon.com/AmazonS3/latest/userguide/RESTAuthentication.html
type s3signature struct {
	keyID, token, sum, date, bucket string
}

func (s *s3signature) key() (id, token string)       { return s.keyID, s.token }
func (s *s3signature) coversBody(*http.Request) bool { return false }
func (s *s3signature) coversHeader(name string) bool { return strings.HasPrefix(name, "X-Amz-") }

// headerS3 reads KEY:SIGNATURE.
func (v *Verifier) headerS3(r *http.Request, text, bucket string) (claim, error) {
	s := &s3signature{token: r.Header.Get("X-Amz-Security-Token"), bucket: bucket}
	s.keyID, s.sum, _ = strings.Cut(text, ":")
	at, err := headerTime(r.Header)
	if err != nil {
		return nil, err
	}
	if age := v.now().Sub(at); age > maxSkew || age < -maxSkew {
		return nil, refuse(Expired, "The request was signed at %s; the server time is %s.", at.Format(time.RFC3339),
			v.now().UTC().Format(time.RFC3339))
	}
	if r.Header.Get("X-Amz-Date") == "" {
		s.date = r.Header.Get("Date")
	}
	return s, nil
}

// presignedS3 reads a signature of version 2 in the query.
func (v *Verifier) presignedS3(r *http.Request, bucket string) (claim, error) {
	q := r.URL.Query()
	s := &s3signature{keyID: q.Get("AWSAccessKeyId"), sum: q.Get("Signature"), date: q.Get("Expires"), bucket: bucket,
		token: q.Get("x-amz-security-token")}
	secs, err := strconv.ParseInt(s.date, 10, 64)
	if err != nil {
		return nil, refuse(Missing, "Expires must be the seconds since 1970 at which the request expires.")
	}
	if now := v.now(); now.Unix() > secs {
		return nil, expired("The request has expired", time.Unix(secs, 0), now)
	}
	return s, nil
}

// resources are the parameters that say what a request is about.
var resources = []string{
	"accelerate", "acl", "analytics", "cors", "delete", "encryption", "inventory", "lifecycle", "location", "logging",
	"metrics", "notification", "object-lock", "partNumber", "policy", "publicAccessBlock", "replication", "requestPayment",
	"response-cache-control", "response-content-disposition", "response-content-encoding", "response-content-language",
	"response-content-type", "response-expires", "restore", "retention", "select", "select-type", "tagging", "torrent",
	"uploadId", "uploads", "versionId", "versioning", "versions", "website",
	"abac", "annotation", "attributes", "intelligent-tiering", "legal-hold", "metadataAnnotationTable",
	"metadataConfiguration", "metadataInventoryTable", "metadataJournalTable", "metadataTable", "ownershipControls",
	"policyStatus", "renameObject", "session", "tagKeys",
}

func (s *s3signature) check(_ *Verifier, r *http.Request, _ []byte, secret string) error {
	var b strings.Builder
	b.WriteString(r.Method + "\n" + r.Header.Get("Content-Md5") + "\n" + r.Header.Get("Content-Type") + "\n" + s.date +
		"\n")
	var names []string
	for name := range r.Header {
		if strings.HasPrefix(name, "X-Amz-") {
			names = append(names, name)
		}
	}
	slices.SortFunc(names, func(a, b string) int { return strings.Compare(strings.ToLower(a), strings.ToLower(b)) })
	for _, name := range names {
		b.WriteString(strings.ToLower(name) + ":")
		for i, value := range r.Header[name] {
			if i > 0 {
				b.WriteByte(',')
			}
			b.Write(appendSqueezed(nil, value))
		}
		b.WriteByte('\n')
	}
	if s.bucket != "" {
		b.WriteString("/" + s.bucket)
	}
	path, head := pathOrSlash(rawPath(r)), b.String()
	b.Reset()
	mark := byte('?')
	params := splitQuery(r.URL.RawQuery)
	slices.SortFunc(params, func(a, b pair) int { return strings.Compare(a.name, b.name) })
	for _, p := range params {
		if !slices.Contains(resources, p.name) {
			continue
		}
		b.WriteByte(mark)
		if b.WriteString(p.name); p.value != "" {
			b.WriteString("=" + p.value)
		}
		mark = '&'
	}
	signs := func(path string) bool { return equal(hmacSHA1(secret, head+path+b.String()), s.sum) }
	// botocore signs /BUCKET/ and sends /BUCKET. For a bucket, and only there, both mean the same.
	isBucket := s.bucket == "" && path != "/" && strings.Count(path, "/") == 1
	if !signs(path) && !(isBucket && signs(path+"/")) {
		return refuse(BadSignature, "The request signature we calculated does not match the signature you provided. "+
			"Check your key and signing method.")
	}
	return nil
}

func hmacSHA1(secret, text string) string {
	h := hmac.New(sha1.New, []byte(secret))
	h.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(h.Sum(nil))
}

func equal(a, b string) bool { return subtle.ConstantTimeCompare([]byte(a), []byte(b)) == 1 }

// OpenForm tells who signed the policy of a browser's form, whose fields are given by
// their names in lower case.
// https://docs.aws.amazon.com/AmazonS3/latest/API/sigv4-authentication-HTTPPOST.html
func (v *Verifier) OpenForm(ctx context.Context, form map[string]string) (Identity, error) {
	if form["x-amz-signature"] == "" && form["signature"] == "" {
		return Identity{}, nil
	}
	if form["x-amz-signature"] == "" {
		cred, err := v.credentialOf(ctx, form["awsaccesskeyid"], form["x-amz-security-token"])
		if err == nil && !equal(hmacSHA1(cred.Secret, form["policy"]), form["signature"]) {
			err = refuse(BadSignature, "The signature does not match the form's policy.")
		}
		return cred.identity(form["awsaccesskeyid"]), err
	}
	s := &signature{sum: form["x-amz-signature"], token: form["x-amz-security-token"]}
	if form["x-amz-algorithm"] != algorithm {
		return Identity{}, refuse(Incomplete, "x-amz-algorithm must be %s", algorithm)
	}
	if err := s.credential(form["x-amz-credential"], "host"); err != nil {
		return Identity{}, err
	}
	cred, err := v.credentialOf(ctx, s.keyID, s.token)
	if err != nil {
		return Identity{}, err
	}
	key, _ := v.keys.derive(cred.Secret, s)
	if !equal(hex.EncodeToString(hmacSHA256(key, []byte(form["policy"]))), s.sum) {
		return Identity{}, refuse(BadSignature, "The signature does not match the form's policy.")
	}
	return cred.identity(s.keyID), nil
}
