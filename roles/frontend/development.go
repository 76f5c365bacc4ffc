package frontend

import (
	"context"
	"net/http"

	"eucad/api/lambda/pool"
	"eucad/api/sigv4"
	"eucad/roles/frontend/gate"
	"eucad/store"
	"eucad/store/cloud"
)

// Development is all that eucad sim changes in a front end. The zero value changes nothing.
type Development struct {
	// Seed fills an empty store, in place of creating the account admin.
	Seed func(context.Context, store.Tx) error

	// Alias is accepted as both the ID and the secret of the access key AliasOf. It is never stored, so a real cloud
	// does not accept it even with the simulator's state directory or backup.
	Alias, AliasOf string

	Scope func(region, service string) (problem string) // see sigv4.Verifier
	Types []cloud.Type                                  // additional instance types

	Faults gate.Faults // may be nil

	// Functions runs handlers in place of simulated guests. With nil, calls of functions fail.
	Functions pool.Connect

	// LocalFunctions says that handlers are processes of this host, which reach the cloud only at its endpoint.
	LocalFunctions bool

	// Databases reports metrics and logs in place of simulated guests, which have none. It may be nil.
	Databases func(database, server string) http.RoundTripper
}

func (d Development) adapt(v *sigv4.Verifier) {
	v.Scope = d.Scope
	if d.Alias == "" {
		return
	}
	find := v.Key
	v.Key = func(ctx context.Context, id string) (sigv4.Credential, error) {
		if id != d.Alias {
			return find(ctx, id)
		}
		cred, err := find(ctx, d.AliasOf)
		cred.Secret, cred.AliasOf = d.Alias, d.AliasOf
		return cred, err
	}
}
