package page

import (
	"bytes"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"eucad/store/cloud"
)

// An S3Request is a request to S3. Without a Bucket it is about the service.
type S3Request struct {
	Method, Bucket, Key string
	Query               url.Values
	Header              http.Header
	Body                io.Reader
	Size                int64 // of Body
}

// S3 sends a request, and decodes the XML of its answer into out unless that is nil.
func (r *Request) S3(call S3Request, out any) error {
	var body bytes.Buffer
	_, err := r.S3To(call, func(int, http.Header) io.Writer { return &body })
	if err != nil || out == nil {
		return err
	}
	return xml.Unmarshal(body.Bytes(), out)
}

// S3To sends a request and returns the response's status. Unless that is an error, it calls start once and streams
// the body to what start returns. The header and the body are tenants' content. If an object cannot be read
// to its end, S3To panics with http.ErrAbortHandler.
func (r *Request) S3To(call S3Request, start func(status int, header http.Header) io.Writer) (status int, err error) {
	if strings.Contains(call.Bucket, "/") { // S3 would take the rest for a key
		return http.StatusBadRequest, cloud.Faultf("InvalidParameterValue", "A bucket's name cannot have a slash.")
	}
	path := "/" + call.Bucket
	if call.Key != "" {
		path += "/" + call.Key
	}
	hr := &http.Request{Method: call.Method, URL: &url.URL{Path: path, RawQuery: call.Query.Encode()},
		Header: http.Header{}, Body: http.NoBody}
	for name, values := range call.Header {
		hr.Header[http.CanonicalHeaderKey(name)] = values
	}
	if call.Body != nil {
		hr.Body, hr.ContentLength = io.NopCloser(&sizedReader{call.Body, call.Size}), call.Size
		hr.Header.Set("Content-Length", strconv.FormatInt(call.Size, 10))
	}
	return r.stream("s3", hr, start)
}

// Download is S3To for a link to one of a service's own files, such as a function's code.
func (r *Request) Download(service, link string, start func(status int, header http.Header) io.Writer) error {
	u, err := url.Parse(link)
	if err != nil {
		return err
	}
	_, err = r.stream(service, &http.Request{Method: http.MethodGet, URL: &url.URL{Path: u.Path, RawQuery: u.RawQuery},
		Header: http.Header{}, Body: http.NoBody}, start)
	return err
}

func (r *Request) stream(service string, hr *http.Request, start func(int, http.Header) io.Writer) (int, error) {
	w := &s3Writer{recorder: newRecorder(), start: start}
	r.send(w, service, "UNSIGNED-PAYLOAD", hr)
	w.WriteHeader(http.StatusOK) // if the service has written nothing
	return w.status, r.noteError(w.err())
}

// A sizedReader fails if its source ends early. S3 relies on net/http for that, which these requests do not pass.
type sizedReader struct {
	r    io.Reader
	left int64
}

func (s *sizedReader) Read(b []byte) (int, error) {
	n, err := s.r.Read(b)
	if s.left -= int64(n); err == io.EOF && s.left > 0 {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// An s3Writer streams a successful response, and keeps an error.
type s3Writer struct {
	*recorder
	start func(int, http.Header) io.Writer
	to    io.Writer // nil until the status is known
}

func (w *s3Writer) WriteHeader(status int) {
	if w.to != nil || status < http.StatusOK {
		return
	}
	w.status, w.to = status, &w.body
	if status < http.StatusBadRequest {
		w.to = w.start(status, w.header)
	}
}

func (w *s3Writer) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.to.Write(b)
}
