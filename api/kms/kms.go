// Package kms serves the Key Management Service for symmetric encryption keys.
//
// https://docs.aws.amazon.com/kms/latest/APIReference/
package kms

import (
	"context"
	"time"

	"eucad/api/authz"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/kms"
)

type server struct {
	service.Deps
	*access
}

// New returns KMS.
func New(d service.Deps) service.Service {
	s := &server{d, newAccess(d.Site.Region)}
	operations := map[string]query.Operation{
		"CreateKey":  service.WriteJSON(s, s.createKey),
		"DisableKey": changeKey(s, setState(kms.Disabled)),
		"EnableKey":  changeKey(s, setState(kms.Enabled)),
	}
	permissions := authz.Declarations{}
	for name := range operations {
		permissions[name] = inTransaction
	}
	return service.Service{
		Title: "Key Management Service", SDKID: "kms", Permissions: permissions, ResourcePolicies: true,
		API: &query.JSONService{Name: "kms", Target: "TrentService", Operations: operations},
	}
}

// inTransaction declares an action that is authorized in the transaction that performs it. Otherwise an
// alias could be moved to another key between the decision and the action.
var inTransaction authz.Declaration = authz.Public

// keyInput is the part of a request that names its key.
type keyInput struct{ KeyId string }

func (in keyInput) keyName() string { return in.KeyId }

// A keyRequest is the input of an action on one key.
type keyRequest interface{ keyName() string }

// A conditioned request has condition keys of its own.
type conditioned interface{ conditionKeys() authz.Keys }

// requestedKey returns the key of the current call if the caller may perform the call's action on it.
func (s *server) requestedKey(ctx context.Context, rx store.Rx, in keyRequest) (*kms.Key, error) {
	u := use{action: query.FromContext(ctx).Action}
	if c, ok := in.(conditioned); ok {
		u.keys = c.conditionKeys()
	}
	return s.key(ctx, rx, in.keyName(), u)
}

// key is access.open for the current call, and names the key in the audit trail.
func (s *server) key(ctx context.Context, rx store.Rx, name string, u use) (*kms.Key, error) {
	k, err := s.open(ctx, rx, caller(ctx), name, u)
	if err == nil {
		query.FromContext(ctx).Note("KeyId", k.ARN)
	}
	return k, err
}

// changeKey makes an operation that authorizes the caller, changes a key and saves it.
func changeKey[In keyRequest, Out any](
	s *server, change func(context.Context, store.Rx, *kms.Key, *In) (*Out, error),
) query.Operation {
	return service.WriteJSON(s, func(ctx context.Context, tx store.Tx, in *In) (*Out, error) {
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

// empty is the answer of an operation that returns nothing.
type empty struct{}

func caller(ctx context.Context) string { return query.FromContext(ctx).Account }

// epoch returns a time as the JSON protocol has it, or 0 for the zero time.
func epoch(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli()) / 1000
}
