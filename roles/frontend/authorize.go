package frontend

import (
	"context"
	"errors"
	"net/http"

	"eucad/api/authz"
	"eucad/api/iam/directory"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
)

// An authorizer connects requests to their callers' policies and to the services' declarations.
type authorizer struct {
	db        *store.DB
	region    string
	directory *directory.Directory
	services  map[string]service.Service // by signing name; filled before the first request
}

func newAuthorizer(db *store.DB, region string) *authorizer {
	return &authorizer{db: db, region: region, directory: directory.New(db), services: map[string]service.Service{}}
}

// identify returns the context of a request with its caller; see query.Handler.
func (a *authorizer) identify(r *http.Request, req *query.Request) (_ context.Context, err error) {
	id := new(authz.Identity)
	if req.Account != "" {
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
	return authz.With(r.Context(), authz.NewHTTPCaller(id, req.Service, a.region, r, a.db.Now())), nil
}

// authorize runs the declaration of a call's action; see query.Handler.
func (a *authorizer) authorize(ctx context.Context, r *query.Request, input any) error {
	s := a.services[r.Service]
	if r.Account != "" && !s.ResourcePolicies && !authz.Restricted(ctx) {
		return nil
	}
	return s.Permissions.Run(ctx, r.Action, input)
}
