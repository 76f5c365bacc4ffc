package service

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"

	"eucad/api/authz"
	"eucad/api/query"
)

// An S3Request is the input of CallS3.
type S3Request struct {
	Method, Bucket, Key string
	Query               url.Values
	Header              http.Header
	Body                []byte

	// Token makes CreateBucket strict and idempotent. It is stored with the new bucket, and the call succeeds for an
	// existing bucket only if that has the same token. Any other call with a token finds only such a bucket.
	Token string

	MaxBody int64               // of the response; a larger one gives a Fault; 0 for 1 MiB
	Redact  func(string) string // may be nil; removes the caller's secrets from the log and the audit trail
}

// An S3Server is a Service.Streaming that also serves CallS3. No request from the network reaches its method.
type S3Server interface {
	// ServeInternal runs r for the caller of ctx. outer is the request that has led to it.
	ServeInternal(ctx context.Context, outer *query.Request, r S3Request) ([]byte, error)
}

// CallS3 is Call for S3, which has no wire types. It returns the body of the response, and S3's errors as Faults.
func (h *Handler) CallS3(ctx context.Context, r S3Request) (body []byte, err error) {
	outer := query.FromContext(ctx)
	if authz.From(ctx) == nil || outer.Account == "" {
		return nil, authz.ErrNoPrincipal
	}
	var s3 S3Server
	for _, s := range h.services { // copies of h wrap or replace h.S3
		if server, ok := s.Streaming.(S3Server); ok {
			s3 = server
		}
	}
	if s3 == nil {
		return nil, errors.New("the handler does not serve S3")
	}
	if outer.InvokedBy != outer.Service { // another request has led to this one
		ctx = authz.Via(ctx, outer.Service)
	}
	caller := *authz.From(ctx)
	caller.Service = "s3"
	caller.Request = append(authz.Keys{{Name: "aws:SecureTransport", Values: []string{"true"}}}, caller.Request...)
	r.MaxBody = cmp.Or(r.MaxBody, 1<<20)
	return s3.ServeInternal(authz.WithEndpoint(authz.With(ctx, &caller), nil), outer, r)
}
