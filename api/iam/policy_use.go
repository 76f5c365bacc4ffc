package iam

import (
	"context"
	"slices"
	"strings"

	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/iam"
)

var policyUseActions = actions{
	"ListEntitiesForPolicy": read((*server).listEntitiesForPolicy),
}

// A policyUse counts the entities that use a managed policy.
type policyUse struct{ attachments, boundaries int64 }

// countUses returns the uses of policies by their ARNs.
func countUses(entities []iam.Entity) map[string]policyUse {
	uses := map[string]policyUse{}
	for i := range entities {
		for _, arn := range entities[i].Attached {
			uses[arn] = policyUse{uses[arn].attachments + 1, uses[arn].boundaries}
		}
		if arn := entities[i].Boundary; arn != "" {
			uses[arn] = policyUse{uses[arn].attachments, uses[arn].boundaries + 1}
		}
	}
	return uses
}

// matches reports whether there is a use that a PolicyUsageFilter selects. Without a filter, any use counts.
func (u policyUse) matches(filter *string) bool {
	return u.attachments > 0 && query.Val(filter) != "PermissionsBoundary" ||
		u.boundaries > 0 && query.Val(filter) != "PermissionsPolicy"
}

func (*server) listEntitiesForPolicy(
	ctx context.Context, rx store.Rx, in *wire.ListEntitiesForPolicyInput,
) (*wire.ListEntitiesForPolicyOutput, error) {
	_, err := targetPolicy(ctx, rx, *in.PolicyArn)
	if err != nil {
		return nil, err
	}
	all, err := iam.Referrers(ctx, rx, service.Account(ctx), *in.PolicyArn)
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(e iam.Entity) bool {
		return in.EntityFilter != nil && *in.EntityFilter != entityTypes[e.Type].title ||
			!strings.HasPrefix(e.Path, pathOrRoot(in.PathPrefix)) ||
			!countUses([]iam.Entity{e})[*in.PolicyArn].matches(in.PolicyUsageFilter)
	})
	page, err := service.PageOf(ctx, all, typeAndName)
	out := &wire.ListEntitiesForPolicyOutput{}
	for _, e := range page {
		switch e.Type {
		case iam.User:
			out.PolicyUsers = append(out.PolicyUsers, wire.PolicyUser{UserId: &e.ID, UserName: &e.Name})
		case iam.Group:
			out.PolicyGroups = append(out.PolicyGroups, wire.PolicyGroup{GroupId: &e.ID, GroupName: &e.Name})
		case iam.Role:
			out.PolicyRoles = append(out.PolicyRoles, wire.PolicyRole{RoleId: &e.ID, RoleName: &e.Name})
		}
	}
	return out, err
}

// typeAndName is the key of an entity in a list of several types.
func typeAndName(e *iam.Entity) string { return string(e.Type) + ":" + entityKey(e) }
