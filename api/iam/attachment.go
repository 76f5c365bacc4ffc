package iam

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var attachmentActions = actions{
	"AttachGroupPolicy":         write((*server).attachGroupPolicy),
	"AttachRolePolicy":          write((*server).attachRolePolicy),
	"AttachUserPolicy":          write((*server).attachUserPolicy),
	"DetachGroupPolicy":         write((*server).detachGroupPolicy),
	"DetachRolePolicy":          write((*server).detachRolePolicy),
	"DetachUserPolicy":          write((*server).detachUserPolicy),
	"ListAttachedGroupPolicies": read((*server).listAttachedGroupPolicies),
	"ListAttachedRolePolicies":  read((*server).listAttachedRolePolicies),
	"ListAttachedUserPolicies":  read((*server).listAttachedUserPolicies),
}

// checkAttachable checks that a managed policy exists and may be attached or be a boundary.
func checkAttachable(ctx context.Context, tx store.Tx, arn string) error {
	p, ok, err := iam.FindPolicy(ctx, tx, service.Account(ctx), arn)
	switch {
	case err != nil:
		return err
	case !ok:
		return cloud.Faultf("NoSuchEntity", "Policy %s does not exist or is not attachable.", cloud.Clip(arn))
	case strings.HasPrefix(p.Path, linkedPath):
		return cloud.Faultf("PolicyNotAttachable", "Cannot attach the policy %s: it is for a service-linked role.", arn)
	}
	return nil
}

func attach(ctx context.Context, tx store.Tx, t iam.EntityType, name, arn string) error {
	e, err := modifiable(ctx, tx, t, name, conditionKey("iam:PolicyARN", arn)...)
	if err := cmp.Or(err, checkAttachable(ctx, tx, arn)); err != nil || slices.Contains(e.Attached, arn) {
		return err
	}
	if err := iam.AllowAttachment(ctx, tx, &e); err != nil {
		return err
	}
	e.Attached = append(e.Attached, arn)
	return iam.Entities.Put(ctx, tx, e)
}

func detach(ctx context.Context, tx store.Tx, t iam.EntityType, name, arn string) error {
	e, err := modifiable(ctx, tx, t, name, conditionKey("iam:PolicyARN", arn)...)
	if err != nil {
		return err
	}
	i := slices.Index(e.Attached, arn)
	if i < 0 {
		return cloud.Faultf("NoSuchEntity", "Policy %s is not attached to the %s %s.", cloud.Clip(arn), t, e.Name)
	}
	e.Attached = slices.Delete(e.Attached, i, i+1)
	return iam.Entities.Put(ctx, tx, e)
}

func listAttached(
	ctx context.Context, rx store.Rx, t iam.EntityType, name string, prefix *string,
) ([]wire.AttachedPolicy, error) {
	e, err := target(ctx, rx, t, name)
	if err != nil {
		return nil, err
	}
	key := func(p *wire.AttachedPolicy) string { return *p.PolicyArn }
	return service.PageOf(ctx, attachedPolicies(&e, pathOrRoot(prefix)), key)
}

func attachedPolicies(e *iam.Entity, pathPrefix string) (all []wire.AttachedPolicy) {
	for _, arn := range e.Attached {
		if _, _, path, name := iam.ParseARN(arn); strings.HasPrefix(path, pathPrefix) {
			all = append(all, wire.AttachedPolicy{PolicyArn: &arn, PolicyName: &name})
		}
	}
	return all
}

func (*server) attachUserPolicy(
	ctx context.Context, tx store.Tx, in *wire.AttachUserPolicyInput,
) (*wire.AttachUserPolicyOutput, error) {
	return nil, attach(ctx, tx, iam.User, *in.UserName, *in.PolicyArn)
}

func (*server) detachUserPolicy(
	ctx context.Context, tx store.Tx, in *wire.DetachUserPolicyInput,
) (*wire.DetachUserPolicyOutput, error) {
	return nil, detach(ctx, tx, iam.User, *in.UserName, *in.PolicyArn)
}

func (*server) listAttachedUserPolicies(
	ctx context.Context, rx store.Rx, in *wire.ListAttachedUserPoliciesInput,
) (*wire.ListAttachedUserPoliciesOutput, error) {
	page, err := listAttached(ctx, rx, iam.User, *in.UserName, in.PathPrefix)
	return &wire.ListAttachedUserPoliciesOutput{AttachedPolicies: page}, err
}

func (*server) attachGroupPolicy(
	ctx context.Context, tx store.Tx, in *wire.AttachGroupPolicyInput,
) (*wire.AttachGroupPolicyOutput, error) {
	return nil, attach(ctx, tx, iam.Group, *in.GroupName, *in.PolicyArn)
}

func (*server) detachGroupPolicy(
	ctx context.Context, tx store.Tx, in *wire.DetachGroupPolicyInput,
) (*wire.DetachGroupPolicyOutput, error) {
	return nil, detach(ctx, tx, iam.Group, *in.GroupName, *in.PolicyArn)
}

func (*server) listAttachedGroupPolicies(
	ctx context.Context, rx store.Rx, in *wire.ListAttachedGroupPoliciesInput,
) (*wire.ListAttachedGroupPoliciesOutput, error) {
	page, err := listAttached(ctx, rx, iam.Group, *in.GroupName, in.PathPrefix)
	return &wire.ListAttachedGroupPoliciesOutput{AttachedPolicies: page}, err
}

func (*server) attachRolePolicy(
	ctx context.Context, tx store.Tx, in *wire.AttachRolePolicyInput,
) (*wire.AttachRolePolicyOutput, error) {
	return nil, attach(ctx, tx, iam.Role, *in.RoleName, *in.PolicyArn)
}

func (*server) detachRolePolicy(
	ctx context.Context, tx store.Tx, in *wire.DetachRolePolicyInput,
) (*wire.DetachRolePolicyOutput, error) {
	return nil, detach(ctx, tx, iam.Role, *in.RoleName, *in.PolicyArn)
}

func (*server) listAttachedRolePolicies(
	ctx context.Context, rx store.Rx, in *wire.ListAttachedRolePoliciesInput,
) (*wire.ListAttachedRolePoliciesOutput, error) {
	page, err := listAttached(ctx, rx, iam.Role, *in.RoleName, in.PathPrefix)
	return &wire.ListAttachedRolePoliciesOutput{AttachedPolicies: page}, err
}
