package s3

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"runtime/debug"
	"strconv"
	"time"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/store/cloud"
)

var _ service.S3Server = (*Server)(nil)

// tokenSetting holds the service.S3Request.Token with which a bucket was created. No operation shows it.
const tokenSetting = "creationToken"

// An internal is what a call from another service has beyond a request from the network.
type internal struct {
	outer  *query.Request
	token  string
	redact func(string) string
}

// ServeInternal implements service.S3Server. The call skips only what concerns HTTP: addressing and the signature.
func (s *Server) ServeInternal(ctx context.Context, outer *query.Request, in service.S3Request) ([]byte, error) {
	r := (&http.Request{Method: in.Method, Header: http.Header{}, ContentLength: int64(len(in.Body)), Body: http.NoBody,
		URL:        &url.URL{Path: "/" + in.Bucket + "/" + in.Key, RawQuery: in.Query.Encode()},
		RemoteAddr: net.JoinHostPort(outer.RemoteAddr, "0")}).WithContext(ctx)
	maps.Copy(r.Header, in.Header)
	r.Header.Set("User-Agent", outer.Service+".amazonaws.com")
	caller, w := authz.From(ctx), &bufferedResponse{header: http.Header{}, limit: in.MaxBody}
	c := &call{Request: r, s: s, w: w, id: newRequestID(), params: r.URL.Query(), name: in.Bucket, key: in.Key,
		body: sigv4.NewPlainBody(in.Body), signer: caller.Identity, knownCaller: caller,
		who:      sigv4.Identity{AccountID: caller.Account, AccessKeyID: outer.AccessKeyID, Principal: caller.Principal},
		authType: authHeader, signature: signatureV4, internal: &internal{outer, in.Token, in.Redact}}
	if in.Redact == nil {
		c.internal.redact = func(text string) string { return text }
	}
	defer c.done(time.Now())
	err := c.serveInternal()
	if err = cmp.Or(w.err, err); err == nil {
		return w.body.Bytes(), nil
	}
	if errors.Is(err, notModified{}) {
		err = cloud.Faultf("PreconditionFailed", "The object has not been modified.")
	}
	shown := err
	if cloud.FaultCode(err) == "" { // it is logged
		shown = errors.New(c.internal.redact(err.Error()))
	}
	f := c.faultOf(shown)
	c.noteFault(f)
	c.w.WriteHeader(statusOf(f)) // for the access log
	return nil, err
}

func (c *call) serveInternal() (err error) {
	defer func() {
		if p := recover(); p == http.ErrAbortHandler {
			err = errors.New("the response ended early")
		} else if p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	if c.name == "" && (c.key != "" || len(c.params) > 0) {
		return cloud.Faultf("InvalidBucketName", "The specified bucket is not valid: it has no name.")
	}
	if err := checkKey(c.key); err != nil {
		return err
	}
	c.startLog()
	if c.op, err = c.operation(); err != nil {
		return err
	}
	if err := c.admit(); err != nil {
		return err
	}
	if c.who.AccountID == "" { // a service's calls count for the account on whose behalf it acts
		req := &query.Request{ID: c.id, Service: "s3", Action: c.op.name, Account: c.internal.outer.Account}
		if err := c.s.Admit(c.Context(), req); err != nil {
			return err
		}
	}
	if query.DryRun(c.Context()) {
		return cloud.Faultf("DryRunOperation", "Request would have succeeded, but DryRun flag is set.")
	}
	return c.run()
}

// token returns the service.S3Request.Token of an internal call, or "".
func (c *call) token() string {
	if c.internal == nil {
		return ""
	}
	return c.internal.token
}

// describe completes the audit record of a finished call.
func (i *internal) describe(req *query.Request) {
	req.Account, req.InvokedBy = i.outer.Account, i.outer.InvokedBy
	req.Redact(i.redact)
	req.Objects.Bucket, req.Objects.Key = i.redact(req.Objects.Bucket), i.redact(req.Objects.Key)
}

// A bufferedResponse keeps a response of at most limit bytes.
type bufferedResponse struct {
	header http.Header
	body   bytes.Buffer
	limit  int64
	err    error
}

// Header implements http.ResponseWriter.
func (w *bufferedResponse) Header() http.Header { return w.header }

// WriteHeader implements http.ResponseWriter.
func (w *bufferedResponse) WriteHeader(int) {}

func (w *bufferedResponse) Write(b []byte) (int, error) {
	announced, _ := strconv.ParseInt(w.header.Get("Content-Length"), 10, 64)
	if max(announced, int64(w.body.Len()+len(b))) > w.limit {
		w.err = cloud.Faultf("EntityTooLarge", "The object is larger than the maximum of %d bytes.", w.limit)
		return 0, w.err
	}
	w.body.Grow(max(0, int(announced)-w.body.Len()))
	return w.body.Write(b)
}
