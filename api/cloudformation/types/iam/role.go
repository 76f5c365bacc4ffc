package iam

import (
	"context"

	"eucad/api/cloudformation/resource"
)

func roleType() *resource.Type {
	t := role.newType(64,
		resource.Operation{Action: "iam:UpdateAssumeRolePolicy", ID: "RoleName", Properties: "AssumeRolePolicyDocument",
			Members: map[string]string{"AssumeRolePolicyDocument": "PolicyDocument"}},
		resource.Operation{Action: "iam:UpdateRole", ID: "RoleName", Properties: "Description MaxSessionDuration",
			Defaults: resource.Values{"Description": "", "MaxSessionDuration": 3600}},
		role.setBoundary())
	t.Create.Coded, t.Create.Prepare = "PermissionsBoundary", addBoundary
	t.Attributes["RoleId"], t.Tags = "RoleId", tagging("Role", "RoleName")
	return t
}

func linkedRoleType() *resource.Type {
	return &resource.Type{
		Create: resource.Operation{Action: "iam:CreateServiceLinkedRole"}, ID: "Role.RoleName",
		Setters: []resource.Operation{{Action: "iam:UpdateRole", ID: "RoleName", Properties: "Description",
			Defaults: resource.Values{"Description": ""}}},
		Delete: resource.Operation{Action: "iam:DeleteServiceLinkedRole", ID: "RoleName"},
		Read:   resource.Operation{Action: "iam:GetRole", ID: "RoleName"}, Item: "Role",
		Attributes: map[string]string{"RoleName": "ID"},
		Actual:     resource.Optional("Description"),
	}
}

func instanceProfileType() *resource.Type {
	const name = "InstanceProfileName"
	roles := &resource.Parts{Name: "role", Wanted: resource.Keys("Roles", ""),
		Put: func(ctx context.Context, s *resource.Step, role string, _ any) error {
			return s.Do(ctx, "iam:AddRoleToInstanceProfile", resource.Values{name: s.ID, "RoleName": role})
		},
		Remove: func(ctx context.Context, s *resource.Step, role string) error {
			return s.Do(ctx, "iam:RemoveRoleFromInstanceProfile", resource.Values{name: s.ID, "RoleName": role})
		},
	}
	return &resource.Type{
		Name: name, MaxName: 128,
		Create: resource.Operation{Action: "iam:CreateInstanceProfile"}, ID: "$" + name,
		Setters: []resource.Operation{{Coded: "Roles", Do: roles.Sync}},
		Delete: resource.Operation{Action: "iam:DeleteInstanceProfile", ID: name,
			Prepare: func(ctx context.Context, s *resource.Step, _ resource.Values) error { return roles.Clear(ctx, s) }},
		Read: resource.Operation{Action: "iam:GetInstanceProfile", ID: name}, Item: "InstanceProfile",
		Attributes: map[string]string{"Arn": "Arn"},
		Actual: func(_ context.Context, _ *resource.Step, item resource.Values) error {
			item["Roles"] = item.List("Roles.0.RoleName")
			return nil
		},
		Check: func(p resource.Values) []resource.Problem { return atMostOne(p, "Roles") },
	}
}

func atMostOne(p resource.Values, name string) []resource.Problem {
	if len(p.List(name)) > 1 && !resource.HasUnknown(p[name]) { // an unknown item may be AWS::NoValue
		return []resource.Problem{{Path: name, Message: "can have at most one item"}}
	}
	return nil
}
