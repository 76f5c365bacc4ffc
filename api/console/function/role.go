package function

import (
	"crypto/rand"
	"slices"
	"strings"

	"eucad/api/console/iam/entity"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	iam "eucad/api/iam/wire"
)

const principal = "lambda.amazonaws.com"

// mayCreateRole is checked first, because a user who lacks one of these may not be able to delete the role either.
func mayCreateRole(r *page.Request) bool {
	return r.May("iam:CreateRole") && r.May("iam:PutRolePolicy") && r.May("iam:PassRole") &&
		r.May("lambda:CreateFunction")
}

func trustingRoles(r *page.Request) (options []ui.Option, _ error) {
	all, err := entity.Role.All(r)
	for _, role := range all {
		if strings.Contains(role.Trust, principal) {
			options = append(options, ui.Option{Value: role.ARN, Label: role.Name})
		}
	}
	return options, err
}

// roleField offers the roles that trust Lambda. For a new function, current is "", and stands for a new role.
func roleField(r *page.Request, current string) ui.Field {
	f := ui.Field{Name: "Role", Label: "Role", Value: current, Required: current != "", Causes: []string{"role"},
		Help: "The code has the permissions of this role, which must trust " + principal + "."}
	f = lookup.Choice(r, f, lookup.CachedChoices("roles for functions", entity.Watch, trustingRoles))
	switch {
	case current != "":
		lookup.Preset(&f, current)
	case f.Type != ui.Select:
		f.Help += " Enter a role's ARN, or leave this empty for a new role that may write logs."
	case len(f.Options) == 0 || mayCreateRole(r):
		f.Options = slices.Insert(f.Options, 0, ui.Option{Label: "A new role that may write logs"})
	}
	return f
}

// createRole returns the ARN of a new role that may write a function's log, and nothing else. The function's name must
// need no escapes in JSON.
func createRole(r *page.Request, function string) (*string, error) {
	if !mayCreateRole(r) {
		return nil, page.Invalid("Role", "For a function with a new role, you need lambda:CreateFunction, "+
			"iam:CreateRole, iam:PutRolePolicy and iam:PassRole.")
	}
	const maxPrefix = 50 // of the 64 characters in a role's name
	name := new(function[:min(len(function), maxPrefix)] + "-role-" + strings.ToLower(rand.Text()[:8]))
	policy := func(statement string) *string {
		return new(`{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", ` + statement + `}]}`)
	}
	out, err := r.Call[iam.CreateRoleOutput](&iam.CreateRoleInput{RoleName: name, Path: new("/service-role/"),
		AssumeRolePolicyDocument: policy(`"Principal": {"Service": "` + principal + `"}, "Action": "sts:AssumeRole"`)})
	if err != nil {
		return nil, err
	}
	r.OnFailure(entity.Role.Named(*name).Link(), func() error { return r.Exec(&iam.DeleteRoleInput{RoleName: name}) })
	group, policyName := r.ARN("logs", "log-group:/aws/lambda/"+function), new("write-log")
	err = r.Exec(&iam.PutRolePolicyInput{RoleName: name, PolicyName: policyName, PolicyDocument: policy(
		`"Action": ["logs:CreateLogGroup", "logs:CreateLogStream", "logs:PutLogEvents"], ` +
			`"Resource": ["` + group + `", "` + group + `:*"]`)})
	if err != nil {
		return nil, err
	}
	r.OnFailure(ui.Text("The role's policy"), func() error {
		return r.Exec(&iam.DeleteRolePolicyInput{RoleName: name, PolicyName: policyName})
	})
	return out.Role.Arn, nil
}
