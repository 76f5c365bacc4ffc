package kms

import (
	"cmp"
	"context"

	"eucad/api/kms/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/kms"
)

var tagRules = tags.Rules{Invalid: "TagException", TooMany: "TagException"}

func tagResource(
	ctx context.Context, _ store.Rx, k *kms.Key, in *wire.TagResourceInput,
) (*wire.TagResourceOutput, error) {
	return nil, cmp.Or(k.CheckNotPending(), tagRules.Add(ctx, &k.Tags, tags.From(in.Tags)))
}

func untagResource(
	ctx context.Context, _ store.Rx, k *kms.Key, in *wire.UntagResourceInput,
) (*wire.UntagResourceOutput, error) {
	if err := tagRules.CheckCount(len(in.TagKeys)); err != nil {
		return nil, err
	}
	return nil, tagRules.Remove(ctx, k.Tags, in.TagKeys)
}

func listResourceTags(
	ctx context.Context, _ store.Rx, k *kms.Key, _ *wire.ListResourceTagsInput,
) (*wire.ListResourceTagsOutput, error) {
	page, err := service.PageOf(ctx, tags.To[wire.Tag](k.Tags), func(t *wire.Tag) string { return *t.TagKey })
	return &wire.ListResourceTagsOutput{Tags: page}, err
}
