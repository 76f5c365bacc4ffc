// Package role has the console's pages for IAM roles.
package role

import (
	"eucad/api/console/history"
	"eucad/api/console/iam/entity"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
)

const kind = entity.Role

// Register adds the pages.
func Register(o page.Router) {
	o.Page(kind.Index().URL, kind.ListPage("No roles yet. Create one to give instances or other accounts access."))
	o.Page(kind.Route(""), history.Linked(detail))
	o.Form(kind.CreateURL(), createForm, create)
	o.Form(kind.Route("/trust"), trustForm, setTrust)
	kind.RegisterEdit(o)
	kind.RegisterPolicies(o)
	kind.RegisterDelete(o, "Instances and sessions that use the role lose its permissions at once.", cleanup)
}

func detail(r *page.Request) (*ui.Page, error) {
	p, role, err := kind.Of(r).Page(r)
	if err != nil {
		return nil, err
	}
	p.Body = append(p.Body, role.PolicySection(r))
	if role.Trust != "" {
		p.Body = append(p.Body,
			entity.Section("Trust policy", ui.Code{Label: "Who may assume the role", Text: entity.Indent(role.Trust)}, nil,
				role.Action(r, "Edit trust policy", "iam:UpdateAssumeRolePolicy", "/trust")))
	}
	profiles, err := instanceProfiles(r, role.Ref)
	t := ui.Table{Label: "Instance profiles", Columns: []string{"Name", "ARN"},
		Empty: ui.Empty{Text: "In no instance profile, so instances cannot use this role."}}
	for _, profile := range profiles {
		t.Add("", ui.Text(query.Val(profile.InstanceProfileName)), ui.Mono(query.Val(profile.Arn)))
	}
	p.Body = append(p.Body, entity.Section("Instance profiles", t, err))
	return p, nil
}

func instanceProfiles(r *page.Request, role entity.Ref) ([]wire.InstanceProfile, error) {
	return r.All(&wire.ListInstanceProfilesForRoleInput{RoleName: &role.Name},
		func(out *wire.ListInstanceProfilesForRoleOutput) []wire.InstanceProfile { return out.InstanceProfiles })
}

func trustForm(r *page.Request) (*ui.Page, error) {
	role, err := kind.Of(r).Get(r)
	return &ui.Page{Title: "Edit the trust policy of " + role.Name, Parent: role.Link(),
		Intro: "The trust policy says who may assume the role.",
		Form: &ui.Form{Submit: "Save", Permission: "iam:UpdateAssumeRolePolicy",
			Fields: []ui.Field{entity.DocumentField(role.Trust)}}}, err
}

func setTrust(r *page.Request) (page.Outcome, error) {
	role := kind.Of(r)
	err := r.Exec(&wire.UpdateAssumeRolePolicyInput{RoleName: &role.Name, PolicyDocument: new(r.Text("PolicyDocument"))})
	return page.Done(role.URL(""), "Saved the trust policy."), page.InField("PolicyDocument", err)
}

// cleanup also deletes the instance profile that has the role's name, which the console creates with a role.
func cleanup(r *page.Request, role *entity.Entity) (steps []entity.Step, err error) {
	profiles, err := instanceProfiles(r, role.Ref)
	for _, p := range profiles {
		name, on := query.Val(p.InstanceProfileName), &entity.Entity{ARN: query.Val(p.Arn), Tags: p.Tags}
		steps = append(steps, on.Plan("Remove the role from the instance profile "+name,
			&wire.RemoveRoleFromInstanceProfileInput{InstanceProfileName: &name, RoleName: &role.Name}))
		if name == role.Name {
			steps = append(steps, on.Plan("Delete the instance profile "+name,
				&wire.DeleteInstanceProfileInput{InstanceProfileName: &name}))
		}
	}
	return steps, err
}
