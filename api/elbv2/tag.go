package elbv2

import (
	"context"
	"strings"

	"eucad/api/authz"
	"eucad/api/elbv2/wire"
	"eucad/api/query"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/elb"
)

var tagRules = tags.Rules{Invalid: validationError, TooMany: "TooManyTags"}

func mergeTags(ctx context.Context, to *map[string]string, list tags.List) error {
	if len(distinct(service.Convert(list, func(t *tags.Tag) string { return t.Key }))) < len(list) {
		return cloud.Faultf("DuplicateTagKeys", "A tag key was specified more than once.")
	}
	return tagRules.Add(ctx, to, list)
}

// newTags returns the tags of a new resource, which need a permission of their own. arn has * in place of the ID.
func newTags(ctx context.Context, arn string, list tags.List) (all map[string]string, err error) {
	if len(list) > 0 {
		err = authz.Check(ctx, authz.Permission{Action: prefix + "AddTags", Resource: arn,
			Keys: append(list.Keys(), conditionKey("CreateAction", query.FromContext(ctx).Action)...)})
	}
	if err == nil {
		err = mergeTags(ctx, &all, list)
	}
	return all, err
}

// hasTags reports whether a resource has the tags that a repeated creation asks for.
func hasTags(have, want map[string]string) bool {
	for key, value := range want {
		if got, ok := have[key]; !ok || got != value {
			return false
		}
	}
	return true
}

// A taggable is any resourceType.
type taggable interface {
	readTags(ctx context.Context, rx store.Rx, arn string) (map[string]string, error)
	changeTags(ctx context.Context, tx store.Tx, arn string, keys authz.Keys, change func(*map[string]string) error) error
}

func typeOf(arn string) taggable {
	switch {
	case strings.Contains(arn, ":listener/"):
		return &listeners
	case strings.Contains(arn, ":listener-rule/"):
		return &rules
	case strings.Contains(arn, ":targetgroup/"):
		return &groups
	}
	return &balancers
}

func (t *resourceType[T]) readTags(ctx context.Context, rx store.Rx, arn string) (map[string]string, error) {
	v, err := t.get(ctx, rx, arn)
	if err != nil {
		return nil, err
	}
	_, _, all := t.fields(v)
	return *all, nil
}

func (t *resourceType[T]) changeTags(
	ctx context.Context, tx store.Tx, arn string, keys authz.Keys, change func(*map[string]string) error,
) error {
	v, err := t.open(ctx, tx, arn, keys)
	if err != nil {
		return err
	}
	_, _, all := t.fields(v)
	if err := change(all); err != nil {
		return err
	}
	return t.put(ctx, tx, *v)
}

// putRuleTags stores those of a default rule in its listener.
func putRuleTags(ctx context.Context, tx store.Tx, r elb.Rule) error {
	if r.Priority != 0 {
		return elb.Rules.Put(ctx, tx, r)
	}
	l, err := listeners.get(ctx, tx, r.Listener)
	if err != nil {
		return err
	}
	l.RuleTags = r.Tags
	return elb.Listeners.Put(ctx, tx, *l)
}

func (*server) addTags(ctx context.Context, tx store.Tx, in *wire.AddTagsInput) (*wire.AddTagsOutput, error) {
	list := tags.From(in.Tags)
	add := func(to *map[string]string) error { return mergeTags(ctx, to, list) }
	for _, arn := range in.ResourceArns {
		if err := typeOf(arn).changeTags(ctx, tx, arn, list.Keys(), add); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (*server) removeTags(ctx context.Context, tx store.Tx, in *wire.RemoveTagsInput) (*wire.RemoveTagsOutput, error) {
	remove := func(from *map[string]string) error { return tagRules.Remove(ctx, *from, in.TagKeys) }
	for _, arn := range in.ResourceArns {
		if err := typeOf(arn).changeTags(ctx, tx, arn, tags.RemovedKeys(in.TagKeys), remove); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

func (*server) describeTags(
	ctx context.Context, rx store.Rx, in *wire.DescribeTagsInput,
) (*wire.DescribeTagsOutput, error) {
	out := &wire.DescribeTagsOutput{}
	for _, arn := range in.ResourceArns {
		all, err := typeOf(arn).readTags(ctx, rx, arn)
		if err != nil {
			return nil, err
		}
		out.TagDescriptions = append(out.TagDescriptions,
			wire.TagDescription{ResourceArn: &arn, Tags: tags.To[wire.Tag](all)})
	}
	return out, nil
}
