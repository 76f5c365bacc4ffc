package imds

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"eucad/store/cloud"
)

const (
	signTimeout   = 3 * time.Second // cloud-init waits for five
	signRetry     = time.Second     // limits the calls that a guest can cause
	maxSignatures = 4096            // more than the instances of a node
)

// errUnavailable means that an entry exists, and may answer later.
var errUnavailable = errors.New("unavailable")

// signatures caches what the front end has signed, so that guests keep their signatures while it is down.
type signatures struct {
	sign func(ctx context.Context, instance string) (SignedDocument, error)
	now  func() time.Time

	mu         sync.Mutex
	byInstance map[string]*cachedSignature
}

type cachedSignature struct {
	mu      sync.Mutex
	signed  SignedDocument
	retryAt time.Time
}

// get returns the signatures of an instance's current document, or errUnavailable.
func (s *signatures) get(ctx context.Context, m cloud.Metadata) (SignedDocument, error) {
	doc, err := document(m)
	if err != nil {
		return SignedDocument{}, err
	}
	c := s.entry(m.InstanceID)
	c.mu.Lock()
	defer c.mu.Unlock()
	if !bytes.Equal(c.signed.Document, doc) && !s.now().Before(c.retryAt) {
		// A client with a short timeout finds the result on its next try.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), signTimeout)
		defer cancel()
		if c.signed, err = s.sign(ctx, m.InstanceID); err != nil {
			slog.Debug("cannot get the signature of an identity document", "instance", m.InstanceID, "err", err)
		}
		c.retryAt = s.now().Add(signRetry)
	}
	if !bytes.Equal(c.signed.Document, doc) {
		return SignedDocument{}, errUnavailable
	}
	return c.signed, nil
}

func (s *signatures) entry(instance string) *cachedSignature {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byInstance[instance] == nil {
		if s.byInstance == nil || len(s.byInstance) >= maxSignatures {
			s.byInstance = map[string]*cachedSignature{}
		}
		s.byInstance[instance] = new(cachedSignature)
	}
	return s.byInstance[instance]
}

// identity is the folder of the document and its signatures.
func (s *server) identity(ctx context.Context, m cloud.Metadata) entry {
	doc := entry{name: "document", body: func() ([]byte, error) { return document(m) }}
	if s.signatures.sign == nil {
		return folder("instance-identity", doc)
	}
	pkcs7 := func() ([]byte, error) {
		signed, err := s.signatures.get(ctx, m)
		return wrap(signed.PKCS7), err
	}
	signature := func() ([]byte, error) {
		signed, err := s.signatures.get(ctx, m)
		return wrap(signed.Signature), err
	}
	// EC2 signs pkcs7 with DSA and SHA-1, which are obsolete. The format is the same with RSA.
	return folder("instance-identity", doc,
		entry{name: "pkcs7", body: pkcs7, remote: true},
		entry{name: "rsa2048", body: pkcs7, remote: true},
		entry{name: "signature", body: signature, remote: true})
}
