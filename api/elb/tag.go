package elb

import (
	"context"

	"eucad/api/elb/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

var tagRules = tags.Rules{Invalid: invalid, TooMany: "TooManyTags"}

func addTags(ctx context.Context, lb *elb.LoadBalancer, list tags.List) error {
	if len(distinct(service.Convert(list, func(t *tags.Tag) string { return t.Key }))) < len(list) {
		return cloud.Faultf("DuplicateTagKeys", "A tag key was specified more than once.")
	}
	return tagRules.Add(ctx, &lb.Tags, list)
}

func (s *server) addTags(ctx context.Context, tx store.Tx, in *wire.AddTagsInput) (*wire.AddTagsOutput, error) {
	list := tags.From(in.Tags)
	for _, name := range in.LoadBalancerNames {
		err := s.change(ctx, tx, name, list.Keys(), func(lb *elb.LoadBalancer) error { return addTags(ctx, lb, list) })
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (s *server) removeTags(
	ctx context.Context, tx store.Tx, in *wire.RemoveTagsInput,
) (*wire.RemoveTagsOutput, error) {
	keys := service.Convert(in.Tags, func(t *wire.TagKeyOnly) string { return *t.Key })
	for _, name := range in.LoadBalancerNames {
		err := s.change(ctx, tx, name, tags.RemovedKeys(keys),
			func(lb *elb.LoadBalancer) error { return tagRules.Remove(ctx, lb.Tags, keys) })
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (s *server) describeTags(
	ctx context.Context, rx store.Rx, in *wire.DescribeTagsInput,
) (*wire.DescribeTagsOutput, error) {
	all, err := list(ctx, rx, in.LoadBalancerNames)
	return &wire.DescribeTagsOutput{TagDescriptions: service.Convert(all, func(lb *elb.LoadBalancer) wire.TagDescription {
		return wire.TagDescription{LoadBalancerName: &lb.Name, Tags: tags.To[wire.Tag](lb.Tags)}
	})}, err
}
