package page

import (
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"strconv"
)

// An S3Request is a request to S3. Without a Bucket it is about the service.
type S3Request struct {
	Method, Bucket, Key string
	Query               url.Values
	Header              http.Header
	Body                io.Reader
	Size                int64 // of Body
}

// S3 sends a request, decodes the XML of its answer into out unless that is nil, and returns its header.
func (r *Request) S3(call S3Request, out any) (http.Header, error) {
	answer := newRecorder()
	r.S3To(answer, call)
	if err := answer.err(); err != nil || out == nil {
		return answer.header, err
	}
	return answer.header, xml.Unmarshal(answer.body.Bytes(), out)
}

// S3To sends a request and streams the response to w. That has tenants' content and headers, so w must not be
// the browser's ResponseWriter itself.
func (r *Request) S3To(w http.ResponseWriter, call S3Request) {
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
		hr.Body, hr.ContentLength = io.NopCloser(call.Body), call.Size
		hr.Header.Set("Content-Length", strconv.FormatInt(call.Size, 10))
	}
	r.send(w, "s3", "UNSIGNED-PAYLOAD", hr)
}
