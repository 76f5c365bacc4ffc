package iam

import (
	"cmp"
	"context"

	"eucad/api/iam/wire"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/iam"
)

var tagActions = actions{
	"ListInstanceProfileTags": read((*server).listInstanceProfileTags),
	"ListPolicyTags":          read((*server).listPolicyTags),
	"ListRoleTags":            read((*server).listRoleTags),
	"ListUserTags":            read((*server).listUserTags),
	"TagInstanceProfile":      write((*server).tagInstanceProfile),
	"TagPolicy":               write((*server).tagPolicy),
	"TagRole":                 write((*server).tagRole),
	"TagUser":                 write((*server).tagUser),
	"UntagInstanceProfile":    write((*server).untagInstanceProfile),
	"UntagPolicy":             write((*server).untagPolicy),
	"UntagRole":               write((*server).untagRole),
	"UntagUser":               write((*server).untagUser),
}

func tagEntity(ctx context.Context, tx store.Tx, t iam.EntityType, name string, added []wire.Tag) error {
	e, err := target(ctx, tx, t, name, tags.From(added).Keys()...)
	if err := cmp.Or(err, addTags(ctx, &e.Tags, added, entityTypes[t].tagKeys)); err != nil {
		return err
	}
	return iam.Entities.Put(ctx, tx, e)
}

func untagEntity(ctx context.Context, tx store.Tx, t iam.EntityType, name string, keys []string) error {
	e, err := target(ctx, tx, t, name, tags.RemovedKeys(keys)...)
	if err := cmp.Or(err, removeTags(ctx, &e.Tags, keys, entityTypes[t].tagKeys)); err != nil {
		return err
	}
	return iam.Entities.Put(ctx, tx, e)
}

func (*server) tagUser(ctx context.Context, tx store.Tx, in *wire.TagUserInput) (*wire.TagUserOutput, error) {
	return nil, tagEntity(ctx, tx, iam.User, *in.UserName, in.Tags)
}

func (*server) untagUser(ctx context.Context, tx store.Tx, in *wire.UntagUserInput) (*wire.UntagUserOutput, error) {
	return nil, untagEntity(ctx, tx, iam.User, *in.UserName, in.TagKeys)
}

func (*server) listUserTags(
	ctx context.Context, rx store.Rx, in *wire.ListUserTagsInput,
) (*wire.ListUserTagsOutput, error) {
	e, err := target(ctx, rx, iam.User, *in.UserName)
	page, badPage := pageOfTags(ctx, e.Tags)
	return &wire.ListUserTagsOutput{Tags: page}, cmp.Or(err, badPage)
}

func (*server) tagRole(ctx context.Context, tx store.Tx, in *wire.TagRoleInput) (*wire.TagRoleOutput, error) {
	return nil, tagEntity(ctx, tx, iam.Role, *in.RoleName, in.Tags)
}

func (*server) untagRole(ctx context.Context, tx store.Tx, in *wire.UntagRoleInput) (*wire.UntagRoleOutput, error) {
	return nil, untagEntity(ctx, tx, iam.Role, *in.RoleName, in.TagKeys)
}

func (*server) listRoleTags(
	ctx context.Context, rx store.Rx, in *wire.ListRoleTagsInput,
) (*wire.ListRoleTagsOutput, error) {
	e, err := target(ctx, rx, iam.Role, *in.RoleName)
	page, badPage := pageOfTags(ctx, e.Tags)
	return &wire.ListRoleTagsOutput{Tags: page}, cmp.Or(err, badPage)
}

func (*server) tagInstanceProfile(
	ctx context.Context, tx store.Tx, in *wire.TagInstanceProfileInput,
) (*wire.TagInstanceProfileOutput, error) {
	return nil, tagEntity(ctx, tx, iam.InstanceProfile, *in.InstanceProfileName, in.Tags)
}

func (*server) untagInstanceProfile(
	ctx context.Context, tx store.Tx, in *wire.UntagInstanceProfileInput,
) (*wire.UntagInstanceProfileOutput, error) {
	return nil, untagEntity(ctx, tx, iam.InstanceProfile, *in.InstanceProfileName, in.TagKeys)
}

func (*server) listInstanceProfileTags(
	ctx context.Context, rx store.Rx, in *wire.ListInstanceProfileTagsInput,
) (*wire.ListInstanceProfileTagsOutput, error) {
	e, err := target(ctx, rx, iam.InstanceProfile, *in.InstanceProfileName)
	page, badPage := pageOfTags(ctx, e.Tags)
	return &wire.ListInstanceProfileTagsOutput{Tags: page}, cmp.Or(err, badPage)
}

func (*server) tagPolicy(ctx context.Context, tx store.Tx, in *wire.TagPolicyInput) (*wire.TagPolicyOutput, error) {
	p, err := ownPolicy(ctx, tx, *in.PolicyArn, tags.From(in.Tags).Keys()...)
	if err := cmp.Or(err, addTags(ctx, &p.Tags, in.Tags, exactKeys)); err != nil {
		return nil, err
	}
	return nil, iam.Policies.Put(ctx, tx, p)
}

func (*server) untagPolicy(
	ctx context.Context, tx store.Tx, in *wire.UntagPolicyInput,
) (*wire.UntagPolicyOutput, error) {
	p, err := ownPolicy(ctx, tx, *in.PolicyArn, tags.RemovedKeys(in.TagKeys)...)
	if err := cmp.Or(err, removeTags(ctx, &p.Tags, in.TagKeys, exactKeys)); err != nil {
		return nil, err
	}
	return nil, iam.Policies.Put(ctx, tx, p)
}

func (*server) listPolicyTags(
	ctx context.Context, rx store.Rx, in *wire.ListPolicyTagsInput,
) (*wire.ListPolicyTagsOutput, error) {
	managed, err := targetPolicy(ctx, rx, *in.PolicyArn)
	page, badPage := pageOfTags(ctx, managed.Tags)
	return &wire.ListPolicyTagsOutput{Tags: page}, cmp.Or(err, badPage)
}
