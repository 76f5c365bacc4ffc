package secretsmanager

import (
	"context"

	"eucad/api/secretsmanager/wire"
	"eucad/api/service/tags"
	"eucad/store"
)

var tagRules = tags.Rules{Invalid: invalidRequest, TooMany: invalidParameter}

func (s *server) tagResource(
	ctx context.Context, tx store.Tx, in *wire.TagResourceInput,
) (*wire.TagResourceOutput, error) {
	list := tags.From(in.Tags)
	secret, err := s.open(ctx, tx.Rx, "TagResource", *in.SecretId, list.Keys())
	if err != nil {
		return nil, err
	}
	if err := tagRules.Add(ctx, &secret.Tags, list); err != nil {
		return nil, err
	}
	return nil, secret.Grow(ctx, tx)
}

func (s *server) untagResource(
	ctx context.Context, tx store.Tx, in *wire.UntagResourceInput,
) (*wire.UntagResourceOutput, error) {
	secret, err := s.open(ctx, tx.Rx, "UntagResource", *in.SecretId, tags.RemovedKeys(in.TagKeys))
	if err != nil {
		return nil, err
	}
	if err := tagRules.Remove(ctx, secret.Tags, in.TagKeys); err != nil {
		return nil, err
	}
	return nil, secret.Save(ctx, tx)
}
