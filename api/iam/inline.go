package iam

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/iam/policydoc"
	"eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var inlineActions = actions{
	"DeleteGroupPolicy": write((*server).deleteGroupPolicy),
	"DeleteRolePolicy":  write((*server).deleteRolePolicy),
	"DeleteUserPolicy":  write((*server).deleteUserPolicy),
	"GetGroupPolicy":    read((*server).getGroupPolicy),
	"GetRolePolicy":     read((*server).getRolePolicy),
	"GetUserPolicy":     read((*server).getUserPolicy),
	"ListGroupPolicies": read((*server).listGroupPolicies),
	"ListRolePolicies":  read((*server).listRolePolicies),
	"ListUserPolicies":  read((*server).listUserPolicies),
	"PutGroupPolicy":    write((*server).putGroupPolicy),
	"PutRolePolicy":     write((*server).putRolePolicy),
	"PutUserPolicy":     write((*server).putUserPolicy),
}

// inlineName returns the stored spelling of an inline policy's name, or "".
func inlineName(e *iam.Entity, name string) string {
	for stored := range e.Inline {
		if strings.EqualFold(stored, name) {
			return stored
		}
	}
	return ""
}

func findInline(e *iam.Entity, name string) (stored string, err error) {
	if stored = inlineName(e, name); stored == "" {
		return "", cloud.Faultf("NoSuchEntity", "The %s policy with name %s cannot be found.", e.Type, name)
	}
	return stored, nil
}

func putInline(ctx context.Context, tx store.Tx, t iam.EntityType, owner, name, document string) error {
	e, err := modifiable(ctx, tx, t, owner)
	if err != nil {
		return err
	}
	if e.Inline == nil {
		e.Inline = map[string]string{}
	}
	e.Inline[cmp.Or(inlineName(&e, name), name)] = document
	size := 0
	for _, text := range e.Inline {
		size += policydoc.Size(text)
	}
	if limit := entityTypes[t].inlineSize; size > limit {
		return cloud.Faultf("LimitExceeded",
			"Maximum policy size of %d bytes exceeded for %s %s. Its inline policies would have %d.",
			limit, t, e.Name, size)
	}
	if err := checkDocument(document); err != nil {
		return err
	}
	return iam.Entities.Put(ctx, tx, e)
}

// getInline returns the stored names of an entity and its policy, and the encoded document.
func getInline(
	ctx context.Context, rx store.Rx, t iam.EntityType, owner, name string,
) (storedOwner, storedName, document *string, err error) {
	e, err := target(ctx, rx, t, owner)
	if err == nil {
		name, err = findInline(&e, name)
	}
	return &e.Name, &name, encodeDocument(e.Inline[name]), err
}

func listInline(ctx context.Context, rx store.Rx, t iam.EntityType, owner string) ([]string, error) {
	e, err := target(ctx, rx, t, owner)
	if err != nil {
		return nil, err
	}
	return service.PageOf(ctx, slices.Collect(maps.Keys(e.Inline)), func(name *string) string { return *name })
}

func deleteInline(ctx context.Context, tx store.Tx, t iam.EntityType, owner, name string) error {
	e, err := modifiable(ctx, tx, t, owner)
	if err != nil {
		return err
	}
	if name, err = findInline(&e, name); err != nil {
		return err
	}
	delete(e.Inline, name)
	return iam.Entities.Put(ctx, tx, e)
}

func (*server) putUserPolicy(
	ctx context.Context, tx store.Tx, in *wire.PutUserPolicyInput,
) (*wire.PutUserPolicyOutput, error) {
	return nil, putInline(ctx, tx, iam.User, *in.UserName, *in.PolicyName, *in.PolicyDocument)
}

func (*server) getUserPolicy(
	ctx context.Context, rx store.Rx, in *wire.GetUserPolicyInput,
) (*wire.GetUserPolicyOutput, error) {
	owner, name, document, err := getInline(ctx, rx, iam.User, *in.UserName, *in.PolicyName)
	return &wire.GetUserPolicyOutput{UserName: owner, PolicyName: name, PolicyDocument: document}, err
}

func (*server) listUserPolicies(
	ctx context.Context, rx store.Rx, in *wire.ListUserPoliciesInput,
) (*wire.ListUserPoliciesOutput, error) {
	page, err := listInline(ctx, rx, iam.User, *in.UserName)
	return &wire.ListUserPoliciesOutput{PolicyNames: page}, err
}

func (*server) deleteUserPolicy(
	ctx context.Context, tx store.Tx, in *wire.DeleteUserPolicyInput,
) (*wire.DeleteUserPolicyOutput, error) {
	return nil, deleteInline(ctx, tx, iam.User, *in.UserName, *in.PolicyName)
}

func (*server) putGroupPolicy(
	ctx context.Context, tx store.Tx, in *wire.PutGroupPolicyInput,
) (*wire.PutGroupPolicyOutput, error) {
	return nil, putInline(ctx, tx, iam.Group, *in.GroupName, *in.PolicyName, *in.PolicyDocument)
}

func (*server) getGroupPolicy(
	ctx context.Context, rx store.Rx, in *wire.GetGroupPolicyInput,
) (*wire.GetGroupPolicyOutput, error) {
	owner, name, document, err := getInline(ctx, rx, iam.Group, *in.GroupName, *in.PolicyName)
	return &wire.GetGroupPolicyOutput{GroupName: owner, PolicyName: name, PolicyDocument: document}, err
}

func (*server) listGroupPolicies(
	ctx context.Context, rx store.Rx, in *wire.ListGroupPoliciesInput,
) (*wire.ListGroupPoliciesOutput, error) {
	page, err := listInline(ctx, rx, iam.Group, *in.GroupName)
	return &wire.ListGroupPoliciesOutput{PolicyNames: page}, err
}

func (*server) deleteGroupPolicy(
	ctx context.Context, tx store.Tx, in *wire.DeleteGroupPolicyInput,
) (*wire.DeleteGroupPolicyOutput, error) {
	return nil, deleteInline(ctx, tx, iam.Group, *in.GroupName, *in.PolicyName)
}

func (*server) putRolePolicy(
	ctx context.Context, tx store.Tx, in *wire.PutRolePolicyInput,
) (*wire.PutRolePolicyOutput, error) {
	return nil, putInline(ctx, tx, iam.Role, *in.RoleName, *in.PolicyName, *in.PolicyDocument)
}

func (*server) getRolePolicy(
	ctx context.Context, rx store.Rx, in *wire.GetRolePolicyInput,
) (*wire.GetRolePolicyOutput, error) {
	owner, name, document, err := getInline(ctx, rx, iam.Role, *in.RoleName, *in.PolicyName)
	return &wire.GetRolePolicyOutput{RoleName: owner, PolicyName: name, PolicyDocument: document}, err
}

func (*server) listRolePolicies(
	ctx context.Context, rx store.Rx, in *wire.ListRolePoliciesInput,
) (*wire.ListRolePoliciesOutput, error) {
	page, err := listInline(ctx, rx, iam.Role, *in.RoleName)
	return &wire.ListRolePoliciesOutput{PolicyNames: page}, err
}

func (*server) deleteRolePolicy(
	ctx context.Context, tx store.Tx, in *wire.DeleteRolePolicyInput,
) (*wire.DeleteRolePolicyOutput, error) {
	return nil, deleteInline(ctx, tx, iam.Role, *in.RoleName, *in.PolicyName)
}
