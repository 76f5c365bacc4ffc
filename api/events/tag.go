package events

import (
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/events/wire"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/base/arn"
	"eucad/store/cloud"
	"eucad/store/module/events"
)

var tagRules = tags.Rules{Invalid: "ValidationException", TooMany: "ValidationException"}

// openTags returns the tags of a bus or a rule, and a function that saves it.
func (s *server) openTags(
	ctx context.Context, rx store.Rx, action, text string, keys authz.Keys,
) (*map[string]string, func(store.Tx) error, error) {
	parsed := arn.Parse(text)
	if text != s.arn(parsed.Account, parsed.Resource) {
		return nil, nil, invalid("'%s' is not the ARN of an event bus or a rule in this region.", cloud.Clip(text))
	}
	if strings.HasPrefix(parsed.Resource, "rule/") {
		busName, name := splitRuleARN(text)
		r, err := s.openRule(ctx, rx, action, new(s.arn(parsed.Account, "event-bus/"+busName)), name, keys)
		if err != nil {
			return nil, nil, err
		}
		return &r.Tags, func(tx store.Tx) error { return events.Rules.Put(ctx, tx, *r) }, nil
	}
	b, err := s.openBus(ctx, rx, action, &text, keys)
	if err != nil {
		return nil, nil, err
	}
	return &b.Tags, func(tx store.Tx) error { return b.save(ctx, tx) }, nil
}

func (s *server) tagResource(
	ctx context.Context, tx store.Tx, in *wire.TagResourceInput,
) (*wire.TagResourceOutput, error) {
	list := tags.From(in.Tags)
	own, save, err := s.openTags(ctx, tx.Rx, "TagResource", *in.ResourceARN, list.Keys())
	if err != nil {
		return nil, err
	}
	if err := tagRules.Add(ctx, own, list); err != nil {
		return nil, err
	}
	return nil, save(tx)
}

func (s *server) untagResource(
	ctx context.Context, tx store.Tx, in *wire.UntagResourceInput,
) (*wire.UntagResourceOutput, error) {
	own, save, err := s.openTags(ctx, tx.Rx, "UntagResource", *in.ResourceARN, tags.RemovedKeys(in.TagKeys))
	if err != nil {
		return nil, err
	}
	if err := tagRules.Remove(ctx, *own, in.TagKeys); err != nil {
		return nil, err
	}
	return nil, save(tx)
}

func (s *server) listTagsForResource(
	ctx context.Context, rx store.Rx, in *wire.ListTagsForResourceInput,
) (*wire.ListTagsForResourceOutput, error) {
	own, _, err := s.openTags(ctx, rx, "ListTagsForResource", *in.ResourceARN, nil)
	if err != nil {
		return nil, err
	}
	return &wire.ListTagsForResourceOutput{Tags: tags.To[wire.Tag](*own)}, nil
}
