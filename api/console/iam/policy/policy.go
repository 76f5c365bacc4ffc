// Package policy has the console's pages for IAM's managed policies, and the policy simulator.
package policy

import (
	"cmp"
	"slices"

	"eucad/api/console/cache"
	"eucad/api/console/iam/entity"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
)

// Register adds the pages. They name a policy by its ARN, because a name alone does not identify one.
func Register(o page.Router) {
	owned := owner.Converted("AWS::IAM::ManagedPolicy", func(r *page.Request, _ string) string { return r.Value("arn") })
	o.Page("/policies", list)
	o.Page("/policies/view", owned.Mark(detail))
	entity.RegisterEditor(o, "/policies/create", createForm, create)
	entity.RegisterEditor(o, "/policies/edit", owned.Mark(editForm), edit)
	o.Form("/policies/delete", owned.Mark(deleteForm), remove)
	o.Action("/policies/versions/use", useVersion)
	o.Form("/policies/versions/delete", deleteVersionForm, deleteVersion)
	o.Form(entity.SimulatorURL, simulatorForm, submitSimulation)
}

var parent = ui.Link("Policies", "/policies")

func get(r *page.Request) (*wire.Policy, error) {
	out, err := r.Call[wire.GetPolicyOutput](&wire.GetPolicyInput{PolicyArn: r.Optional("arn")})
	return out.Policy, err
}

// countAttachments updates the visible rows. Users, groups and roles hold the attachments.
func countAttachments(r *page.Request, rows []ui.Row) (err error) {
	ids := service.Convert(rows, func(row *ui.Row) string { return row.ID })
	var current []wire.Policy
	if len(ids) > 0 {
		r.Only(ids, func() { current, err = entity.Policies(r, "All") })
	}
	for _, p := range current {
		if at := slices.Index(ids, *p.PolicyId); at >= 0 {
			rows[at].Cells[2] = ui.Number(query.Val(p.AttachmentCount))
		}
	}
	return err
}

func list(r *page.Request) (*ui.Page, error) {
	t := ui.Table{Label: "Policies", Columns: []string{"Name", "Type", "Attachments", "Updated"}}
	read := func(rows *page.Rows) error {
		all, err := entity.AllPolicies(r, "All")
		if rows.Volatile {
			all, err = entity.Policies(r, "All")
		}
		for _, p := range all {
			arn := query.Val(p.Arn)
			rows.Add(*p.PolicyId, entity.PolicyLink(arn), ui.Text(entity.PolicyType(arn)),
				ui.Number(query.Val(p.AttachmentCount)), ui.Time(query.Val(p.UpdateDate)))
		}
		return err
	}
	t, _, err := r.Paged(t, page.Listing{Read: read, Filters: []string{"Type"},
		Watch: cache.Tables("iam_policy"), Volatile: []string{"Attachments"}})
	if err == nil {
		err = countAttachments(r, t.Rows)
	}
	return &ui.Page{Title: "Policies", Body: []ui.Component{t},
		Intro: "A policy grants permissions to the users, groups and roles that it is attached to.",
		Actions: []ui.Action{r.Action("Simulator", entity.SimulatorURL, ""),
			r.Action("Create policy", "/policies/create", "iam:CreatePolicy").As(ui.Primary)}}, err
}

func detail(r *page.Request) (*ui.Page, error) {
	policy, err := get(r)
	if err != nil {
		return nil, err
	}
	arn, current := query.Val(policy.Arn), query.Val(policy.DefaultVersionId)
	var d ui.Details
	d.Add("ARN", ui.Mono(arn))
	d.Add("Type", ui.Text(entity.PolicyType(arn)))
	d.Add("Created", ui.Time(query.Val(policy.CreateDate)))
	version := cmp.Or(r.Value("version"), current)
	document, err := entity.VersionDocument(r, arn, version)
	code := ui.Code{Label: "Version " + version, Text: entity.Indent(document)}
	if version != current {
		code.Label += ", which is not in use"
	}
	p := &ui.Page{Title: query.Val(policy.PolicyName), Parent: parent, Intro: query.Val(policy.Description),
		Body: []ui.Component{ui.Box("Details", d), useSection(r, arn), entity.Section("Document", code, err)}}
	if !entity.IsAWSManaged(arn) {
		p.Body = append(p.Body, versionSection(r, arn))
		p.Actions = []ui.Action{r.Action("Edit", page.URL("/policies/edit", "arn", arn), "iam:CreatePolicyVersion"),
			r.Action("Delete", page.URL("/policies/delete", "arn", arn), "iam:DeletePolicy").As(ui.Danger)}
	}
	return p, nil
}

// useSection shows the entities that have a policy, also as their permissions boundary.
func useSection(r *page.Request, arn string) ui.Section {
	t := ui.Table{Label: "Used by", Columns: []string{"Name", "Type", "Used as"},
		Empty: ui.Empty{Text: "Not in use. Attach it on the page of a user, group or role."}}
	read := func(filter, use string) error {
		in := &wire.ListEntitiesForPolicyInput{PolicyArn: &arn, PolicyUsageFilter: &filter, MaxItems: new(entity.PageSize)}
		all, err := r.All(in, func(out *wire.ListEntitiesForPolicyOutput) (found []entity.Ref) {
			for _, u := range out.PolicyUsers {
				found = append(found, entity.User.Named(*u.UserName))
			}
			for _, g := range out.PolicyGroups {
				found = append(found, entity.Group.Named(*g.GroupName))
			}
			for _, role := range out.PolicyRoles {
				found = append(found, entity.Role.Named(*role.RoleName))
			}
			return found
		})
		for _, e := range all {
			t.Add("", e.Link(), ui.Text(string(e.Kind)), ui.Text(use))
		}
		return err
	}
	err := cmp.Or(read("PermissionsPolicy", "Attached policy"), read("PermissionsBoundary", "Permissions boundary"))
	return entity.Section("Used by", t, err)
}
