package iam

import (
	"cmp"
	"context"
	"slices"

	"eucad/api/iam/wire"
	"eucad/api/service"
	"eucad/api/service/tags"
	"eucad/store/module/iam"
)

// Only the tag keys of users and roles ignore case.
var (
	exactKeys  = tags.Rules{Invalid: "InvalidInput", TooMany: "LimitExceeded"}
	foldedKeys = tags.Rules{Invalid: "InvalidInput", TooMany: "LimitExceeded", IgnoreCase: true}
)

// addTags is rules.Add for IAM, which keeps tags in the order in which they were added.
func addTags(ctx context.Context, to *[]iam.Tag, added []wire.Tag, rules tags.Rules) error {
	for _, t := range added {
		*to = append(withoutTag(*to, *t.Key, rules), iam.Tag{Key: *t.Key, Value: *t.Value})
	}
	return cmp.Or(rules.Check(ctx, tags.From(added)), rules.CheckCount(len(*to)))
}

func removeTags(ctx context.Context, from *[]iam.Tag, keys []string, rules tags.Rules) error {
	for _, key := range keys {
		*from = withoutTag(*from, key, rules)
	}
	return rules.Remove(ctx, nil, keys) // refuses reserved keys
}

func withoutTag(all []iam.Tag, key string, rules tags.Rules) []iam.Tag {
	return slices.DeleteFunc(slices.Clone(all), func(t iam.Tag) bool { return rules.Same(t.Key, key) })
}

func wireTags(tags []iam.Tag) []wire.Tag {
	return service.Convert(tags, func(t *iam.Tag) wire.Tag { return wire.Tag{Key: &t.Key, Value: &t.Value} })
}

// pageOfTags returns tags in the order of their keys.
func pageOfTags(ctx context.Context, tags []iam.Tag) ([]wire.Tag, error) {
	return service.PageOf(ctx, wireTags(tags), func(t *wire.Tag) string { return *t.Key })
}
