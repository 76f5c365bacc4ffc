package s3

import (
	"encoding/base64"
	"encoding/json"
	"encoding/xml"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"eucad/api/query"
	"eucad/store/object"
)

const maxKeys = 1000 // on a page

// A page is a document that lists: thousands of names go through encoding/xml slowly.
type page struct {
	b        []byte
	escaped  bool // clients want names percent-encoded, for XML can't hold each
	restores bool // clients want RestoreStatus
}

func (c *call) newPage(root string) (*page, error) {
	encoding := c.params.Get("encoding-type")
	if c.params.Has("encoding-type") && encoding != "url" {
		return nil, invalidArg("encoding-type", encoding, "Invalid Encoding Method specified in Request")
	}
	p := &page{escaped: encoding != ""}
	p.b = append(p.b, xml.Header+"<"+root+` xmlns="`+namespace+`">`...)
	if root == "ListBucketResult" || root == "ListVersionsResult" {
		p.text("Name", c.name)
	} else {
		p.text("Bucket", c.name)
	}
	if c.params.Has("prefix") || root == "ListBucketResult" || root == "ListVersionsResult" {
		p.name("Prefix", c.params.Get("prefix"))
	}
	p.restores = c.Header.Get("X-Amz-Optional-Object-Attributes") == "RestoreStatus"
	if d := c.params.Get("delimiter"); d != "" {
		p.name("Delimiter", d)
	}
	if p.escaped {
		p.text("EncodingType", encoding)
	}
	return p, nil
}

func (p *page) text(name, text string) {
	p.b = append(append(append(p.b, '<'), name...), '>')
	p.b = query.AppendText(p.b, text)
	p.b = append(append(append(p.b, '<', '/'), name...), '>')
}

func (p *page) int(name string, n int64)   { p.text(name, strconv.FormatInt(n, 10)) }
func (p *page) bool(name string, yes bool) { p.text(name, strconv.FormatBool(yes)) }

// name writes a name of an object, or a part of one.
func (p *page) name(element, name string) {
	if p.escaped {
		name = strings.ReplaceAll(strings.ReplaceAll(url.QueryEscape(name), "+", "%20"), "%2F", "/")
	}
	p.text(element, name)
}

func (p *page) open(element string)  { p.b = append(p.b, "<"+element+">"...) }
func (p *page) close(element string) { p.b = append(p.b, "</"+element+">"...) }

func (p *page) owner(account string) { p.account("Owner", account) }

func (p *page) account(element, account string) {
	p.open(element)
	p.text("ID", account)
	p.text("DisplayName", account)
	p.close(element)
}

func (p *page) prefixes(all []string) {
	for _, prefix := range all {
		p.open("CommonPrefixes")
		p.name("Prefix", prefix)
		p.close("CommonPrefixes")
	}
}

// most returns how many things a page is to have.
func (c *call) most(param string) (int, error) {
	n, err := naturalNumber(param, c.params.Get(param), maxKeys)
	return min(n, maxKeys), err
}

// naturalNumber parses a parameter that is not negative, and has the value absent if it is empty.
func naturalNumber(name, text string, absent int) (int, error) {
	if text == "" {
		return absent, nil
	}
	n, err := strconv.ParseUint(text, 10, 31)
	if err != nil {
		return 0, invalidArg(name, text, "Provided %s not an integer or within integer range", name)
	}
	return int(n), nil
}

// listObjects answers both versions of it, which differ in how they go on.
func (c *call) listObjects() error {
	most, err := c.most("max-keys")
	if err != nil {
		return err
	}
	q := object.Query{Prefix: c.params.Get("prefix"), Delimiter: c.params.Get("delimiter"), Most: most,
		After: c.params.Get("marker")}
	second := c.params.Get("list-type") == "2"
	token := c.params.Get("continuation-token")
	if second {
		q.After = c.params.Get("start-after")
	}
	if second && c.params.Has("continuation-token") {
		after, err := base64.RawURLEncoding.DecodeString(token)
		if err != nil || len(after) == 0 {
			return invalidArg("continuation-token", "", "The continuation token provided is incorrect")
		}
		q.After, q.Resumed = string(after), true
	}
	l, err := c.s.Store.List(c.Context(), c.bucket, q)
	if err != nil {
		return err
	}
	p, err := c.newPage("ListBucketResult")
	if err != nil {
		return err
	}
	p.int("MaxKeys", int64(most))
	p.bool("IsTruncated", l.More)
	if second {
		p.int("KeyCount", int64(len(l.Versions)+len(l.Prefixes)))
		if token != "" {
			p.text("ContinuationToken", token)
		}
		if after := c.params.Get("start-after"); after != "" && token == "" {
			p.name("StartAfter", after)
		}
		if l.More {
			p.text("NextContinuationToken", base64.RawURLEncoding.EncodeToString([]byte(l.Last)))
		}
	} else {
		p.name("Marker", q.After)
		n := len(l.Versions) // clients go on behind the last one, if they are told nothing else
		if l.More && (q.Delimiter != "" || n == 0 || l.Versions[n-1].Name != l.Last) {
			p.name("NextMarker", l.Last)
		}
	}
	for i := range l.Versions {
		p.open("Contents")
		p.version(&l.Versions[i])
		if !second && c.who.AccountID != "" || c.params.Get("fetch-owner") == "true" {
			p.owner(objectOwner(c.bucket, l.Versions[i].Meta))
		}
		p.close("Contents")
	}
	p.prefixes(l.Prefixes)
	p.close("ListBucketResult")
	return c.write(http.StatusOK, p.b)
}

func (p *page) version(v *object.Version) {
	p.name("Key", v.Name)
	p.text("LastModified", xmlTime(v.Modified))
	if !v.Marker {
		p.text("ETag", quoted(v.ETag))
		p.int("Size", v.Size)
		m := summaryOf(v.Meta)
		p.storage(m)
		if p.restores && m.isRestored() {
			p.open("RestoreStatus")
			p.bool("IsRestoreInProgress", false)
			p.text("RestoreExpiryDate", m.Restored.Format(timeFormat))
			p.close("RestoreStatus")
		}
	}
}

// summaryOf returns the fields of a stored meta that lists show. A damaged one must not hide the other objects.
func summaryOf(text string) *meta {
	var s struct {
		Sum      checksum  `json:"s"`
		Class    string    `json:"c"`
		Restored time.Time `json:"r"`
	}
	_ = json.Unmarshal([]byte(text), &s)
	return &meta{Sum: s.Sum, Class: s.Class, Restored: s.Restored}
}

func (p *page) storage(m *meta) {
	if m.Sum.Algorithm != "" {
		p.text("ChecksumAlgorithm", m.Sum.Algorithm)
		p.text("ChecksumType", m.Sum.kind())
	}
	p.text("StorageClass", m.class())
}

func (c *call) listVersions() error {
	most, err := c.most("max-keys")
	if err != nil {
		return err
	}
	q := object.Query{Prefix: c.params.Get("prefix"), Delimiter: c.params.Get("delimiter"), Most: most, All: true,
		After: c.params.Get("key-marker"), AfterID: c.params.Get("version-id-marker")}
	if q.After == "" && q.AfterID != "" {
		return invalidArg("version-id-marker", q.AfterID, "A version-id marker cannot be specified without a key marker.")
	}
	l, err := c.s.Store.List(c.Context(), c.bucket, q)
	if err != nil {
		return err
	}
	p, err := c.newPage("ListVersionsResult")
	if err != nil {
		return err
	}
	p.name("KeyMarker", q.After)
	p.text("VersionIdMarker", q.AfterID)
	if l.More {
		p.name("NextKeyMarker", l.Last)
		if l.LastID != "" {
			p.text("NextVersionIdMarker", l.LastID)
		}
	}
	p.int("MaxKeys", int64(most))
	p.bool("IsTruncated", l.More)
	for i := range l.Versions {
		v := &l.Versions[i]
		element := "Version"
		if v.Marker {
			element = "DeleteMarker"
		}
		p.open(element)
		p.version(v)
		p.text("VersionId", v.ID)
		p.bool("IsLatest", v.Latest)
		p.owner(objectOwner(c.bucket, v.Meta))
		p.close(element)
	}
	p.prefixes(l.Prefixes)
	p.close("ListVersionsResult")
	return c.write(http.StatusOK, p.b)
}
