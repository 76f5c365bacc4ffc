// Package group has the console's pages for IAM groups.
package group

import (
	"eucad/api/console/history"
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/store/cloud"
)

const kind = entity.Group

// Register adds the pages.
func Register(o page.Router) {
	o.Page(kind.Index().URL, kind.ListPage("No groups yet. Create one to give several users the same permissions."))
	o.Page(kind.Route(""), history.Linked(detail))
	o.Form(kind.CreateURL(), createForm, create)
	kind.RegisterEdit(o)
	kind.RegisterPolicies(o)
	kind.RegisterMemberships(o)
	kind.RegisterDelete(o, "The group's policies will no longer apply to its members. The users are kept.", cleanup)
}

func detail(r *page.Request) (*ui.Page, error) {
	p, g, err := kind.Of(r).Page(r)
	if err != nil {
		return nil, err
	}
	p.Body = append(p.Body, g.PolicySection(r), g.MembershipSection(r))
	return p, nil
}

func createForm(*page.Request) (*ui.Page, error) {
	return &ui.Page{Title: "Create group", Parent: kind.Index(),
		Form: &ui.Form{Submit: "Create", Permission: "iam:CreateGroup",
			Fields: []ui.Field{entity.NameField("GroupName"), entity.PermissionsField("")}}}, nil
}

func create(r *page.Request) (page.Outcome, error) {
	name, err := entity.PostedName(r, "GroupName")
	if err != nil {
		return page.Outcome{}, err
	}
	g := kind.New(r, name)
	steps := append([]entity.Step{g.Plan("Create the group "+name, &wire.CreateGroupInput{GroupName: &name})},
		g.Grant(r)...)
	return entity.Run(r, steps, page.Done(g.URL(""), "Created the group %s.", g.Name), g.URL(""))
}

func cleanup(r *page.Request, g *entity.Entity) (steps []entity.Step, err error) {
	members, err := g.Memberships(r)
	for _, u := range members {
		if u.IsViewer(r) { // leaving could take away the permissions for the remaining steps
			return nil, cloud.Faultf(cloud.Unauthorized, "You are a member of this group. Remove yourself from it first.")
		}
		steps = append(steps, entity.Leave(u.Ref, g))
	}
	return steps, err
}
