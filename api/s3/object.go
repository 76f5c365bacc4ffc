package s3

import (
	"context"
	"encoding/base64"
	"errors"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"unicode"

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
	if err := c.confirmRead(&o.Version); err != nil {
		return err
	}
	m, err := metaOf(&o.Version)
	if err == nil && !c.describesWithoutKMS(m) {
		err = c.unwrapKey(m, customerHeaders)
		o.Key = m.key
	}
	if err != nil {
		return err
	}
	h := c.w.Header()
	if err := conditions(c.Header, "", &o.Version); err != nil {
		h.Set("Etag", quoted(o.ETag))
		h.Set("Last-Modified", httpTime(o.Modified))
		for _, name := range []string{"Cache-Control", "Expires"} {
			if v := m.Headers[name]; v != "" && errors.Is(err, notModified{}) {
				h.Set(name, v)
			}
		}
		return err
	}
	before := maps.Clone(h)
	if err = c.sendObject(o, m); err != nil { // the object's headers do not describe the error
		maps.DeleteFunc(h, func(name string, _ []string) bool { return before[name] == nil })
	}
	if cloud.FaultCode(err) == invalidRange {
		h.Set("Content-Range", "bytes */"+strconv.FormatInt(o.Size, 10))
		return with(err, "RangeRequested", c.Header.Get("Range"), "ActualObjectSize", o.Size)
	}
	return err
}

// describesWithoutKMS reports whether the request is a HEAD that needs nothing that a KMS key protects.
func (c *call) describesWithoutKMS(m *meta) bool {
	return m.hasKMSKey() && c.Method == http.MethodHead && c.who.AccountID != "" && !c.wantsSum()
}

func (c *call) wantsSum() bool {
	return strings.EqualFold(c.Header.Get("X-Amz-Checksum-Mode"), "ENABLED")
}

// sendObject answers with the object, or with the part or range that the request names.
func (c *call) sendObject(o *object.Object, m *meta) (err error) {
	c.describe(&o.Version, m)
	h := c.w.Header()
	wantsSum := c.wantsSum()
	for param, name := range overrides {
		if v := c.params.Get(param); v != "" {
			if c.who.AccountID == "" {
				return cloud.Faultf("InvalidRequest", "Request specific response headers cannot be used for anonymous GET "+
					"requests.")
			}
			if strings.ContainsFunc(v, func(r rune) bool { return r > unicode.MaxLatin1 }) {
				return invalidArg(param, v, "Header value cannot be represented using ISO-8859-1.")
			}
			h.Set(name, v)
		}
	}
	c.sandboxOnConsoleHost()
	start, n, status := int64(0), o.Size, http.StatusOK
	if text := c.params.Get("partNumber"); text != "" {
		if c.Header.Get("Range") != "" {
			return cloud.Faultf("InvalidRequest", "Cannot specify both Range header and partNumber query parameter")
		}
		if start, n, err = m.part(text, o.Size); err != nil {
			return err
		}
		if number, _ := strconv.Atoi(text); wantsSum && m.Sum.Composite {
			c.tellSum(m.partSum(number))
			wantsSum = false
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
			return err
		}
		if some {
			status = http.StatusPartialContent
		}
	}
	if status == http.StatusPartialContent {
		h.Set("Content-Range", "bytes "+strconv.FormatInt(start, 10)+"-"+strconv.FormatInt(start+n-1, 10)+"/"+
			strconv.FormatInt(o.Size, 10))
	}
	if wantsSum && n == o.Size {
		c.tellSum(m.maskSum(m.Sum))
	}
	h.Set("Content-Length", strconv.FormatInt(n, 10))
	if c.Method == http.MethodHead || n == 0 {
		return c.empty(status)
	}
	if err := c.holdDownload(o, n); err != nil {
		return err
	}
	out := &lateWriter{ResponseWriter: c.response.Send(c.w), status: status, sent: &c.sent}
	if err = o.Read(c.Context(), out, start, n); err != nil && out.begun {
		c.code = c.faultOf(err).Code // which has it logged
		panic(http.ErrAbortHandler)  // the client sees that it is not all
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

const invalidRange = "InvalidRange"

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
		return 0, 0, false, cloud.Faultf(invalidRange, "The requested range is not satisfiable")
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
	number, err := partNumber(text)
	if err != nil {
		return 0, 0, err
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
	return 0, 0, with(cloud.Faultf("InvalidPartNumber", "The requested partnumber is not satisfiable"),
		"PartNumberRequested", text, "ActualPartCount", max(m.parts(), 1))
}

// partSum returns the checksum of a part, which has no value if the upload had none.
func (m *meta) partSum(number int) checksum {
	s := checksum{Algorithm: m.Sum.Algorithm, Composite: m.Sum.Composite}
	if len(m.PartSums) > 0 {
		size := len(m.PartSums) / m.parts()
		s.Value = base64.StdEncoding.EncodeToString(m.PartSums[(number-1)*size:][:size])
	}
	return s
}

// openObject gives o its data key, and returns its meta. prefix is that of the headers with a customer's key.
func (c *call) openObject(o *object.Object, prefix string) (*meta, error) {
	m, err := metaOf(&o.Version)
	if err == nil {
		err = c.unwrapKey(m, prefix)
		o.Key = m.key
	}
	return m, err
}

// Fetch returns an object that an account may read, for a service of the cloud's, and its size.
func (s *Server) Fetch(ctx context.Context, account, bucket, key string) (io.ReadCloser, int64, error) {
	b, err := s.bucket(bucket)
	if err != nil {
		return nil, 0, err
	}
	if b.Owner != account && s.Suspended(b.Owner) { // an account's own tasks wait, and must not fail as it resumes
		return nil, 0, denied()
	}
	c, err := s.accountCall(ctx, b, account)
	if err == nil {
		err = c.require(b, "s3:GetObject", key)
	}
	if cloud.FaultCode(err) == cloud.AccessDenied { // the message would name a root user who made no request
		err = denied()
	}
	if err != nil {
		return nil, 0, err
	}
	o, err := s.Store.Get(ctx, b, key, "")
	if err == nil {
		err = c.confirmRead(&o.Version)
	}
	if err == nil {
		_, err = c.openObject(o, customerHeaders)
	}
	if err != nil {
		o.Close()
		return nil, 0, err
	}
	r, w := io.Pipe()
	go func() {
		defer o.Close()
		w.CloseWithError(o.Read(ctx, w, 0, o.Size))
	}()
	return r, o.Size, nil
}
