package lifecycle

import (
	"strings"

	"eucad/api/console/iam/entity"
	"eucad/api/console/lookup"
	"eucad/api/console/page"
	"eucad/api/console/ui"
	iam "eucad/api/iam/wire"
	"eucad/store/cloud"
)

const (
	roleName  = "ExecutionRoleArn"
	principal = "dlm.amazonaws.com"
)

// A defaultRole is one of the roles that AWS's console and CLI create. It is the end of the names of the role and of
// its managed policy.
type defaultRole string

const (
	forSnapshots defaultRole = ""
	forImages    defaultRole = "ForAMIManagement"
)

func defaultRoleFor(policyType string) defaultRole {
	if policyType == "IMAGE_MANAGEMENT" {
		return forImages
	}
	return forSnapshots
}

func (d defaultRole) entity(r *page.Request) *entity.Entity {
	return entity.Role.New(r, "AWSDataLifecycleManagerDefaultRole"+string(d))
}

// field offers the roles that trust the service, and the default role if it does not exist yet. current may be "".
func (d defaultRole) field(r *page.Request, current string) ui.Field {
	role := d.entity(r)
	f := ui.Field{Name: roleName, Label: "Role", Value: current, Required: true, Causes: []string{"PassRole"},
		Help: "The policy acts as this role, which must trust " + principal + "."}
	if current == "" {
		f.Value = role.ARN
	}
	read := func(r *page.Request) (options []ui.Option, _ error) {
		all, err := entity.Role.All(r)
		exists := false
		for _, other := range all {
			if exists = exists || other.Name == role.Name; strings.Contains(other.Trust, principal) {
				options = append(options, ui.Option{Value: other.ARN, Label: other.Name})
			}
		}
		if !exists && (options == nil || r.May("iam:CreateRole")) {
			options = append(options, ui.Option{Value: role.ARN, Label: "Create the default role, " + role.Name})
		}
		return options, err
	}
	f = lookup.Choice(r, f, lookup.CachedChoices("roles for lifecycle policies, or "+role.ARN, entity.Watch, read))
	if current != "" && !f.Offers(current) {
		f.Options = append(f.Options, ui.Option{Value: current, Label: entity.NameOf(current)})
	}
	return f
}

// prepare makes the default role usable, if the form has chosen it. An earlier attempt may have left it without a
// policy.
func (d defaultRole) prepare(r *page.Request) error {
	role := d.entity(r)
	if r.Value(roleName) != role.ARN {
		return nil
	}
	name := &role.Name
	attached, err := r.Call[iam.ListAttachedRolePoliciesOutput](&iam.ListAttachedRolePoliciesInput{RoleName: name})
	if cloud.FaultCode(err) == cloud.NoSuchEntity {
		return d.create(r, role)
	}
	if err != nil || len(attached.AttachedPolicies) > 0 { // using a role needs no permission to read it
		return nil
	}
	inline, err := r.Call[iam.ListRolePoliciesOutput](&iam.ListRolePoliciesInput{RoleName: name})
	if err != nil || len(inline.PolicyNames) > 0 {
		return nil
	}
	return r.Exec(&iam.AttachRolePolicyInput{RoleName: name, PolicyArn: d.policy()})
}

func (d defaultRole) policy() *string {
	return new("arn:aws:iam::aws:policy/service-role/AWSDataLifecycleManagerServiceRole" + string(d))
}

func (d defaultRole) create(r *page.Request, role *entity.Entity) error {
	name := &role.Name
	if !r.May("iam:AttachRolePolicy") { // such a user may not be able to delete the role either
		return cloud.Faultf(cloud.Unauthorized,
			"To create the default role, you need iam:CreateRole and iam:AttachRolePolicy.")
	}
	err := r.Exec(&iam.CreateRoleInput{RoleName: name, AssumeRolePolicyDocument: new(`{"Version": "2012-10-17", ` +
		`"Statement": [{"Effect": "Allow", "Principal": {"Service": "` + principal + `"}, "Action": "sts:AssumeRole"}]}`)})
	if err != nil {
		return err
	}
	r.OnFailure(role.Link(), func() error { return r.Exec(&iam.DeleteRoleInput{RoleName: name}) })
	if err := r.Exec(&iam.AttachRolePolicyInput{RoleName: name, PolicyArn: d.policy()}); err != nil {
		return err
	}
	r.OnFailure(ui.Text("The role's policy"), func() error {
		return r.Exec(&iam.DetachRolePolicyInput{RoleName: name, PolicyArn: d.policy()})
	})
	return nil
}
