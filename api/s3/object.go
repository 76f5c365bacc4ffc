package s3

import (
	"cmp"
	"context"
	"crypto/md5"
	"encoding/hex"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"eucad/api/sigv4"
	"eucad/store/cloud"
	"eucad/store/object"
)

// overrides are parameters by which a signed request has other headers come back.
var overrides = map[string]string{
	"response-cache-control": "Cache-Control", "response-content-disposition": "Content-Disposition",
	"response-content-encoding": "Content-Encoding", "response-content-language": "Content-Language",
	"response-content-type": "Content-Type", "response-expires": "Expires",
}

// getObject answers GET and HEAD.
func (c *call) getObject() error {
	o, err := c.s.Store.Get(c.Context(), c.bucket, c.key, c.params.Get("versionId"))
	if err != nil {
		return c.missing(o.Version, err)
	}
	defer o.Close()
	m, err := metaOf(&o.Version)
	if err != nil {
		return err
	}
	if err := conditions(c.Header, "", &o.Version); err != nil {
		c.w.Header().Set("Etag", quoted(o.ETag))
		return err
	}
	c.describe(&o.Version, m)
	h := c.w.Header()
	for param, name := range overrides {
		if v := c.params.Get(param); v != "" {
			if c.who.AccountID == "" {
				return cloud.Faultf("InvalidRequest", "Request specific response headers cannot be used for anonymous GET "+
					"requests.")
			}
			h.Set(name, v)
		}
	}
	start, n, status := int64(0), o.Size, http.StatusOK
	if text := c.params.Get("partNumber"); text != "" {
		if start, n, err = m.part(text, o.Size); err != nil {
			return err
		}
		if n > 0 {
			status = http.StatusPartialContent
		}
		if len(m.Parts) > 0 {
			h.Set("X-Amz-Mp-Parts-Count", strconv.Itoa(m.parts()))
		}
	} else if r := c.Header.Get("Range"); r != "" && ifRange(c.Header.Get("If-Range"), &o.Version) {
		var some bool
		if start, n, some, err = rangeIn(r, o.Size); err != nil {
			h.Set("Content-Range", "bytes */"+strconv.FormatInt(o.Size, 10))
			return err
		}
		if some {
			status = http.StatusPartialContent
		}
	}
	if status == http.StatusPartialContent {
		h.Set("Content-Range", "bytes "+strconv.FormatInt(start, 10)+"-"+strconv.FormatInt(start+n-1, 10)+"/"+
			strconv.FormatInt(o.Size, 10))
	} else if strings.EqualFold(c.Header.Get("X-Amz-Checksum-Mode"), "ENABLED") {
		c.tellSum(m.Sum)
	}
	h.Set("Content-Length", strconv.FormatInt(n, 10))
	if c.Method == http.MethodHead || n == 0 {
		return c.empty(status)
	}
	out := &lateWriter{ResponseWriter: c.w, status: status, sent: &c.sent}
	if err = o.Read(c.Context(), out, start, n); err != nil && out.begun {
		c.code = c.faultOf(err).Code // which has it logged
		panic(http.ErrAbortHandler)  // the client sees that it is not all
	}
	if err != nil {
		clear(h)
	}
	return err
}

// A lateWriter sends the head with the first bytes, for until then all may go wrong.
type lateWriter struct {
	http.ResponseWriter
	status int
	begun  bool
	sent   *int64
}

func (w *lateWriter) Write(b []byte) (int, error) {
	if !w.begun {
		w.begun = true
		w.WriteHeader(w.status)
	}
	n, err := w.ResponseWriter.Write(b)
	*w.sent += int64(n)
	return n, err
}

func ifRange(text string, v *object.Version) bool {
	if t, err := http.ParseTime(text); err == nil {
		return !v.Modified.After(t.Add(1e9))
	}
	return text == "" || matches(text, v.ETag)
}

// rangeIn returns where a range lies in so many bytes. What is none, or several, means
// all of them.
func rangeIn(text string, size int64) (start, n int64, some bool, err error) {
	text, ok := strings.CutPrefix(text, "bytes=")
	from, to, dash := strings.Cut(text, "-")
	first, errFrom := strconv.ParseUint(from, 10, 63)
	last, errTo := strconv.ParseUint(to, 10, 63)
	switch {
	case !ok || !dash, from != "" && errFrom != nil, to != "" && errTo != nil, from == "" && to == "",
		from != "" && to != "" && last < first:
		return 0, size, false, nil
	case from == "":
		start = max(size-int64(last), 0)
		n = size - start
	case to == "":
		start = int64(first)
		n = size - start
	default:
		start = int64(first)
		n = min(int64(last), size-1) - start + 1
	}
	if start >= size || n <= 0 {
		return 0, 0, false, cloud.Faultf("InvalidRange", "The requested range is not satisfiable")
	}
	return start, n, true, nil
}

// parts returns how many parts an object was uploaded in.
func (m *meta) parts() (n int) {
	for _, r := range m.Parts {
		n += r.Count
	}
	return n
}

// part returns where a part lies in an object of so many bytes.
func (m *meta) part(text string, size int64) (start, n int64, err error) {
	number, err := strconv.Atoi(text)
	if err != nil || number < 1 {
		return 0, 0, cloud.Faultf("InvalidArgument", "Part number must be an integer between 1 and 10000, inclusive")
	}
	if number == 1 && len(m.Parts) == 0 {
		return 0, size, nil
	}
	for _, r := range m.Parts {
		if number <= r.Count {
			return start + int64(number-1)*r.Size, r.Size, nil
		}
		number -= r.Count
		start += int64(r.Count) * r.Size
	}
	return 0, 0, cloud.Faultf("InvalidPartNumber", "The requested partnumber is not satisfiable")
}

// putObject stores an object, or copies one.
func (c *call) putObject() error {
	m, err := c.newMeta()
	if err != nil {
		return err
	}
	if c.Header.Get("X-Amz-Copy-Source") != "" {
		return c.copyObject(m)
	}
	v, err := c.store(m)
	if err != nil {
		return err
	}
	c.w.Header().Set("Etag", quoted(v.ETag))
	c.tellSum(m.Sum)
	c.nameVersion(v.ID)
	return c.empty(http.StatusOK)
}

// store stores the body.
func (c *call) store(m *meta) (v object.Version, err error) {
	if err := c.early(c.replaces()); err != nil {
		return v, err
	}
	d, err := c.digest()
	if err != nil {
		return v, err
	}
	return c.put(d, m)
}

func (c *call) put(d *digest, m *meta) (object.Version, error) {
	return c.s.Store.Put(c.Context(), c.bucket, object.New{Name: c.key, Body: d, Size: c.body.Size, If: c.replaces(),
		Allow: c.allow(), Seal: func() (_, _ string, err error) {
			m.Sum, err = d.check()
			return d.etag(), m.text(), err
		}})
}

// Deliver stores an object in a bucket of an account's, for a service of the cloud's.
func (s *Server) Deliver(ctx context.Context, account, bucket, key, kind string, in io.Reader) error {
	b, err := s.bucket(bucket)
	if err != nil {
		return err
	}
	if b.Owner != account {
		return cloud.Faultf("AccessDenied", "The bucket %s is another account's.", bucket)
	}
	c := &call{s: s, Request: (&http.Request{}).WithContext(ctx), bucket: b}
	sum := md5.New()
	_, err = s.Store.Put(ctx, b, object.New{Name: key, Body: io.TeeReader(in, sum), Size: -1, Allow: c.allow(),
		Seal: func() (_, _ string, err error) {
			m := meta{Headers: map[string]string{"Content-Type": kind}}
			return hex.EncodeToString(sum.Sum(nil)), m.text(), nil
		}})
	return err
}

// sourceOf reads X-Amz-Copy-Source.
func sourceOf(text string) (bucket, key, version string, err error) {
	path, version, _ := strings.Cut(text, "?versionId=")
	path, err = url.PathUnescape(path)
	bucket, key, _ = strings.Cut(strings.TrimPrefix(path, "/"), "/")
	if err != nil || key == "" {
		return "", "", "", cloud.Faultf("InvalidArgument", "Copy Source must mention the source bucket and key: "+
			"sourcebucket/sourcekey")
	}
	return bucket, key, version, nil
}

// Fetch returns an object that an account may read, for a service of the cloud's, and its size.
func (s *Server) Fetch(ctx context.Context, account, bucket, key string) (io.ReadCloser, int64, error) {
	b, err := s.bucket(bucket)
	if err != nil {
		return nil, 0, err
	}
	c := &call{s: s, Request: (&http.Request{}).WithContext(ctx), bucket: b, who: sigv4.Identity{AccountID: account}}
	if !c.allowed(b, "s3:GetObject", key) || s.Suspended(b.Owner) {
		return nil, 0, denied()
	}
	o, err := s.Store.Get(ctx, b, key, "")
	if err != nil {
		return nil, 0, err
	}
	r, w := io.Pipe()
	go func() {
		defer o.Close()
		w.CloseWithError(o.Read(ctx, w, 0, o.Size))
	}()
	return r, o.Size, nil
}

// source returns what a copy is made of, for the caller to read and close.
func (c *call) source() (*object.Object, *meta, error) {
	name, key, version, err := sourceOf(c.Header.Get("X-Amz-Copy-Source"))
	if err != nil {
		return nil, nil, err
	}
	b, err := c.s.bucket(name)
	if err != nil {
		return nil, nil, err
	}
	right := "s3:GetObject"
	if version != "" {
		right = "s3:GetObjectVersion"
	}
	if owner := c.Header.Get("X-Amz-Source-Expected-Bucket-Owner"); owner != "" && owner != b.Owner {
		return nil, nil, denied()
	}
	of := *c // wants to read that version, whatever it writes
	of.params = url.Values{"versionId": {version}}
	if !of.allowed(b, right, key) || c.s.Suspended(b.Owner) {
		return nil, nil, denied()
	}
	o, err := c.s.Store.Get(c.Context(), b, key, version)
	if err == nil {
		err = conditions(c.Header, "X-Amz-Copy-Source-", &o.Version)
	}
	var m *meta
	if err == nil {
		m, err = metaOf(&o.Version)
	}
	if err != nil {
		o.Close()
		return nil, nil, err
	}
	if version != "" {
		c.w.Header().Set("X-Amz-Copy-Source-Version-Id", o.ID)
	}
	return o, m, nil
}

// copyObject answers a PUT that names a source. The copy shares its bytes.
func (c *call) copyObject(m *meta) error {
	o, old, err := c.source()
	if err != nil {
		return err
	}
	defer o.Close()
	replace := strings.EqualFold(c.Header.Get("X-Amz-Metadata-Directive"), "REPLACE")
	if !replace {
		m.Headers = old.Headers
	}
	if !strings.EqualFold(c.Header.Get("X-Amz-Tagging-Directive"), "REPLACE") {
		m.Tags = old.Tags
	}
	if name, key, version, _ := sourceOf(c.Header.Get("X-Amz-Copy-Source")); !replace && version == "" &&
		name == c.name && key == c.key {
		return cloud.Faultf("InvalidRequest", "This copy request is illegal because it is trying to copy an object to "+
			"itself without changing the object's metadata.")
	}
	m.Sum, m.Parts = old.Sum, old.Parts
	v, err := c.s.Store.Copy(c.Context(), o.Version, c.bucket, object.New{Name: c.key, If: c.replaces(),
		Allow: c.allow(), Seal: func() (string, string, error) { return o.ETag, m.text(), nil }})
	if err != nil {
		return err
	}
	c.nameVersion(v.ID)
	return c.answer(http.StatusOK, copied{XMLName: xml.Name{Space: namespace, Local: "CopyObjectResult"},
		ETag: quoted(v.ETag), LastModified: v.Modified.Format(timeFormat)})
}

type copied struct {
	XMLName      xml.Name
	ETag         string
	LastModified string
}

func (c *call) deleteObject() error {
	id := c.params.Get("versionId")
	gone, err := c.s.Store.Delete(c.Context(), c.bucket, object.Target{Name: c.key, ID: id, If: c.replaces()})
	if err != nil {
		return err
	}
	if gone[0].Marker {
		c.w.Header().Set("X-Amz-Delete-Marker", "true")
	}
	c.nameVersion(gone[0].ID)
	return c.empty(http.StatusNoContent)
}

// deleteObjects deletes up to a thousand at once.
func (c *call) deleteObjects() error {
	text, err := c.document()
	if err != nil {
		return err
	}
	var in struct {
		Quiet   bool
		Objects []struct{ Key, VersionId string } `xml:"Object"`
	}
	if err := parse(text, &in); err != nil {
		return err
	}
	if len(in.Objects) == 0 || len(in.Objects) > 1000 {
		return cloud.Faultf("MalformedXML", "A request deletes 1 to 1000 objects, not %d.", len(in.Objects))
	}
	type deleted struct {
		Key                   string
		VersionId             string `xml:",omitempty"`
		DeleteMarker          bool   `xml:",omitempty"`
		DeleteMarkerVersionId string `xml:",omitempty"`
	}
	type failure struct{ Key, VersionId, Code, Message string }
	var out struct {
		XMLName xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ DeleteResult"`
		Deleted []deleted
		Error   []failure
	}
	var targets []object.Target
	for _, o := range in.Objects {
		if err := checkKey(o.Key); err != nil || o.Key == "" {
			return cmp.Or(err, cloud.Faultf("MalformedXML", "An Object has a Key."))
		}
		right := "s3:DeleteObject"
		if o.VersionId != "" {
			right += "Version"
		}
		if !c.allowed(c.bucket, right, o.Key) {
			out.Error = append(out.Error, failure{o.Key, o.VersionId, "AccessDenied", "Access Denied"})
			continue
		}
		targets = append(targets, object.Target{Name: o.Key, ID: o.VersionId})
	}
	if len(targets) == 0 { // the answer is OK all the same
		c.code = "AccessDenied"
	}
	gone, err := c.s.Store.Delete(c.Context(), c.bucket, targets...)
	if err != nil {
		return err
	}
	for i, v := range gone {
		d := deleted{Key: v.Name, VersionId: targets[i].ID, DeleteMarker: v.Marker}
		if v.Marker {
			d.DeleteMarkerVersionId = v.ID
		}
		if !in.Quiet {
			out.Deleted = append(out.Deleted, d)
		}
	}
	return c.answer(http.StatusOK, out)
}

// getAttributes answers what a client asks for of an object.
func (c *call) getAttributes() error {
	v, m, err := c.find()
	if err != nil {
		return err
	}
	c.nameVersion(v.ID)
	c.w.Header().Set("Last-Modified", httpTime(v.Modified))
	type part struct{ PartsCount int }
	out := struct {
		XMLName      xml.Name `xml:"http://s3.amazonaws.com/doc/2006-03-01/ GetObjectAttributesResponse"`
		ETag         string   `xml:",omitempty"`
		Checksum     *sumXML
		ObjectParts  *part
		StorageClass string `xml:",omitempty"`
		ObjectSize   *int64
	}{}
	for name := range strings.SplitSeq(strings.Join(c.Header.Values("X-Amz-Object-Attributes"), ","), ",") {
		switch strings.TrimSpace(name) {
		case "ETag":
			out.ETag = v.ETag
		case "Checksum":
			if m.Sum.Value != "" {
				out.Checksum = newSumXML(m.Sum)
			}
		case "ObjectParts":
			if len(m.Parts) > 0 {
				out.ObjectParts = &part{m.parts()}
			}
		case "StorageClass":
			out.StorageClass = "STANDARD"
		case "ObjectSize":
			out.ObjectSize = &v.Size
		default:
			return cloud.Faultf("InvalidArgument", "Invalid attribute name specified: %s", cloud.Clip(name))
		}
	}
	return c.answer(http.StatusOK, out)
}
