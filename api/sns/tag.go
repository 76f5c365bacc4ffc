package sns

import (
	"context"
	"errors"

	"eucad/api/authz"
	"eucad/api/service/tags"
	"eucad/api/sns/wire"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/sns"
)

var tagRules = tags.Rules{Invalid: invalidParameter, TooMany: "TagLimitExceeded"}

func (s *server) openTagged(ctx context.Context, rx store.Rx, action, arn string, keys authz.Keys) (*topic, error) {
	t, err := s.open(ctx, rx, action, arn, keys...)
	if errors.Is(err, errNoTopic) {
		err = cloud.Faultf("ResourceNotFound", "Resource does not exist")
	}
	return t, err
}

func (s *server) tagResource(
	ctx context.Context, tx store.Tx, in *wire.TagResourceInput,
) (*wire.TagResourceOutput, error) {
	list := tags.From(in.Tags)
	t, err := s.openTagged(ctx, tx.Rx, "TagResource", *in.ResourceArn, list.Keys())
	if err != nil {
		return nil, err
	}
	if err := tagRules.Add(ctx, &t.Tags, list); err != nil {
		return nil, err
	}
	return nil, sns.Topics.Put(ctx, tx, t.Topic)
}

func (s *server) untagResource(
	ctx context.Context, tx store.Tx, in *wire.UntagResourceInput,
) (*wire.UntagResourceOutput, error) {
	t, err := s.openTagged(ctx, tx.Rx, "UntagResource", *in.ResourceArn, tags.RemovedKeys(in.TagKeys))
	if err != nil {
		return nil, err
	}
	if err := tagRules.Remove(ctx, t.Tags, in.TagKeys); err != nil {
		return nil, err
	}
	return nil, sns.Topics.Put(ctx, tx, t.Topic)
}

func (s *server) listTagsForResource(
	ctx context.Context, rx store.Rx, in *wire.ListTagsForResourceInput,
) (*wire.ListTagsForResourceOutput, error) {
	t, err := s.openTagged(ctx, rx, "ListTagsForResource", *in.ResourceArn, nil)
	if err != nil {
		return nil, err
	}
	return &wire.ListTagsForResourceOutput{Tags: tags.To[wire.Tag](t.Tags)}, nil
}
