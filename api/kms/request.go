package kms

import (
	"context"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/kms"
)

// keyInput is the part of a request that names its key.
type keyInput struct{ KeyId string }

func (in keyInput) keyName() string { return in.KeyId }

// A keyRequest is the input of an action on one key.
type keyRequest interface{ keyName() string }

// A conditioned request has condition keys of its own. It returns an error if it would have too many.
type conditioned interface{ conditionKeys() (authz.Keys, error) }

// requestedKey returns the key of the current call if the caller may perform the call's action on it.
func (s *server) requestedKey(ctx context.Context, rx store.Rx, in keyRequest) (_ *kms.Key, err error) {
	u := use{action: query.FromContext(ctx).Action}
	if c, ok := in.(conditioned); ok {
		if u.keys, err = c.conditionKeys(); err != nil {
			return nil, err
		}
	}
	return s.key(ctx, rx, in.keyName(), u)
}

// key is access.open for the current call, and names the key in the audit trail.
func (s *server) key(ctx context.Context, rx store.Rx, name string, u use) (*kms.Key, error) {
	k, err := s.open(ctx, rx, caller(ctx), name, u)
	if err == nil {
		name = k.ARN
	}
	noteKey(ctx, u, name)
	return k, err
}

func noteKey(ctx context.Context, u use, name string) {
	member := "KeyId"
	if u.action == "ReEncryptFrom" {
		member = "SourceKeyId"
	}
	query.FromContext(ctx).Note(member, name)
}

// readKey makes an operation that authorizes the caller and reads a key.
func readKey[In keyRequest, Out any](
	s *server, read func(context.Context, store.Rx, *kms.Key, *In) (*Out, error),
) service.Action[*server] {
	return service.Read(func(_ *server, ctx context.Context, rx store.Rx, in *In) (*Out, error) {
		k, err := s.requestedKey(ctx, rx, *in)
		if err != nil {
			return nil, err
		}
		return read(ctx, rx, k, in)
	})
}

// changeKey makes an operation that authorizes the caller, changes a key and saves it.
func changeKey[In keyRequest, Out any](
	s *server, change func(context.Context, store.Rx, *kms.Key, *In) (*Out, error),
) service.Action[*server] {
	return service.Write(func(_ *server, ctx context.Context, tx store.Tx, in *In) (*Out, error) {
		k, err := s.requestedKey(ctx, tx.Rx, *in)
		if err != nil {
			return nil, err
		}
		out, err := change(ctx, tx.Rx, k, in)
		if err != nil {
			return nil, err
		}
		return out, k.Save(ctx, tx)
	})
}
