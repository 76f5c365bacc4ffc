package dlm

import (
	"context"

	"eucad/api/dlm/wire"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/module/dlm"
)

var tagRules = tags.Rules{Invalid: invalidRequest, TooMany: invalidRequest, AnyText: true}

func (s *server) listTagsForResource(
	ctx context.Context, rx store.Rx, in *wire.ListTagsForResourceInput,
) (*wire.ListTagsForResourceOutput, error) {
	p, err := s.open(ctx, rx, *in.ResourceArn)
	if err != nil {
		return nil, err
	}
	return &wire.ListTagsForResourceOutput{Tags: p.Tags}, nil
}

func (s *server) tagResource(
	ctx context.Context, tx store.Tx, in *wire.TagResourceInput,
) (*wire.TagResourceOutput, error) {
	list := tags.FromMap(in.Tags)
	p, err := s.open(ctx, tx.Rx, *in.ResourceArn, list.Keys())
	if err == nil {
		err = tagRules.Add(ctx, &p.Tags, list)
	}
	if err != nil {
		return nil, err
	}
	return nil, dlm.Policies.Put(ctx, tx, *p)
}

func (s *server) untagResource(
	ctx context.Context, tx store.Tx, in *wire.UntagResourceInput,
) (*wire.UntagResourceOutput, error) {
	p, err := s.open(ctx, tx.Rx, *in.ResourceArn, tags.RemovedKeys(in.TagKeys))
	if err == nil {
		err = tagRules.Remove(ctx, p.Tags, in.TagKeys)
	}
	if err != nil {
		return nil, err
	}
	return nil, dlm.Policies.Put(ctx, tx, *p)
}
