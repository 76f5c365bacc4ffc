package lambda

import (
	"cmp"
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/lambda/wire"
	"eucad/api/protocol"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/module/lambda"
)

var tagRules = tags.Rules{Invalid: invalidParameter, TooMany: invalidParameter}

func addTags(ctx context.Context, to *map[string]string, list tags.List) error {
	err := tagRules.Add(ctx, to, list)
	if max(len(list), len(*to)) > tags.Max {
		return invalid("Number of tags exceeds resource tag limit.")
	}
	return err
}

// A tagged is a function or a mapping.
type tagged struct {
	tags *map[string]string
	save func(store.Tx) error
}

func (s *server) openTagged(ctx context.Context, rx store.Rx, action, name string, keys authz.Keys) (tagged, error) {
	switch kind, _, _ := strings.Cut(arn.Parse(name).Resource, ":"); kind + ":" {
	case mappingPrefix:
		m, err := openMapping(ctx, rx, action, name, keys)
		if err != nil {
			return tagged{}, ifMissing(err, missing("Event source mapping not found: %s", name))
		}
		return tagged{&m.Tags, func(tx store.Tx) error { return lambda.Mappings.Put(ctx, tx, *m) }}, nil
	case "function:":
		if r, _ := s.parseName(ctx, name, ""); r.qualifier != "" {
			return tagged{}, invalid("Tags on function aliases and versions are not supported. Please specify a " +
				"function ARN.")
		}
		t, err := s.useFunction(ctx, rx, action, &name, keys)
		return tagged{&t.function.Tags, func(tx store.Tx) error {
			return cmp.Or(lambda.Functions.Put(ctx, tx, t.function), t.revise(ctx, tx, protocol.NewID()))
		}}, err
	}
	return tagged{}, errNoResource
}

func (s *server) listTags(ctx context.Context, rx store.Rx, in *wire.ListTagsInput) (*wire.ListTagsOutput, error) {
	r, err := s.openTagged(ctx, rx, "ListTags", *in.Resource, nil)
	switch {
	case err != nil:
		return nil, err
	case *r.tags == nil:
		return &wire.ListTagsOutput{Tags: map[string]string{}}, nil
	}
	return &wire.ListTagsOutput{Tags: *r.tags}, nil
}

func (s *server) tagResource(
	ctx context.Context, tx store.Tx, in *wire.TagResourceInput,
) (*wire.TagResourceOutput, error) {
	list := tags.FromMap(in.Tags)
	r, err := s.openTagged(ctx, tx.Rx, "TagResource", *in.Resource, list.Keys())
	switch {
	case err != nil:
		return nil, err
	case len(list) == 0:
		return nil, invalid("An error occurred and the request cannot be processed.")
	}
	if err := addTags(ctx, r.tags, list); err != nil {
		return nil, err
	}
	return nil, r.save(tx)
}

func (s *server) untagResource(
	ctx context.Context, tx store.Tx, in *wire.UntagResourceInput,
) (*wire.UntagResourceOutput, error) {
	r, err := s.openTagged(ctx, tx.Rx, "UntagResource", *in.Resource, tags.RemovedKeys(in.TagKeys))
	if err != nil {
		return nil, err
	}
	if err := tagRules.Remove(ctx, *r.tags, in.TagKeys); err != nil {
		return nil, err
	}
	return nil, r.save(tx)
}
