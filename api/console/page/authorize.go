package page

import (
	"context"
	"crypto/rand"
	"strings"

	"eucad/api/authz"
	"eucad/store/cloud"
)

// Authorize decides on an IAM action that no API serves, and that has no resource-level permissions. It returns a
// context with the cloud.Call for the audit trail.
func (r *Request) Authorize(action string) (context.Context, error) {
	service, name, _ := strings.Cut(action, ":")
	who := r.Session.Identity
	ctx := authz.With(r.Context(), authz.NewHTTPCaller(who, service, r.Site.Region, r.Request, r.Now()))
	call := cloud.Call{RequestID: rand.Text(), AccountID: who.Account, AccessKey: r.Session.Credentials.KeyID,
		Principal: who.Principal, Service: service, Action: name, Source: r.remoteHost()}
	return cloud.WithCall(r.Context(), call), authz.Check(ctx, authz.Permission{Action: action, Resource: "*"})
}
