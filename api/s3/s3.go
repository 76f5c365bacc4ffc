// Package s3 serves Amazon S3's API of the objects in a store: by paths and by hosts,
// signed in each way that its clients know, or not at all where a bucket's owner has
// let everybody in.
//
// A request is told apart in three steps: which operation it is (operations), whether
// its maker may do that (require), and what it does, a method of call's. What S3 has
// and this does not is refused as NotImplemented, by name.
package s3

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"runtime/debug"
	"strings"
	"time"
	"unicode/utf8"

	"eucad/api/authz"
	"eucad/api/delivery"
	"eucad/api/policy"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/store/base/budget"
	"eucad/store/cloud"
	"eucad/store/object"
)

// A Server is S3's endpoint. Its fields are set before it serves.
type Server struct {
	Store  *object.Store
	Region string
	Host   string // of the endpoint, without port; BUCKET.Host is a bucket's

	ConsoleHost string // of the web console, without port; "" if there is none

	// Dir is on the disk that holds the objects; "" with an external backend.
	Dir string

	// PlainBuckets creates buckets without default encryption.
	PlainBuckets bool

	// Open tells who has signed a request, and returns its body; see sigv4.Verifier.
	// OpenForm does so for the form of a browser.
	Open     func(r *http.Request, bucket string) (sigv4.Identity, *sigv4.Body, error)
	OpenForm func(ctx context.Context, form map[string]string) (sigv4.Identity, error)

	// Identify returns the policies of a signer or, if who has no access key, of the account's root user.
	Identify func(ctx context.Context, who sigv4.Identity) (*authz.Identity, error)

	// Limits returns what an account may have.
	Limits func(ctx context.Context, account string) (cloud.Limits, error)

	// Admit says whether an account may make one more call now.
	Admit func(ctx context.Context, r *query.Request) error

	// Suspended reports whether nothing is done for an account, or with its buckets.
	Suspended func(account string) bool

	Done query.Done

	// AccessLogs is shared by the copies of a Server, so that one loop delivers all their records.
	AccessLogs *AccessLogs

	// Welcome is called for a request without a signature that its bucket allows.
	Welcome func(ctx context.Context)

	// New sets these.
	deps       service.Deps
	deliveries *delivery.Queue
}

// A call is one request.
type call struct {
	*http.Request
	s      *Server
	w      http.ResponseWriter
	id     string
	params url.Values
	who    sigv4.Identity // the zero Identity is anybody
	body   *sigv4.Body
	op     *operation
	bucket *object.Bucket // nil: it is about no bucket, or about one that is to be made
	name   string         // of the bucket
	key    string         // of the object, or ""
	code   string         // of the error that it is answered with

	copyOf   copySource // set by source
	internal *internal  // nil unless another service makes the call

	destinations []string // where the call makes the bucket send data, for the audit trail

	received, sent int64 // bytes of objects

	// The result of document, which policies may need before the operation does.
	text     []byte
	textErr  error
	textRead bool
	work     *budget.Work

	response *budget.Response // see unsent

	website bool       // it is for a website endpoint
	log     *logWriter // nil unless the bucket has access logging

	authType, signature string // as the condition keys s3:authType and s3:signatureversion; "" if unsigned

	signer      *authz.Identity // nil if unsigned; see identity
	knownCaller *authz.Caller   // see caller
	refusal     string          // for the audit trail; see query.Request

	policyBucket *object.Bucket // whose policy is parsed
	policy       *policy.Policy
	objectCheck  *accessCheck // see confirmRead
	aclRequired  bool         // only an ACL allowed the request
}

// ServeHTTP answers a request.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c := &call{Request: r, s: s, w: w, id: newRequestID(), params: r.URL.Query()}
	w.Header().Set("X-Amz-Request-Id", c.id)
	w.Header().Set("X-Amz-Id-2", c.id)
	defer c.done(time.Now())
	c.continueEmpty()
	err := c.serve()
	if err != nil {
		c.refuse(err)
	}
	slog.Debug("call", "req", c.id, "account", c.who.AccountID, "action", c.action(), "err", err)
}

func newRequestID() string {
	var id [8]byte
	rand.Read(id[:])
	return strings.ToUpper(hex.EncodeToString(id[:]))
}

// done tells of a call that is over.
func (c *call) done(begun time.Time) {
	c.work.End()
	c.response.End()
	req := query.Request{ID: c.id, Service: "s3", Action: c.action(), Known: c.op != nil, Code: c.code,
		Account: c.who.AccountID, AccessKeyID: c.who.AccessKeyID, Principal: c.who.Principal, Refusal: c.refusal,
		Objects: &query.Objects{Bucket: c.name, Key: c.key, Owner: c.who.AccountID, In: c.received, Out: c.sent}}
	req.Note("Destination", c.destinations...)
	req.RemoteAddr, _, _ = net.SplitHostPort(c.RemoteAddr)
	if c.bucket != nil {
		req.Objects.Owner = c.bucket.Owner
	}
	if c.internal != nil {
		c.internal.describe(&req)
	}
	c.s.Done(c.Request, &req, time.Since(begun))
	c.finishLog(begun)
}

func (c *call) action() string {
	if c.op == nil {
		return ""
	}
	return c.op.name
}

func (c *call) serve() (err error) {
	defer func() {
		if p := recover(); p == http.ErrAbortHandler {
			panic(p)
		} else if p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()
	if c.name = c.websiteBucket(); c.name != "" {
		return c.serveWebsite()
	}
	if c.isControl() {
		return c.serveControl()
	}
	inHost, err := c.address()
	if err != nil {
		return err
	}
	c.startLog()
	if c.Method == http.MethodOptions {
		return c.preflight()
	}
	if c.isForm() {
		return c.postForm()
	}
	if err := c.authenticate(inHost); err != nil {
		return err
	}
	c.readPlus()
	if c.op, err = c.operation(); err != nil {
		return err
	}
	if err := c.admit(); err != nil {
		return err
	}
	return c.run()
}

// The values of the condition keys s3:authType and s3:signatureversion.
const (
	authHeader, authQuery, authForm = "REST-HEADER", "REST-QUERY-STRING", "POST"
	signatureV2, signatureV4        = "AWS", "AWS4-HMAC-SHA256"
)

// authenticate checks the signature, if there is one. inHost is the bucket that the host names.
func (c *call) authenticate(inHost string) (err error) {
	if c.who, c.body, err = c.s.Open(c.Request, inHost); err == nil {
		err = c.identify()
	}
	if err != nil {
		c.w.Header().Set("Connection", "close") // or the server would read the unauthenticated body
		return err
	}
	switch header := c.Header.Get("Authorization"); {
	case header != "":
		c.authType = authHeader
		c.signature, _, _ = strings.Cut(header, " ")
	case c.params.Has("X-Amz-Signature"):
		c.authType, c.signature = authQuery, signatureV4
	case c.who.AccountID != "":
		c.authType, c.signature = authQuery, signatureV2
	}
	return nil
}

// address finds out which bucket and object a request is about. It returns the bucket
// if the host names it.
func (c *call) address() (inHost string, err error) {
	path := strings.TrimPrefix(c.URL.Path, "/")
	inHost = c.s.BucketOfHost(c.Host)
	if c.name, c.key = inHost, path; inHost == "" {
		c.name, c.key, _ = strings.Cut(path, "/")
	}
	if c.name == "" && c.key != "" {
		return "", cloud.Faultf("InvalidBucketName", "The specified bucket is not valid: it has no name.")
	}
	return inHost, checkKey(c.key)
}

// BucketOfHost returns the bucket that a Host header names, or "".
func (s *Server) BucketOfHost(host string) string {
	host = strings.ToLower((&url.URL{Host: host}).Hostname())
	if strings.EqualFold(host, s.Host) {
		return ""
	}
	for _, own := range []string{s.Host, "localhost"} {
		if name, ok := strings.CutSuffix(host, "."+own); ok && own != "" && net.ParseIP(host) == nil {
			return name
		}
	}
	return ""
}

// checkKey refuses what no object may be called.
func checkKey(key string) error {
	switch {
	case len(key) > 1024:
		return cloud.Faultf("KeyTooLongError", "Your key is too long: it has %d bytes, and the maximum is 1024.", len(key))
	case !utf8.ValidString(key):
		return cloud.Faultf("InvalidURI", "Couldn't parse the specified URI: the key is not UTF-8.")
	}
	return nil
}

// admit finds the bucket, and refuses who may not do what they ask for.
func (c *call) admit() (err error) {
	if c.name != "" && c.op.name != "CreateBucket" {
		if c.bucket, err = c.s.bucket(c.name); err != nil {
			return err
		}
		if token := c.token(); token != "" && c.bucket.Settings[tokenSetting] != token {
			return cloud.Faultf("NoSuchBucket", "The specified bucket does not exist: another one has taken its name.")
		}
		c.allowOrigin(c.bucket)
		if c.op.right == "ListBucket" { // clients look for the region, even if they are refused
			c.w.Header().Set("X-Amz-Bucket-Region", c.s.Region)
		}
		if err := c.checkOwner("X-Amz-Expected-Bucket-Owner", c.bucket); err != nil {
			return err
		}
	}
	if c.s.Suspended(c.who.AccountID) || c.bucket != nil && c.s.Suspended(c.bucket.Owner) {
		return errSuspended
	}
	if err := c.authorize(); err != nil {
		return err
	}
	c.chargeOwner()
	if c.who.AccountID == "" {
		if c.op.right != "" {
			c.s.Welcome(c.Context())
		}
		return nil
	}
	return c.s.Admit(c.Context(), &query.Request{ID: c.id, Service: "s3", Action: c.op.name, Account: c.who.AccountID})
}

// authorize returns a denial unless the caller may perform the request's operation.
func (c *call) authorize() error {
	if c.op.right == "" { // DeleteObjects asks for each key
		return nil
	}
	return c.require(c.bucket, "s3:"+c.versioned(c.op.right), c.key)
}

var errSuspended = cloud.Faultf("AccountProblem",
	"Your account, or that of the bucket's owner, is suspended. Ask the operator of this cloud.")

func denied() error { return cloud.Faultf("AccessDenied", "Access Denied") }

// bucket returns a bucket that clients may see. Those whose names begin with a dot
// are the cloud's own.
func (s *Server) bucket(name string) (*object.Bucket, error) {
	if strings.HasPrefix(name, ".") {
		name = ""
	}
	return s.Store.Bucket(name)
}

// allow returns what refuses more than the bucket's owner may have in all of theirs.
func (c *call) allow() object.Allow {
	limits, err := c.s.Limits(c.Context(), c.bucket.Owner)
	checkShare := c.s.shareCheck(limits)
	return func(has object.Use) error {
		if most := limits.Of(cloud.QuotaObjects); err == nil && has.Bytes > 0 && (has.Bytes-1)>>30 >= most {
			return limits.Allow(cloud.QuotaObjects, most, 1)
		}
		return cmp.Or(err, checkShare(has.Bytes))
	}
}

// errCut says that a client has sent less than it said.
var errCut = cloud.Faultf("IncompleteBody", "You did not provide the number of bytes specified by the Content-Length "+
	"HTTP header")

// isCut reports whether a body has ended before its end.
func isCut(err error) bool {
	_, broken := errors.AsType[*net.OpError](err)
	return errors.Is(err, io.ErrUnexpectedEOF) || broken
}
