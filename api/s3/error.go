package s3

import (
	"cmp"
	"context"
	"encoding/xml"
	"errors"
	"log/slog"
	"net/http"
	"strconv"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/sigv4"
	"eucad/store/base/budget"
	"eucad/store/cloud"
)

// statuses are those of S3's codes that are not 400.
var statuses = map[string]int{
	"AccessControlListNotSupported": 400, "AccessDenied": 403, "BucketAlreadyExists": 409, "BucketAlreadyOwnedByYou": 409,
	"BucketNotEmpty": 409, "ConditionalRequestConflict": 409, "InternalError": 500, "InvalidAccessKeyId": 403,
	"InvalidBucketState": 409, "InvalidRange": 416, "MethodNotAllowed": 405, "MissingContentLength": 411,
	"NoSuchBucket": 404, "NoSuchBucketPolicy": 404, "NoSuchCORSConfiguration": 404, "NoSuchKey": 404,
	"NoSuchLifecycleConfiguration": 404, "NoSuchPublicAccessBlockConfiguration": 404, "NoSuchTagSet": 404,
	"NoSuchUpload": 404, "NoSuchVersion": 404, "NoSuchWebsiteConfiguration": 404, "NotImplemented": 501,
	"ObjectLockConfigurationNotFoundError": 404, "OwnershipControlsNotFoundError": 404, "PreconditionFailed": 412,
	"ServiceQuotaExceededException": 403, "ReplicationConfigurationNotFoundError": 404, "RequestTimeTooSkewed": 403,
	"ServerSideEncryptionConfigurationNotFoundError": 404, "ServiceUnavailable": 503, "SignatureDoesNotMatch": 403,
	"InvalidPartNumber": 416, "SlowDown": 503, "AccountProblem": 403, "NoSuchResource": 404,
	"NoSuchConfiguration": 404, "AccessForbidden": 403, "ExpiredToken": 400, cloud.Unavailable: 503,
}

// statusOf returns the HTTP status of an error. Only a Fault is the client's.
func statusOf(err error) int {
	code := cloud.FaultCode(err)
	if code == "" {
		return http.StatusInternalServerError
	}
	return cmp.Or(statuses[code], objectStatuses[code], http.StatusBadRequest)
}

// codes are those for a signature that is refused.
var codes = map[sigv4.Reason]string{
	sigv4.Missing: "AccessDenied", sigv4.Incomplete: "AuthorizationHeaderMalformed",
	sigv4.UnknownKey:   "InvalidAccessKeyId",
	sigv4.BadSignature: "SignatureDoesNotMatch", sigv4.Expired: "RequestTimeTooSkewed", sigv4.Unsigned: "AccessDenied",
	sigv4.WrongBody: "XAmzContentSHA256Mismatch", sigv4.ExpiredToken: "ExpiredToken",
}

// A notModified is no error to S3, but no success either.
type notModified struct{}

func (notModified) Error() string { return "not modified" }

// faultOf returns what a caller is told of an error.
func (c *call) faultOf(err error) *cloud.Fault {
	if e, ok := errors.AsType[*sigv4.Error](err); ok {
		code := codes[e.Reason]
		switch {
		case c.Header.Get("Authorization") != "":
		case e.Reason == sigv4.Expired: // clients look for this text
			return &cloud.Fault{Code: "AccessDenied", Msg: "Request has expired", Detail: e.Detail}
		case e.Reason == sigv4.Incomplete && (c.params.Has("X-Amz-Credential") || c.params.Has("X-Amz-Signature")):
			code = "AuthorizationQueryParametersError"
		}
		return &cloud.Fault{Code: code, Msg: e.Detail}
	}
	if f, ok := errors.AsType[*cloud.Fault](err); ok {
		switch f.Code {
		case cloud.TooManyCalls:
			return &cloud.Fault{Code: SlowDown, Msg: f.Msg}
		case cloud.Unavailable:
			return &cloud.Fault{Code: "ServiceUnavailable", Msg: f.Msg}
		}
		return f
	}
	if errors.Is(err, budget.ErrExceeded) {
		return &cloud.Fault{Code: SlowDown, Msg: service.OverBudget}
	}
	if isCut(err) || errors.Is(err, context.Canceled) {
		return errCut.(*cloud.Fault)
	}
	slog.Error("call failed", "req", c.id, "account", c.who.AccountID, "action", c.action(), "err", err)
	return &cloud.Fault{Code: "InternalError",
		Msg: "We encountered an internal error. Give the request ID to the operator."}
}

// refuse answers with an error.
func (c *call) refuse(err error) {
	if errors.Is(err, notModified{}) {
		c.w.WriteHeader(http.StatusNotModified)
		return
	}
	f := c.faultOf(err)
	c.noteFault(f)
	status := statusOf(f)
	if c.Method == http.MethodHead {
		c.w.WriteHeader(status)
		return
	}
	if c.website {
		c.refuseAsHTML(status, f)
		return
	}
	if c.isControl() {
		c.answer(status, struct {
			XMLName           xml.Name `xml:"ErrorResponse"`
			Code              string   `xml:"Error>Code"`
			Message           string   `xml:"Error>Message"`
			RequestId, HostId string
		}{Code: f.Code, Message: f.Msg, RequestId: c.id, HostId: c.id})
		return
	}
	type document struct {
		XMLName    xml.Name `xml:"Error"`
		Code       string
		Message    string
		BucketName string `xml:",omitempty"`
		Key        string `xml:",omitempty"`
		Details    []detail
		Resource   string
		RequestId  string
		HostId     string
	}
	c.answer(status, document{Code: f.Code, Message: f.Msg, BucketName: c.name, Key: c.key, Resource: c.URL.Path,
		Details: c.detailsOf(err), RequestId: c.id, HostId: c.id})
}

// noteFault records why the request failed, for metrics and the audit trail.
func (c *call) noteFault(f *cloud.Fault) {
	c.code, c.refusal = f.Code, query.Refusal(f)
}

// answer writes a document.
func (c *call) answer(status int, v any) error {
	b, err := xml.Marshal(v)
	if err != nil {
		return err
	}
	return c.write(status, append([]byte(xml.Header), b...))
}

func (c *call) write(status int, b []byte) error { return c.writeAs("application/xml", status, b) }

func (c *call) writeAs(contentType string, status int, b []byte) error {
	if !c.holdAnswer(b) {
		if status < http.StatusBadRequest {
			return budget.ErrExceeded
		}
		return c.empty(status)
	}
	c.w.Header().Set("Content-Type", contentType)
	c.w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	c.w.WriteHeader(status)
	_, err := c.response.Send(c.w).Write(b)
	if err != nil {
		slog.Debug("the client disconnected", "req", c.id, "err", err)
	}
	return nil
}

// empty answers that something was done.
func (c *call) empty(status int) error {
	c.w.WriteHeader(status)
	return nil
}
