package iam

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/iam"
)

var policyActions = actions{
	"CreatePolicy": write((*server).createPolicy),
	"DeletePolicy": write((*server).deletePolicy),
	"GetPolicy":    read((*server).getPolicy),
	"ListPolicies": read((*server).listPolicies),
}

// targetPolicy authorizes the request's action on a managed policy, and returns the policy.
func targetPolicy(ctx context.Context, r store.Reader, arn string, keys ...authz.Key) (iam.Policy, error) {
	p, ok, err := iam.FindPolicy(ctx, r, service.Account(ctx), arn)
	if err != nil {
		return p, err
	}
	err = authorize(ctx, resource{arn: arn, tags: p.Tags, keys: keys})
	if err == nil && !ok {
		err = cloud.Faultf("NoSuchEntity", "Policy %s was not found.", cloud.Clip(arn))
	}
	return p, err
}

// ownPolicy is targetPolicy for a change, which AWS's managed policies do not allow.
func ownPolicy(ctx context.Context, tx store.Tx, arn string, keys ...authz.Key) (iam.Policy, error) {
	p, err := targetPolicy(ctx, tx, arn, keys...)
	if err == nil && p.AccountID != service.Account(ctx) {
		err = cloud.Faultf("AccessDenied", "Cannot change policies outside your own account.")
	}
	return p, err
}

func (*server) createPolicy(
	ctx context.Context, tx store.Tx, in *wire.CreatePolicyInput,
) (*wire.CreatePolicyOutput, error) {
	p := iam.Policy{ID: iam.NewID("ANPA"), AccountID: service.Account(ctx), Name: *in.PolicyName,
		Path: pathOrRoot(in.Path), Description: query.Val(in.Description), Created: tx.Now(), Default: 1}
	err := authorizeCreate(ctx, resource{arn: p.ARN()}, "TagPolicy", in.Tags)
	if err != nil {
		return nil, err
	}
	err = addTags(ctx, &p.Tags, in.Tags, exactKeys)
	if err := cmp.Or(err, addVersion(&p, *in.PolicyDocument, tx.Now())); err != nil {
		return nil, err
	}
	_, taken, err := iam.FindPolicyByName(ctx, tx, p.AccountID, p.Name)
	if taken {
		return nil, cloud.Faultf("EntityAlreadyExists",
			"A policy called %s already exists. Duplicate names are not allowed.", p.Name)
	}
	if err := cmp.Or(err, tx.Allow(ctx, p.AccountID, "iam-policies", 1)); err != nil {
		return nil, err
	}
	out := wirePolicy(&p, policyUse{})
	out.Tags = tagsIfAny(p.Tags)
	return &wire.CreatePolicyOutput{Policy: &out}, iam.Policies.Add(ctx, tx, p)
}

func (*server) getPolicy(ctx context.Context, rx store.Rx, in *wire.GetPolicyInput) (*wire.GetPolicyOutput, error) {
	p, err := targetPolicy(ctx, rx, *in.PolicyArn)
	if err != nil {
		return nil, err
	}
	users, err := iam.Referrers(ctx, rx, service.Account(ctx), p.ARN())
	return &wire.GetPolicyOutput{Policy: new(wirePolicy(&p, countUses(users)[p.ARN()]))}, err
}

func (*server) listPolicies(
	ctx context.Context, rx store.Rx, in *wire.ListPoliciesInput,
) (*wire.ListPoliciesOutput, error) {
	if err := authorizeAccount(ctx); err != nil {
		return nil, err
	}
	entities, err := iam.Entities.List(ctx, rx, service.Account(ctx))
	if err != nil {
		return nil, err
	}
	uses := countUses(entities)
	onlyUsed := query.Val(in.OnlyAttached) || in.PolicyUsageFilter != nil
	all, err := visiblePolicies(ctx, rx, query.Val(in.Scope), onlyUsed, uses)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(p iam.Policy) bool {
		return !strings.HasPrefix(p.Path, pathOrRoot(in.PathPrefix)) ||
			onlyUsed && !uses[p.ARN()].matches(in.PolicyUsageFilter)
	})
	page, err := service.PageOf(ctx, all, policyKey)
	listed := service.Convert(page, func(p *iam.Policy) wire.Policy { return listedPolicy(p, uses[p.ARN()]) })
	return &wire.ListPoliciesOutput{Policies: listed}, err
}

// visiblePolicies returns the account's policies and AWS's, or only those of the scope "Local" or "AWS".
// With onlyUsed, it leaves out those of AWS's that are not in uses.
func visiblePolicies(
	ctx context.Context, rx store.Rx, scope string, onlyUsed bool, uses map[string]policyUse,
) (all []iam.Policy, err error) {
	if scope != "AWS" {
		all, err = iam.Policies.List(ctx, rx, service.Account(ctx))
	}
	if scope != "Local" && !onlyUsed {
		return append(all, iam.AWSPolicies()...), err
	}
	for arn := range uses {
		if p, ok := iam.FindAWSPolicy(arn); ok && scope != "Local" {
			all = append(all, p)
		}
	}
	return all, err
}

// policyKey puts the account's policies before AWS's.
func policyKey(p *iam.Policy) string { return p.AccountID + ":" + strings.ToLower(p.Name) }

func (*server) deletePolicy(
	ctx context.Context, tx store.Tx, in *wire.DeletePolicyInput,
) (*wire.DeletePolicyOutput, error) {
	p, err := ownPolicy(ctx, tx, *in.PolicyArn)
	if err != nil {
		return nil, err
	}
	switch users, err := iam.Referrers(ctx, tx, p.AccountID, p.ARN()); {
	case err != nil:
		return nil, err
	case len(users) > 0:
		return nil, cloud.Faultf("DeleteConflict", "Cannot delete a policy attached to entities.")
	case len(p.Versions) > 1:
		return nil, cloud.Faultf("DeleteConflict",
			"This policy has more than one version. Delete all but the default version first.")
	}
	return nil, iam.Policies.Delete(ctx, tx, p)
}

// listedPolicy leaves out the tags and the description, as AWS's lists do.
func listedPolicy(p *iam.Policy, use policyUse) wire.Policy {
	return wire.Policy{Arn: new(p.ARN()), PolicyId: &p.ID, PolicyName: &p.Name, Path: &p.Path, CreateDate: &p.Created,
		UpdateDate: &p.Versions[len(p.Versions)-1].Created, DefaultVersionId: new(versionID(p.Default)),
		IsAttachable:    new(!strings.HasPrefix(p.Path, linkedPath)),
		AttachmentCount: &use.attachments, PermissionsBoundaryUsageCount: &use.boundaries}
}

func wirePolicy(p *iam.Policy, use policyUse) wire.Policy {
	out := listedPolicy(p, use)
	out.Description, out.Tags = service.Optional(p.Description), wireTags(p.Tags)
	return out
}
