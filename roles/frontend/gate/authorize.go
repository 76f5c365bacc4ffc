package gate

import (
	"cmp"
	"context"
	"errors"
	"net/http"

	"eucad/api/authz"
	"eucad/api/iam/directory"
	"eucad/api/query"
	"eucad/api/sigv4"
	"eucad/api/sts/token"
	"eucad/store"
	"eucad/store/cloud"
)

// An authorizer connects requests to their callers' policies.
type authorizer struct {
	db        *store.DB
	region    string
	directory *directory.Directory
	encode    func(account string, explanation any) string
}

func newAuthorizer(db *store.DB, region string) *authorizer {
	return &authorizer{db: db, region: region, directory: directory.New(db),
		encode: func(account string, explanation any) string { return token.EncodeMessage(db, account, explanation) }}
}

// identify returns the context of a request with its caller; see service.Handler.
func (a *authorizer) identify(r *http.Request, req *query.Request) (_ context.Context, err error) {
	id := new(authz.Identity)
	if isStackGuest(req.Principal) {
		id, err = a.identifyStackGuest(r.Context(), req)
	} else if req.Account != "" {
		id, err = a.directory.Identity(r.Context(), req.AccessKeyID, req.Account, req.Principal)
	}
	switch {
	case errors.Is(err, directory.ErrDeleted) && req.Service == "ec2":
		return nil, cloud.Faultf("AuthFailure", "AWS was not able to validate the provided access credentials")
	case errors.Is(err, directory.ErrDeleted):
		return nil, cloud.Faultf("InvalidClientTokenId", "The security token included in the request is invalid.")
	case err != nil:
		return nil, err
	}
	c := authz.NewHTTPCaller(id, req.Service, a.region, r, a.db.Now())
	c.Encode = a.encode
	return authz.With(r.Context(), c), nil
}

// identifyForS3 returns the policies of a signer; see s3.Server.
func (a *authorizer) identifyForS3(ctx context.Context, who sigv4.Identity) (*authz.Identity, error) {
	id, err := a.directory.Identity(ctx, cmp.Or(who.AccessKeyID, who.AccountID), who.AccountID, who.Principal)
	switch {
	case !errors.Is(err, directory.ErrDeleted):
		return id, err
	case who.Principal != nil && who.Principal.Session != nil:
		return nil, cloud.Faultf("InvalidToken", "The provided token is malformed or otherwise invalid.")
	}
	return nil, cloud.Faultf("InvalidAccessKeyId", "The AWS Access Key Id you provided does not exist in our records.")
}

// Reidentify returns the current identity of an earlier call's signer. The web console ends its own sessions.
func (c *Gate) Reidentify(ctx context.Context, call cloud.Call) (*authz.Identity, error) {
	switch p := call.Principal; {
	case p == nil || p.Session == nil:
		credential, err := c.Verifier.Key(ctx, call.AccessKey)
		if err != nil {
			return nil, err
		}
		call.Principal = credential.Principal // the directory's cache knows this one
	case !p.FromConsole() && !c.db.Now().Before(p.Session.Expires):
		return nil, sigv4.ErrNoKey
	}
	return c.Directory.Identity(ctx, call.AccessKey, call.AccountID, call.Principal)
}
