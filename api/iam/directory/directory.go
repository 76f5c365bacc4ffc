// Package directory loads the policies of IAM's principals for authorization, and answers other
// services' questions about users and roles.
package directory

import (
	"context"
	"strings"

	"eucad/api/policy"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/iam"
)

// A Directory reads IAM's tables. It is safe for concurrent use.
type Directory struct {
	// Logins must be set before the first use with a session that has a Login.
	Logins Logins

	db         *store.DB
	identities cache[cachedIdentity] // by access key ID
	compiled   cache[*policy.Policy] // by document, so that principals share them
}

// Logins says whether a session of the web console has not ended, outside a transaction and in one.
type Logins interface {
	Lasts(ctx context.Context, id string) (bool, error)
	LastsIn(ctx context.Context, rx store.Rx, id string) (bool, error)
}

var _ service.Directory = (*Directory)(nil)

// New returns the directory of db.
func New(db *store.DB) *Directory { return &Directory{db: db} }

// Bind implements service.Directory.
func (*Directory) Bind(ctx context.Context, rx store.Rx, p *policy.Policy) (map[string]string, string, error) {
	bindings := map[string]string{}
	for _, arn := range p.NamedIdentities() {
		e, ok, err := iam.FindEntityByARN(ctx, rx, arn)
		if err != nil {
			return nil, "", err
		}
		if !ok || e.Type != iam.User && e.Type != iam.Role {
			return nil, arn, nil
		}
		bindings[arn] = e.ID
	}
	return bindings, "", nil
}

// Renamed implements service.Directory.
func (*Directory) Renamed(ctx context.Context, rx store.Rx, bindings map[string]string) (map[string]string, error) {
	return iam.Renamed(ctx, rx, bindings)
}

// InstanceProfile implements service.Directory.
func (*Directory) InstanceProfile(
	ctx context.Context, rx store.Rx, account, name string,
) (p service.InstanceProfile, ok bool, err error) {
	var e iam.Entity
	if strings.HasPrefix(name, "arn:") {
		e, ok, err = iam.FindEntityByARN(ctx, rx, name)
	} else {
		e, ok, err = iam.FindEntity(ctx, rx, account, iam.InstanceProfile, name)
	}
	if !ok || e.AccountID != account || e.Type != iam.InstanceProfile {
		return p, false, err
	}
	p = service.InstanceProfile{ID: e.ID, ARN: e.ARN()}
	role, ok, err := iam.Entities.Find(ctx, rx, e.RoleID)
	if ok {
		p.RoleARN = role.ARN()
	}
	return p, true, err
}
