package service

import (
	"cmp"
	"context"
	"errors"

	"eucad/api/authz"
	"eucad/store"
	"eucad/store/cloud"
)

// ErrRevoked is the denial of work whose credentials were revoked.
var ErrRevoked = cloud.Faultf(cloud.AccessDenied,
	"The operator has revoked the credentials that passed this role. Pass the role again.")

// CheckOrigin is the rule by which all background work follows the credentials that requested it. It returns ErrRevoked
// for work that must stop. AsRequester and AsRole enforce it.
//
// Like a session, the work outlives its access key until sessions are revoked, so that rotating a key does not stop it.
// Unlike a session, it survives a revocation while that key is active. Work that runs in a service's own name has no
// origin, and is never revoked.
func CheckOrigin(ctx context.Context, rx store.Rx, origin *cloud.Origin) error {
	if origin == nil {
		return nil
	}
	if origin.AccessKey != "" {
		if key, ok, err := store.AccessKeys.Find(ctx, rx, origin.AccessKey); err != nil || ok && !key.Inactive {
			return err
		}
	}
	for account, epoch := range origin.Epochs {
		if a, ok, err := store.Accounts.Find(ctx, rx, account); err != nil || ok && a.SessionEpoch != epoch {
			return cmp.Or(err, ErrRevoked)
		}
	}
	return nil
}

// AsRequester returns the context in which background work acts for whoever requested it. It sets caller.Revoked if
// the origin is revoked, which denies every call.
func AsRequester(
	ctx context.Context, rx store.Rx, caller *authz.Caller, origin *cloud.Origin,
) (context.Context, error) {
	if err := CheckOrigin(ctx, rx, origin); errors.Is(err, ErrRevoked) {
		caller.Revoked = true
	} else if err != nil {
		return nil, err
	}
	caller.Origin = origin
	return As(ctx, caller.Account, caller), nil
}

// Work is something that a service keeps doing for an account without further requests.
type Work struct {
	Kind, Name string
	Targets    []string // where it sends data

	// Origin is nil if the work runs in the service's own name.
	Origin *cloud.Origin
}

// A WorkLister returns an account's Work in one service.
type WorkLister = func(ctx context.Context, rx store.Rx, account string) ([]Work, error)
