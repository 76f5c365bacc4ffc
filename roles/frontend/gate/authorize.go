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
	"eucad/store/cloud"
)

// identify returns the context of a request with its caller; see service.Handler.
func (c *Gate) identify(r *http.Request, req *query.Request) (_ context.Context, err error) {
	if req.AccessKeyID != "" { // verify cannot note the key's use, because it does not know the service
		c.signatures.note(sigv4.Identity{AccessKeyID: req.AccessKeyID, Principal: req.Principal}, caller(r), req.Service)
	}
	id := new(authz.Identity)
	if isStackGuest(req.Principal) {
		id, err = c.identifyStackGuest(r.Context(), req)
	} else if req.Account != "" {
		id, err = c.Directory.Identity(r.Context(), req.AccessKeyID, req.Account, req.Principal)
	}
	switch {
	case errors.Is(err, directory.ErrDeleted) && req.Service == "ec2":
		return nil, cloud.Faultf("AuthFailure", "AWS was not able to validate the provided access credentials")
	case errors.Is(err, directory.ErrDeleted):
		return nil, cloud.Faultf("InvalidClientTokenId", "The security token included in the request is invalid.")
	case err != nil:
		return nil, err
	}
	who := authz.NewHTTPCaller(id, req.Service, c.site.Region, r, c.db.Now())
	who.Encode = c.encode
	return authz.With(r.Context(), who), nil
}

// identifyForS3 returns the policies of a signer; see s3.Server.
func (c *Gate) identifyForS3(ctx context.Context, who sigv4.Identity) (*authz.Identity, error) {
	id, err := c.Directory.Identity(ctx, cmp.Or(who.AccessKeyID, who.AccountID), who.AccountID, who.Principal)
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
