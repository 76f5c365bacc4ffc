package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"eucad/store/cloud"
	"eucad/store/object"
)

type copySource struct{ bucket, key, version string }

// parseSource reads X-Amz-Copy-Source.
func (c *call) parseSource() (copySource, error) {
	escaped, version, _ := strings.Cut(c.Header.Get("X-Amz-Copy-Source"), "?versionId=")
	path, err := url.PathUnescape(escaped)
	bucket, key, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if err != nil || key == "" {
		return copySource{}, invalidArg("x-amz-copy-source", escaped,
			"Copy Source must mention the source bucket and key: sourcebucket/sourcekey")
	}
	return copySource{bucket, c.storedKey(bucket, plusAsSpace(escaped)[len(bucket)+1:], key, ""), version}, nil
}

// source returns what a copy is made of, for the caller to read and close.
func (c *call) source() (*object.Object, *meta, error) {
	var err error
	if c.copyOf, err = c.parseSource(); err != nil {
		return nil, nil, err
	}
	key, version := c.copyOf.key, c.copyOf.version
	b, err := c.s.bucket(c.copyOf.bucket)
	if err != nil {
		return nil, nil, err
	}
	right := "s3:GetObject"
	if version != "" {
		right = "s3:GetObjectVersion"
	}
	if err := c.checkOwner("X-Amz-Source-Expected-Bucket-Owner", b); err != nil {
		return nil, nil, err
	}
	of := *c // wants to read that version, whatever it writes
	of.params = url.Values{"versionId": {version}}
	if c.s.Suspended(b.Owner) {
		return nil, nil, denied()
	}
	if err := of.require(b, right, key); err != nil {
		return nil, nil, err
	}
	o, err := c.s.Store.Get(c.Context(), b, key, version)
	if err == nil {
		err = of.confirmRead(&o.Version)
	}
	var m *meta
	if err == nil {
		m, err = c.openObject(o, sourceKeyHeaders)
	}
	if err == nil {
		err = conditions(c.Header, "x-amz-copy-source-", &o.Version)
	}
	if o.Marker && version != "" {
		err = cloud.Faultf("InvalidRequest",
			"The source of a copy request may not specifically refer to a delete marker by version id.")
	}
	if err != nil {
		o.Close()
		return nil, nil, err
	}
	if version != "" || o.ID != object.Null {
		c.w.Header().Set("X-Amz-Copy-Source-Version-Id", o.ID)
	}
	return o, m, nil
}

// copyObject answers a PUT that names a source.
func (c *call) copyObject(m *meta) error {
	o, old, err := c.source()
	if err != nil {
		return err
	}
	defer o.Close()
	if err := c.inherit(m, old); err != nil {
		return err
	}
	d, err := c.digest()
	if err != nil {
		return err
	}
	var v object.Version
	if canShareBytes(old, m) && (d.alg == nil || d.alg.name == old.Sum.Algorithm && !old.Sum.Composite) {
		m.Sum, m.Parts, m.PartSums, m.Encryption = old.Sum, old.Parts, old.PartSums, old.Encryption
		v, err = c.s.Store.Copy(c.causing(eventCopy), o.Version, c.bucket, object.New{Name: c.key, If: c.replaces(),
			Lock: c.takeLock(m), Allow: c.allow(), Seal: func() (string, string, error) { return o.ETag, m.text(), nil }})
		if err == nil {
			c.describeStored(&v, m)
		}
	} else {
		v, err = c.rewrite(o, d, m, old.Sum.Algorithm)
	}
	if err != nil {
		return err
	}
	c.nameVersion(v.ID)
	return c.answer(http.StatusOK, copied{XMLName: xml.Name{Space: namespace, Local: "CopyObjectResult"},
		ETag: quoted(v.ETag), LastModified: xmlTime(v.Modified), sumXML: newSumXML(m.maskSum(m.Sum))})
}

// inherit gives a copy what it takes over from its source.
func (c *call) inherit(m, old *meta) error {
	headers, tags := c.Header.Get("X-Amz-Metadata-Directive"), c.Header.Get("X-Amz-Tagging-Directive")
	for _, d := range []string{headers, tags} {
		if d != "" && !strings.EqualFold(d, "COPY") && !strings.EqualFold(d, "REPLACE") {
			return cloud.Faultf("InvalidArgument", "Unknown directive: %s", cloud.Clip(d))
		}
	}
	if !strings.EqualFold(tags, "REPLACE") {
		if err := c.authorizeCopiedTags(old.Tags); err != nil {
			return err
		}
		m.Tags = old.Tags
	}
	if old.Encryption != nil && m.Encryption == nil { // a copy never loses its encryption
		if err := c.encrypt(m, nil); err != nil {
			return err
		}
	}
	if strings.EqualFold(headers, "REPLACE") {
		return nil
	}
	redirect := m.Headers[redirectHeader] // S3 never copies it
	clear(m.Headers)
	maps.Copy(m.Headers, old.Headers)
	if m.Headers[redirectHeader] = redirect; redirect == "" {
		delete(m.Headers, redirectHeader)
	}
	if c.copyOf == (copySource{c.name, c.key, ""}) && redirect+c.Header.Get(classHeader)+c.Header.Get(sseHeader) == "" &&
		canShareBytes(old, m) && c.Header.Get("X-Amz-Checksum-Algorithm") == "" && !encryptionOf(c.bucket).hasDefault() {
		return cloud.Faultf("InvalidRequest", "This copy request is illegal because it is trying to copy an object to "+
			"itself without changing the object's metadata, storage class, website redirect location or encryption "+
			"attributes.")
	}
	return nil
}

// copiedTagsKey is the context key of the tags that a copy takes from its source.
type copiedTagsKey struct{}

// authorizeCopiedTags checks that a copy may take these tags from its source. They were unknown when
// s3:PutObject was first checked, so that check is repeated.
func (c *call) authorizeCopiedTags(tags []tag) error {
	if len(tags) == 0 {
		return nil
	}
	key, version := c.copyOf.key, c.copyOf.version
	from, err := c.s.bucket(c.copyOf.bucket)
	if err != nil {
		return err
	}
	read := accessCheck{c: c, bucket: from, action: "s3:GetObjectTagging", key: key, version: version,
		ownPoliciesOnly: true}
	if version != "" {
		read.action = "s3:GetObjectVersionTagging"
	}
	with := *c
	with.Request = c.WithContext(context.WithValue(c.Context(), copiedTagsKey{}, tags))
	put := with.newCheck(c.bucket, "s3:PutObject", c.key)
	return cmp.Or(read.run(), put.run(), with.authorizeNewTags())
}

// canShareBytes reports whether a copy can use its source's stored bytes and data key. A data key
// that a tenant's key protects is never shared.
func canShareBytes(from, to *meta) bool {
	return (from.Encryption == nil) == (to.Encryption == nil) && !from.hasTenantKey() && !to.hasTenantKey()
}

// rewrite stores the content of o as a new object. Its checksum is by algorithm, unless the request names one.
func (c *call) rewrite(o *object.Object, d *digest, m *meta, algorithm string) (object.Version, error) {
	if o.Size > maxObject {
		return object.Version{}, errLargeSource
	}
	if a := algorithmOf(algorithm); d.alg == nil && a != nil {
		d.alg, d.sum = a, a.new()
	}
	defer c.readFrom(d, o, 0, o.Size)()
	return c.put(d, m)
}

var errLargeSource = cloud.Faultf("InvalidRequest",
	"The specified copy source is larger than the maximum allowable size for a copy source: %d", maxObject)

// readFrom makes a range of o the body of the request, until stop is called.
func (c *call) readFrom(d *digest, o *object.Object, start, size int64) (stop func()) {
	ctx, cancel := context.WithCancel(c.Context())
	r, w := io.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.CloseWithError(o.Read(ctx, w, start, size))
	}()
	d.in, c.body.Size = r, size
	return func() {
		cancel()
		r.Close()
		<-done
	}
}

// sourceRange returns the range of a part's source. Unlike that of a GET, it is never shortened.
func sourceRange(text string, size int64) (start, n int64, err error) {
	if text == "" {
		return 0, size, nil
	}
	const header = "x-amz-copy-source-range"
	span, ok := strings.CutPrefix(text, "bytes=")
	from, to, _ := strings.Cut(span, "-")
	first, errFrom := strconv.ParseUint(from, 10, 63)
	last, errTo := strconv.ParseUint(to, 10, 63)
	switch {
	case !ok || errFrom != nil || errTo != nil || last < first:
		return 0, 0, invalidArg(header, text, "The x-amz-copy-source-range value must be of the form "+
			"bytes=first-last where first and last are the zero-based offsets of the first and last bytes to copy")
	case int64(first) > size:
		return 0, 0, cloud.Faultf("InvalidRequest", "The specified copy range is invalid for the source object size")
	case int64(last) >= size:
		return 0, 0, invalidArg(header, text, "Range specified is not valid for source object of size: %d", size)
	}
	return int64(first), int64(last-first) + 1, nil
}

type copied struct {
	XMLName      xml.Name
	ETag         string
	LastModified string
	*sumXML
}
