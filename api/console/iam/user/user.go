// Package user has the console's pages for IAM users and their credentials.
package user

import (
	"eucad/api/console/history"
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/store/cloud"
)

const kind = entity.User

// Register adds the pages.
func Register(o page.Router) {
	o.Page(kind.Index().URL, kind.ListPage("No users yet. Create one for each person or program that needs access."))
	o.Page(kind.Route(""), history.Linked(detail))
	o.Form(kind.CreateURL(), createForm, create)
	kind.RegisterEdit(o)
	kind.RegisterPolicies(o)
	kind.RegisterMemberships(o)
	kind.RegisterDelete(o, "The user loses all access at once. Resources that the user has created are kept.", cleanup)
	registerPassword(o)
	registerPasswordPolicy(o)
	registerKeys(o)
	registerMFA(o)
}

func detail(r *page.Request) (*ui.Page, error) {
	p, u, err := kind.Of(r).Page(r)
	if err != nil {
		return nil, err
	}
	p.Body = append(p.Body, u.PolicySection(r), u.MembershipSection(r), passwordSection(r, u), mfaSection(r, u),
		keySection(r, u))
	return p, nil
}

// cleanup begins with the credentials, and leaves MFA on for as long as the password works.
func cleanup(r *page.Request, u *entity.Entity) (steps []entity.Step, err error) {
	if u.IsViewer(r) { // the first steps would take away the permissions for the last ones
		return nil, cloud.Faultf(cloud.Unauthorized, "You are logged in as this user. Ask another administrator.")
	}
	profile, err := loginProfile(r, u.Ref)
	if err != nil {
		return nil, err
	}
	if profile != nil {
		steps = append(steps, u.Plan("Delete the console password", &wire.DeleteLoginProfileInput{UserName: &u.Name}))
	}
	keys, err := accessKeys(r, u.Ref)
	if err != nil {
		return nil, err
	}
	for _, k := range keys {
		id := *k.AccessKeyId
		steps = append(steps,
			u.Plan("Delete the access key "+id, &wire.DeleteAccessKeyInput{UserName: &u.Name, AccessKeyId: &id}))
	}
	devices, err := mfaDevices(r, u.Ref)
	if err != nil {
		return nil, err
	}
	for _, d := range devices {
		steps = append(steps, deviceRemoval(u, *d.SerialNumber)...)
	}
	groups, err := u.Memberships(r)
	for i := range groups {
		steps = append(steps, entity.Leave(u.Ref, &groups[i]))
	}
	return steps, err
}
