package sigv4

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"eucad/store/cloud"
)

const (
	maxSkew    = 15 * time.Minute   // between our clock and the signer's
	maxPresign = 7 * 24 * time.Hour // longest life of a presigned request
	maxAuth    = 8 << 10            // bytes of an Authorization header
	maxSigned  = 100                // signed headers

	algorithm   = "AWS4-HMAC-SHA256"
	terminator  = "aws4_request"
	basicTime   = "20060102T150405Z"
	target      = "X-Amz-Target" // names the operation in the JSON protocol
	contentHash = "X-Amz-Content-Sha256"
)

// A Verifier checks signatures. It may be used by many goroutines at once; its
// fields must not change once it is in use.
type Verifier struct {
	// Key finds the secret of an access key; ErrNoKey when there is none.
	Key func(ctx context.Context, accessKeyID string) (Credential, error)

	// Session opens temporary credentials, which their token contains. It returns ErrNoKey or
	// ErrExpiredToken for those that are not valid. If it is nil, Key is asked.
	Session func(ctx context.Context, accessKeyID, token string) (Credential, error)

	// Scope, if set, says why Verify must refuse a signature for this region and service, or returns "".
	Scope func(region, service string) (problem string)

	// Now is the clock; time.Now when nil.
	Now func() time.Time

	keepPath bool // for the vectors of AWS's suite that do not clean the path

	keys keyCache
}

// Verify tells who signed r: all of it that an API reads, which is the query, the
// body and, in the JSON protocol, the header that names the operation. A part that
// the signature does not cover is refused, whatever the version. body is the whole
// body, already read. A refusal is an *Error; any other error comes from Key.
//
// Without Scope, region and service are taken from the signature as they are: clients of
// private clouds call them what they like (boto 2 takes them from the address,
// euca2ools invents a region), and the secret is bound to the cloud anyway.
func (v *Verifier) Verify(r *http.Request, body []byte) (Identity, error) {
	c, err := v.claim(r, body)
	if err != nil {
		return Identity{}, err
	}
	if len(body) > 0 && !c.coversBody(r) {
		return Identity{}, refuse(Incomplete,
			"The signature does not cover the body of a %s: the parameters must be in the query.", r.Method)
	}
	if r.Header.Get(target) != "" && !c.coversHeader(target) {
		return Identity{}, refuse(Incomplete, "'%s' must be a 'SignedHeader' in the signature.", target)
	}
	keyID, token := c.key()
	cred, err := v.credentialOf(r.Context(), keyID, token)
	if err != nil {
		return Identity{}, err
	}
	if err := c.check(v, r, body, cred.Secret); err != nil {
		return Identity{}, err
	}
	if s, ok := c.(*signature); ok && v.Scope != nil {
		if problem := v.Scope(s.region, s.service); problem != "" {
			return Identity{}, refuse(WrongScope, "Credential should be scoped to a valid region. %s", problem)
		}
	}
	return cred.identity(keyID), nil
}

// Look refuses r for what its head alone shows, so that nobody need read the
// body of a stranger: a signature that is late or malformed, a key that does not
// exist. It reports whether the head names a key. That of a POST of version 2
// does not, for there all is in the body.
func (v *Verifier) Look(r *http.Request) (named bool, err error) {
	c, err := v.claim(r, nil)
	if e, ok := errors.AsType[*Error](err); ok && e.Reason == Missing && r.Method == http.MethodPost {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	keyID, token := c.key()
	_, err = v.credentialOf(r.Context(), keyID, token)
	return err == nil, err
}

// A claim is a signature taken apart, of a time that is right. Whether it is
// true is yet to be seen.
type claim interface {
	key() (id, token string)
	coversBody(r *http.Request) bool
	coversHeader(name string) bool
	check(v *Verifier, r *http.Request, body []byte, secret string) error
}

// claim finds the signature of r. There is one: of two, nobody could tell which
// of them a proxy before us went by.
func (v *Verifier) claim(r *http.Request, body []byte) (claim, error) {
	auth := r.Header["Authorization"]
	presigned := strings.Contains(r.URL.RawQuery, "X-Amz-Signature=")
	switch {
	case len(auth) > 1 || len(auth) == 1 && presigned:
		return nil, refuse(Incomplete, "The request is signed more than once.")
	case len(auth) == 1 && strings.HasPrefix(auth[0], algorithm+" "):
		return v.header(r, auth[0])
	case len(auth) == 1 && auth[0] != "":
		scheme, _, _ := strings.Cut(auth[0], " ")
		return nil, refuse(Incomplete, "Authorization scheme %q is not supported; use %s", cloud.Clip(scheme), algorithm)
	case presigned:
		return v.presigned(r)
	}
	return v.version2(r, body)
}

// signature is a version 4 signature taken apart.
type signature struct {
	keyID, date, region, service string    // the credential
	signed                       []string  // names of the signed headers, lower case
	sum                          string    // hex
	at                           time.Time // when it was made
	query                        string    // canonical query
	late                         string    // the same without a token that was added after signing; "" if there is none
	token                        string    // session token that came along
	plus                         bool      // see Body.LiteralPlus
}

func (s *signature) key() (id, token string) { return s.keyID, s.token }

func (s *signature) coversBody(*http.Request) bool { return true }

func (s *signature) coversHeader(name string) bool {
	return slices.Contains(s.signed, strings.ToLower(name))
}

func (s *signature) scope() string {
	return s.date + "/" + s.region + "/" + s.service + "/" + terminator
}

// header reads a signature in the Authorization header.
func (v *Verifier) header(r *http.Request, auth string) (claim, error) {
	if len(auth) > maxAuth {
		return nil, refuse(Incomplete, "Authorization header is longer than %d bytes", maxAuth)
	}
	credential, signed, sum := authFields(strings.TrimPrefix(auth, algorithm+" "))
	for _, f := range [...][2]string{{"Credential", credential}, {"SignedHeaders", signed}, {"Signature", sum}} {
		if f[1] == "" {
			return nil, refuse(Incomplete, "Authorization header requires '%s' parameter.", f[0])
		}
	}
	s := &signature{sum: sum, token: r.Header.Get("X-Amz-Security-Token")}
	if err := s.credential(credential, signed); err != nil {
		return nil, err
	}
	var err error
	if s.at, err = headerTime(r.Header); err != nil {
		return nil, err
	}
	if age := v.now().Sub(s.at); age > maxSkew || age < -maxSkew {
		return nil, refuse(Expired, "The request was signed at %s; the server time is %s.",
			s.at.Format(time.RFC3339), v.now().UTC().Format(time.RFC3339))
	}
	s.query = canonicalQuery(r.URL.RawQuery)
	return s, s.checkDay()
}

// authFields splits "A=x, B=y"; the blanks are optional (boto 2 sends none).
func authFields(s string) (credential, signed, sum string) {
	for part := range strings.SplitSeq(s, ",") {
		switch name, value, _ := strings.Cut(strings.TrimSpace(part), "="); name {
		case "Credential":
			credential = value
		case "SignedHeaders":
			signed = value
		case "Signature":
			sum = value
		}
	}
	return credential, signed, sum
}

// presigned reads a signature in the query.
func (v *Verifier) presigned(r *http.Request) (claim, error) {
	q := map[string]string{}
	for _, p := range splitQuery(r.URL.RawQuery) {
		if strings.HasPrefix(p.name, "X-Amz-") {
			q[p.name] = p.value
		}
	}
	for _, name := range []string{"X-Amz-Algorithm", "X-Amz-Credential", "X-Amz-Date", "X-Amz-SignedHeaders",
		"X-Amz-Signature"} {
		if q[name] == "" {
			return nil, refuse(Incomplete, "AWS query-string parameters must include '%s'.", name)
		}
	}
	if q["X-Amz-Algorithm"] != algorithm {
		return nil, refuse(Incomplete, "X-Amz-Algorithm must be %s", algorithm)
	}
	s := &signature{sum: q["X-Amz-Signature"], token: q["X-Amz-Security-Token"]}
	if err := s.credential(q["X-Amz-Credential"], q["X-Amz-SignedHeaders"]); err != nil {
		return nil, err
	}
	var err error
	if s.at, err = time.Parse(basicTime, q["X-Amz-Date"]); err != nil {
		return nil, refuse(Incomplete, "X-Amz-Date must be like %s", basicTime)
	}
	life := maxSkew // some signers of POSTs leave it out
	if e := q["X-Amz-Expires"]; e != "" {
		secs, err := strconv.Atoi(e)
		// AWS's STS ignores the value. Kubernetes tokens say 0 or 60 seconds, and are used for 14 minutes.
		if s.service == "sts" && secs >= 0 {
			secs = max(secs, int(maxSkew/time.Second))
		}
		if err != nil || secs < 1 || secs > int(maxPresign/time.Second) {
			return nil, refuse(Incomplete, "X-Amz-Expires must be 1 to %d seconds", int(maxPresign/time.Second))
		}
		life = time.Duration(secs) * time.Second
	}
	if age := v.now().Sub(s.at); age > life || age < -maxSkew {
		return nil, expired(fmt.Sprintf("The request was valid for %s from %s", life, s.at.Format(time.RFC3339)),
			s.at.Add(life), v.now())
	}
	s.query = canonicalQuery(r.URL.RawQuery, "X-Amz-Signature")
	if s.token != "" { // some services' clients append the token after they have signed
		s.late = canonicalQuery(r.URL.RawQuery, "X-Amz-Signature", "X-Amz-Security-Token")
	}
	return s, s.checkDay()
}

// credential takes KEY/DATE/REGION/SERVICE/aws4_request and the list of signed headers apart.
func (s *signature) credential(cred, signed string) error {
	rest := cred
	for _, part := range [...]*string{&s.keyID, &s.date, &s.region, &s.service} {
		*part, rest, _ = strings.Cut(rest, "/")
	}
	if s.keyID == "" || len(s.date) != 8 || rest != terminator || len(cred) > 512 {
		return refuse(Incomplete, "Credential must be KEY/YYYYMMDD/REGION/SERVICE/%s, not '%s'", terminator, cloud.Clip(cred))
	}
	if strings.Count(signed, ";") >= maxSigned {
		return refuse(Incomplete, "SignedHeaders names more than %d headers", maxSigned)
	}
	if s.signed = strings.Split(signed, ";"); !slices.Contains(s.signed, "host") {
		return refuse(Incomplete, "'Host' must be a 'SignedHeader' in the signature.")
	}
	if len(s.sum) != 2*sha256.Size || strings.Trim(s.sum, "0123456789abcdefABCDEF") != "" {
		return refuse(Incomplete, "Signature must be %d hex digits", 2*sha256.Size)
	}
	return nil
}

// headerTime reads X-Amz-Date or, without it, Date.
func headerTime(h http.Header) (time.Time, error) {
	value := h.Get("X-Amz-Date")
	if value == "" {
		value = h.Get("Date")
	}
	if value == "" {
		return time.Time{}, refuse(Incomplete,
			"Authorization header requires existence of either a 'X-Amz-Date' or a 'Date' header.")
	}
	if t, err := time.Parse(basicTime, value); err == nil {
		return t, nil
	}
	if t, err := http.ParseTime(value); err == nil {
		return t, nil
	}
	if t, err := time.Parse(time.RFC1123Z, value); err == nil { // s3cmd's of version 2
		return t, nil
	}
	return time.Time{}, refuse(Incomplete, "Date must be like %s, not '%s'", basicTime, cloud.Clip(value))
}

// checkDay says whether the credential is for the day of the signature.
func (s *signature) checkDay() error {
	if day := s.at.UTC().AppendFormat(make([]byte, 0, 8), "20060102"); s.date != string(day) {
		return refuse(Incomplete,
			"Date in Credential scope does not match YYYYMMDD from ISO-8601 version of date from HTTP: '%s' != '%s'",
			s.date, string(day))
	}
	return nil
}

// check computes the signature that r should have and compares.
func (s *signature) check(v *Verifier, r *http.Request, body []byte, secret string) error {
	payload, err := v.payloadHash(r, body)
	if s.isBlock(r) && r.Header.Get(contentHash) == unsignedPayload {
		payload, err = unsignedPayload, nil
	}
	if err != nil {
		return err
	}
	key, fresh := v.keys.derive(secret, s)
	if !s.matches(key, canonicalRequest(r, s, s.query, payload, v.pathRules())) &&
		(s.late == "" || !s.matches(key, canonicalRequest(r, s, s.late, payload, v.pathRules()))) &&
		(!s.isBlock(r) || !s.matches(key, canonicalRequest(r, s, s.query, unsignedPayload, v.pathRules()))) {
		return refuse(BadSignature, "The request signature we calculated does not match the signature you provided.")
	}
	if fresh {
		v.keys.keep(secret, s, key)
	}
	return nil
}

// isBlock tells whether r brings a block of a snapshot (PutSnapshotBlock of EBS): of that SDKs
// sign the checksum, and over TLS not the body.
func (s *signature) isBlock(r *http.Request) bool {
	return s.service == "ebs" && r.Method == http.MethodPut && s.coversHeader("X-Amz-Checksum")
}

// matches tells whether the signature is that of a canonical request by key.
func (s *signature) matches(key, request []byte) bool {
	return subtle.ConstantTimeCompare([]byte(s.compute(key, request)), []byte(strings.ToLower(s.sum))) == 1
}

// compute returns the signature of a canonical request, in hex.
func (s *signature) compute(key, request []byte) string {
	hash := sha256.Sum256(request)
	b := append(make([]byte, 0, 256), algorithm+"\n"...)
	b = s.at.UTC().AppendFormat(b, basicTime)
	b = append(b, '\n')
	b = append(b, s.scope()...)
	b = append(b, '\n')
	b = hex.AppendEncode(b, hash[:])
	return hex.EncodeToString(hmacSHA256(key, b))
}

// credentialOf finds the credential of a key and checks the session token.
func (v *Verifier) credentialOf(ctx context.Context, keyID, token string) (Credential, error) {
	find := v.Key
	if token != "" && v.Session != nil {
		find = func(ctx context.Context, keyID string) (Credential, error) { return v.Session(ctx, keyID, token) }
	}
	cred, err := find(ctx, keyID)
	if errors.Is(err, ErrExpiredToken) {
		return cred, refuse(ExpiredToken, "The security token included in the request is expired")
	}
	if errors.Is(err, ErrNoKey) {
		return cred, refuse(UnknownKey, "The access key does not exist or is not active.")
	}
	if err != nil {
		return cred, err
	}
	if subtle.ConstantTimeCompare([]byte(cred.Token), []byte(token)) != 1 {
		return cred, refuse(UnknownKey, "The session token does not belong to the access key.")
	}
	return cred, nil
}

// payloadHash returns the hash of the body as the canonical request has it. A
// hash that the client states must be true, for it is what was signed.
func (v *Verifier) payloadHash(r *http.Request, body []byte) (string, error) {
	stated := r.Header.Get(contentHash)
	sum := sha256.Sum256(body)
	actual := hex.EncodeToString(sum[:])
	if stated != "" && stated != actual {
		return "", refuse(BadSignature, "X-Amz-Content-Sha256 is not the hash of the body.")
	}
	return actual, nil
}

func (v *Verifier) now() time.Time {
	if v.Now != nil {
		return v.Now()
	}
	return time.Now()
}

func (v *Verifier) pathRules() pathRules {
	return pathRules{clean: !v.keepPath, twice: true}
}
