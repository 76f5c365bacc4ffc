package bucket

import (
	"cmp"
	"io"
	"mime"
	"net/http"
	"strconv"
	"strings"

	"eucad/api/console/page"
)

// download streams an object. Its content must never run in the console's origin, so the response is an
// attachment of no known type in a sandbox, and has none of the headers that were stored with the object.
func download(w http.ResponseWriter, r *page.Request) error {
	key, err := requiredKey(r)
	if err != nil {
		return err
	}
	call := page.S3Request{Method: r.Method, Bucket: of(r).name, Key: key, Header: http.Header{},
		Query: page.Params("versionId", r.Value("version"))}
	copyHeaders(call.Header, r.Header, "Range", "If-Range")
	var body *counter
	status, err := r.S3To(call, func(status int, from http.Header) io.Writer {
		h := w.Header()
		copyHeaders(h, from, "Content-Length", "Content-Range")
		h.Set("Accept-Ranges", "bytes")
		h.Set("Content-Type", "application/octet-stream")
		h.Set("Content-Disposition", disposition(key))
		h.Set("Content-Security-Policy", "sandbox; default-src 'none'; frame-ancestors 'none'")
		h.Set("X-Content-Type-Options", "nosniff")
		w.WriteHeader(status)
		body = &counter{w: w}
		return body
	})
	switch {
	case status == http.StatusRequestedRangeNotSatisfiable:
		w.WriteHeader(status)
		return nil
	case body != nil && r.Method != http.MethodHead && strconv.FormatInt(body.n, 10) != w.Header().Get("Content-Length"):
		panic(http.ErrAbortHandler) // a part must not pass for the whole file
	}
	return err
}

func copyHeaders(to, from http.Header, names ...string) {
	for _, name := range names {
		if v := from.Get(name); v != "" {
			to.Set(name, v)
		}
	}
}

func disposition(key string) string {
	_, name := split(key)
	name = cmp.Or(strings.TrimSuffix(name, "/"), "object")
	return mime.FormatMediaType("attachment", map[string]string{"filename": name})
}

type counter struct {
	w io.Writer
	n int64
}

func (c *counter) Write(b []byte) (int, error) {
	n, err := c.w.Write(b)
	c.n += int64(n)
	return n, err
}
