package page

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/xml"
	"io"
	"net/http"
	"net/url"
	"strings"

	"eucad/api/service/only"
	"eucad/api/sigv4"
	"eucad/store/cloud"
)

func (r *Request) post(service string, body []byte, header http.Header) (*recorder, error) {
	return r.exchange(service, &http.Request{Method: http.MethodPost, URL: &url.URL{Path: "/"}, Header: header}, body)
}

func (r *Request) exchange(service string, call *http.Request, body []byte) (*recorder, error) {
	call.Body, call.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	sum := sha256.Sum256(body)
	answer := newRecorder()
	r.send(answer, service, hex.EncodeToString(sum[:]), call)
	return answer, r.noteError(answer.err())
}

// send signs a request and serves it. Policies and the audit trail see the browser's address and connection.
func (r *Request) send(w http.ResponseWriter, service, payload string, call *http.Request) {
	call.Host, call.RequestURI = "localhost", call.URL.RequestURI() // a host name that names no bucket
	call.RemoteAddr, call.TLS = r.RemoteAddr, r.TLS
	call.Header.Set("User-Agent", r.UserAgent())
	sigv4.Sign(call, r.Session.Credentials, r.Site.Region, service, payload)
	r.mux.API.ServeHTTP(w, call.WithContext(only.With(r.Context(), r.only)))
}

// A recorder keeps the API's response.
type recorder struct {
	header http.Header
	status int
	body   bytes.Buffer
	output any
}

func newRecorder() *recorder { return &recorder{header: http.Header{}, status: http.StatusOK} }

func (r *recorder) Header() http.Header         { return r.header }
func (r *recorder) WriteHeader(status int)      { r.status = status }
func (r *recorder) Write(b []byte) (int, error) { return r.body.Write(b) }
func (r *recorder) Receive(out any)             { r.output = out }

// err returns the error in the response, in whichever of AWS's formats it is.
func (r *recorder) err() error {
	if r.status < http.StatusBadRequest {
		return nil
	}
	type detail struct{ Code, Message string }
	var e struct {
		Type    string `json:"__type"`
		Code    string
		Message string
		Query   detail `xml:"Error"`
		EC2     detail `xml:"Errors>Error"`
	}
	// A response to HEAD has no body; its status stands for the error then.
	if b := r.body.Bytes(); json.Unmarshal(b, &e) != nil && xml.Unmarshal(b, &e) != nil {
		e.Message = http.StatusText(r.status)
		e.Code = strings.ReplaceAll(e.Message, " ", "")
	}
	if code, _, ok := strings.Cut(r.header.Get("X-Amzn-Query-Error"), ";"); ok {
		e.Type = code
	}
	var f cloud.Fault
	f.Code, f.Msg = cmp.Or(e.Type, e.Code, e.Query.Code, e.EC2.Code), cmp.Or(e.Message, e.Query.Message, e.EC2.Message)
	f.Msg, _, _ = strings.Cut(f.Msg, " Encoded authorization failure message: ") // of no use to a reader
	return &f
}
