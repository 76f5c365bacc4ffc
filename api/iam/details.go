package iam

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/store"
	"eucad/store/module/iam"
)

var detailActions = actions{
	"GetAccountAuthorizationDetails": read((*server).getAccountAuthorizationDetails),
}

// A detail is an entity or a managed policy in GetAccountAuthorizationDetails, whose pages span both.
type detail struct {
	key    string
	entity *iam.Entity
	policy *iam.Policy
}

func (s *server) getAccountAuthorizationDetails(
	ctx context.Context, rx store.Rx, in *wire.GetAccountAuthorizationDetailsInput,
) (*wire.GetAccountAuthorizationDetailsOutput, error) {
	if err := authorizeAccount(ctx); err != nil {
		return nil, err
	}
	entities, err := iam.Entities.List(ctx, rx, service.Account(ctx))
	if err != nil {
		return nil, err
	}
	uses := countUses(entities)
	policies, err := visiblePolicies(ctx, rx, "All", true, uses)
	if err != nil {
		return nil, err
	}
	all := selectDetails(entities, policies, in.Filter)
	page, err := service.PageOf(ctx, all, func(d *detail) string { return d.key })
	out := &wire.GetAccountAuthorizationDetailsOutput{}
	for _, d := range page {
		switch {
		case d.policy != nil:
			out.Policies = append(out.Policies, policyDetail(d.policy, uses[d.policy.ARN()]))
		case d.entity.Type == iam.Group:
			out.GroupDetailList = append(out.GroupDetailList, groupDetail(d.entity))
		case d.entity.Type == iam.User:
			user, userErr := userDetail(ctx, rx, d.entity)
			out.UserDetailList, err = append(out.UserDetailList, user), cmp.Or(err, userErr)
		default:
			role, roleErr := s.roleDetail(ctx, rx, d.entity, entities)
			out.RoleDetailList, err = append(out.RoleDetailList, role), cmp.Or(err, roleErr)
		}
	}
	return out, err
}

// selectDetails applies the request's filters.
func selectDetails(entities []iam.Entity, policies []iam.Policy, filters []string) (all []detail) {
	wanted := func(kind string) bool { return len(filters) == 0 || slices.Contains(filters, kind) }
	for i := range entities {
		if e := &entities[i]; e.Type != iam.InstanceProfile && wanted(entityTypes[e.Type].title) {
			all = append(all, detail{key: typeAndName(e), entity: e})
		}
	}
	local, ofAWS := wanted("LocalManagedPolicy"), wanted("AWSManagedPolicy")
	for i := range policies {
		p := &policies[i]
		if p.AccountID != "aws" && local || p.AccountID == "aws" && ofAWS {
			all = append(all, detail{key: "policy:" + policyKey(p), policy: p})
		}
	}
	return all
}

func userDetail(ctx context.Context, rx store.Rx, u *iam.Entity) (wire.UserDetail, error) {
	groups, err := groupsOf(ctx, rx, u)
	return wire.UserDetail{Arn: new(u.ARN()), CreateDate: &u.Created, Path: &u.Path, UserId: &u.ID, UserName: &u.Name,
		GroupList:               service.Convert(groups, func(g *iam.Entity) string { return g.Name }),
		AttachedManagedPolicies: attachedPolicies(u, "/"), UserPolicyList: inlineDetails(u),
		PermissionsBoundary: wireBoundary(u), Tags: wireTags(u.Tags)}, err
}

func groupDetail(g *iam.Entity) wire.GroupDetail {
	return wire.GroupDetail{Arn: new(g.ARN()), CreateDate: &g.Created, Path: &g.Path, GroupId: &g.ID,
		GroupName: &g.Name, AttachedManagedPolicies: attachedPolicies(g, "/"), GroupPolicyList: inlineDetails(g)}
}

func (s *server) roleDetail(
	ctx context.Context, rx store.Rx, r *iam.Entity, entities []iam.Entity,
) (wire.RoleDetail, error) {
	err := refreshTrust(ctx, rx, r)
	role := s.wireRole(r)
	out := wire.RoleDetail{Arn: role.Arn, CreateDate: &r.Created, Path: &r.Path, RoleId: &r.ID, RoleName: &r.Name,
		AssumeRolePolicyDocument: role.AssumeRolePolicyDocument, RoleLastUsed: role.RoleLastUsed,
		AttachedManagedPolicies: attachedPolicies(r, "/"), RolePolicyList: inlineDetails(r),
		PermissionsBoundary: role.PermissionsBoundary, Tags: wireTags(r.Tags)}
	for i := range entities {
		if entities[i].RoleID == r.ID {
			profile := profileWithoutRole(&entities[i])
			profile.Roles = []wire.Role{listedRole(r)}
			out.InstanceProfileList = append(out.InstanceProfileList, profile)
		}
	}
	return out, err
}

func inlineDetails(e *iam.Entity) []wire.PolicyDetail {
	return service.Convert(slices.Sorted(maps.Keys(e.Inline)), func(name *string) wire.PolicyDetail {
		return wire.PolicyDetail{PolicyName: name, PolicyDocument: encodeDocument(e.Inline[*name])}
	})
}

func policyDetail(p *iam.Policy, use policyUse) wire.ManagedPolicyDetail {
	w := wirePolicy(p, use)
	versions := service.Convert(p.Versions, func(v *iam.PolicyVersion) wire.PolicyVersion { return wireVersion(p, v) })
	slices.Reverse(versions)
	return wire.ManagedPolicyDetail{Arn: w.Arn, PolicyId: w.PolicyId, PolicyName: w.PolicyName, Path: w.Path,
		Description: w.Description, CreateDate: w.CreateDate, UpdateDate: w.UpdateDate, IsAttachable: w.IsAttachable,
		AttachmentCount: w.AttachmentCount, PermissionsBoundaryUsageCount: w.PermissionsBoundaryUsageCount,
		DefaultVersionId: w.DefaultVersionId, PolicyVersionList: versions}
}
