package s3

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"mime"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"eucad/api/authz"
	"eucad/store/cloud"
	"eucad/store/object"
)

// A meta is what S3 tells of an object beside its bytes. It is kept as JSON.
type meta struct {
	Headers map[string]string `json:"h,omitempty"`
	Tags    []tag             `json:"t,omitempty"`
	Sum     checksum          `json:"s,omitzero"`
	Parts   []run             `json:"n,omitempty"` // of an object that was uploaded in parts
	Upload  string            `json:"u,omitempty"` // which it was
	objectAccess

	PartSums   []byte             `json:"ps,omitempty"` // the checksums of the parts, joined
	Class      string             `json:"c,omitempty"`  // "" is STANDARD
	Restored   time.Time          `json:"r,omitzero"`   // until when RestoreObject is in effect
	Encryption *object.Encryption `json:"e,omitempty"`
	Lock       object.Lock        `json:"l,omitzero"` // as requested, until the object is stored

	Replaces *int64 `json:"rg,omitempty"` // of an upload: the generation of the object when it began

	key object.DataKey // unwrapped
}

// A run is how many parts one after the other have the same size.
type run struct {
	Count int   `json:"n"`
	Size  int64 `json:"s"`
}

func (m *meta) text() string {
	b, _ := json.Marshal(m) // it always can be
	return string(b)
}

func metaOf(v *object.Version) (*meta, error) { return readMeta(v.Name, v.Meta) }

func readMeta(name, text string) (*meta, error) {
	m := new(meta)
	if text == "" { // of a delete marker
		return m, nil
	}
	if err := json.Unmarshal([]byte(text), m); err != nil {
		return nil, fmt.Errorf("metadata of %s: %w", name, err)
	}
	return m, nil
}

// kept are the headers that come back with the object.
var kept = []string{"Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language", "Content-Type",
	"Expires",
	redirectHeader}

const (
	userMeta       = "X-Amz-Meta-"
	redirectHeader = "X-Amz-Website-Redirect-Location"
	maxUserMeta    = 2 << 10
)

// newMeta returns what the head of a request says of an object to come.
func (c *call) newMeta() (m *meta, err error) {
	m = &meta{Headers: map[string]string{}}
	if m.objectAccess, err = c.newObjectAccess(); err != nil {
		return nil, err
	}
	for _, name := range kept {
		if v := c.Header.Get(name); v != "" {
			m.Headers[name] = v
		}
	}
	if e := m.Headers["Content-Encoding"]; strings.Contains(e, "aws-chunked") { // describes only the request
		rest := slices.DeleteFunc(strings.Split(e, ","), func(s string) bool { return strings.TrimSpace(s) == "aws-chunked" })
		if m.Headers["Content-Encoding"] = strings.TrimSpace(strings.Join(rest, ",")); len(rest) == 0 {
			delete(m.Headers, "Content-Encoding")
		}
	}
	if to := m.Headers[redirectHeader]; to != "" &&
		!strings.HasPrefix(to, "/") && !strings.HasPrefix(to, "http://") && !strings.HasPrefix(to, "https://") {
		return nil, cloud.Faultf("InvalidRedirectLocation",
			"The website redirect location must have a prefix of 'http://' or 'https://' or '/'.")
	}
	if m.Headers["Content-Type"] == "" {
		m.Headers["Content-Type"] = "binary/octet-stream"
	}
	size := 0
	for name, values := range c.Header {
		if strings.HasPrefix(name, userMeta) {
			value := strings.Join(values, ",")
			m.Headers[strings.ToLower(name)] = c.encodeMeta(value) // clients expect lower case
			size += len(name) - len(userMeta) + len(value)
		}
	}
	if size > maxUserMeta {
		return nil, cloud.Faultf("MetadataTooLarge", "Your metadata headers exceed the maximum allowed metadata size.")
	}
	if m.Tags, err = headerTags(c.Header.Get("X-Amz-Tagging")); err != nil {
		return nil, err
	}
	if m.Class, err = c.requestedClass(); err != nil {
		return nil, err
	}
	if m.Lock, err = c.requestedLock(); err != nil {
		return nil, err
	}
	return m, c.chooseEncryption(m)
}

// encodeMeta returns a value of user metadata as S3 reports it: in ASCII, or else as one word of RFC 2047.
func (c *call) encodeMeta(value string) string {
	if text, err := new(mime.WordDecoder).DecodeHeader(value); err == nil && c.authType != authForm {
		value = text
	}
	if strings.ContainsFunc(value, func(r rune) bool { return r < ' ' && r != '\t' || r == unicode.ReplacementChar }) {
		return "=?UTF-8?B?" + base64.StdEncoding.EncodeToString([]byte(value)) + "?="
	}
	if words := mime.QEncoding.Encode("UTF-8", value); words != value {
		return strings.Replace(strings.ReplaceAll(words, "?= =?UTF-8?q?", ""), "?q?", "?Q?", 1)
	}
	return value
}

// describe writes the headers that tell of an object.
func (c *call) describe(v *object.Version, m *meta) {
	h := c.w.Header()
	for name, value := range m.Headers {
		h[name] = []string{value}
	}
	h.Set("Etag", quoted(v.ETag))
	h.Set("Last-Modified", httpTime(v.Modified))
	h.Set("Accept-Ranges", "bytes")
	if len(m.Tags) > 0 {
		h.Set("X-Amz-Tagging-Count", strconv.Itoa(len(m.Tags)))
	}
	c.nameVersion(v.ID)
	c.describeEncryption(m)
	c.describeClass(m)
	c.describeLock(v.Lock)
	c.describeExpiration(v)
}

// describeStored writes the headers that answer the creation of an object.
func (c *call) describeStored(v *object.Version, m *meta) {
	if v.ID != object.Null {
		c.w.Header().Set("X-Amz-Version-Id", v.ID)
	}
	c.describeEncryption(m)
	c.describeExpiration(v)
}

func (c *call) tellSum(s checksum) {
	if a := algorithmOf(s.Algorithm); a != nil && s.Value != "" {
		c.w.Header().Set(a.header(), s.Value)
		c.w.Header().Set("X-Amz-Checksum-Type", s.kind())
	}
}

// nameVersion tells the version that it was about. Clients ask for one that they are
// told, so buckets without versions tell none.
func (c *call) nameVersion(id string) {
	if id != "" && c.bucket.Versions != object.Unversioned {
		c.w.Header().Set("X-Amz-Version-Id", id)
	}
}

func quoted(etag string) string { return `"` + etag + `"` }

// find returns the version of an object that a request is about.
func (c *call) find() (v object.Version, m *meta, err error) {
	if v, err = c.s.Store.Find(c.Context(), c.bucket, c.key, c.params.Get("versionId")); err == nil {
		m, err = metaOf(&v)
	}
	if err == nil {
		return v, m, c.confirmRead(&v)
	}
	return v, m, c.missing(v, err)
}

// missing returns the error of an object that was not found: who may not list the
// bucket does not learn whether it is there. A marker is named.
func (c *call) missing(v object.Version, err error) error {
	if cloud.FaultCode(err) == "" {
		return err
	}
	if refusal := c.require(c.bucket, "s3:ListBucket", ""); refusal != nil {
		if c.who.AccountID == c.bucket.Owner || cloud.FaultCode(refusal) == "" {
			return refusal
		}
		// Another account gets the message that a forbidden object would give.
		return c.newCheck(c.bucket, "s3:"+c.versioned(c.op.right), c.key).result(authz.Decision{Kind: authz.ResourcePolicy})
	}
	if v.Marker {
		c.nameVersion(v.ID)
		c.w.Header().Set("X-Amz-Delete-Marker", "true")
		c.w.Header().Set("Last-Modified", httpTime(v.Modified))
	}
	return err
}
