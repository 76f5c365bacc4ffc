package iam

import (
	"cmp"
	"slices"
	"strings"

	"eucad/api/iam/wire"
	"eucad/api/query"
	"eucad/store/cloud"
	"eucad/store/iam"
)

const maxTags = 50

var (
	tagKeyRule   = newTextRule(1, 128, `[\p{L}\p{Z}\p{N}_.:/=+\-@]+`)
	tagValueRule = newTextRule(0, 256, `[\p{L}\p{Z}\p{N}_.:/=+\-@]*`)
)

// A keyMatch reports whether two tag keys are the same. Only those of users and roles ignore case.
type keyMatch func(a, b string) bool

func exactKeys(a, b string) bool { return a == b }

// mergeTags validates a request's tags and returns them with those of old that they do not replace.
func mergeTags(old []iam.Tag, added []wire.Tag, same keyMatch) ([]iam.Tag, error) {
	if len(added) > maxTags {
		return nil, invalidValue("tags", "", "have length less than or equal to 50")
	}
	tags := slices.Clone(old)
	for i, t := range added {
		if err := cmp.Or(checkTagKey(*t.Key), tagValueRule.check("tags.member.value", t.Value)); err != nil {
			return nil, err
		}
		if slices.ContainsFunc(added[:i], func(u wire.Tag) bool { return same(*u.Key, *t.Key) }) {
			return nil, cloud.Faultf("InvalidInput", "Duplicate tag keys found: %s", *t.Key)
		}
		tags = slices.DeleteFunc(tags, func(u iam.Tag) bool { return same(u.Key, *t.Key) })
		tags = append(tags, iam.Tag{Key: *t.Key, Value: query.Val(t.Value)})
	}
	if len(tags) > maxTags {
		return nil, cloud.Faultf("LimitExceeded", "The number of tags has reached the maximum limit of %d.", maxTags)
	}
	return tags, nil
}

// removeTags returns the tags other than those with these keys.
func removeTags(old []iam.Tag, keys []string, same keyMatch) ([]iam.Tag, error) {
	if len(keys) > maxTags {
		return nil, invalidValue("tagKeys", "", "have length less than or equal to 50")
	}
	tags := slices.Clone(old)
	for _, key := range keys {
		if err := checkTagKey(key); err != nil {
			return nil, err
		}
		tags = slices.DeleteFunc(tags, func(t iam.Tag) bool { return same(t.Key, key) })
	}
	return tags, nil
}

func checkTagKey(key string) error {
	if strings.HasPrefix(strings.ToLower(key), "aws:") {
		return cloud.Faultf("InvalidInput", "Tag keys that begin with aws: are reserved.")
	}
	return tagKeyRule.check("tags.member.key", &key)
}

func wireTags(tags []iam.Tag) []wire.Tag {
	return convert(tags, func(t *iam.Tag) wire.Tag { return wire.Tag{Key: &t.Key, Value: &t.Value} })
}

// pageOfTags returns tags in the order of their keys.
func pageOfTags(tags []iam.Tag, marker *string, limit *int64) (page[wire.Tag], error) {
	return paginate(wireTags(tags), func(t *wire.Tag) string { return *t.Key }, marker, limit)
}
