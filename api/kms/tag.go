package kms

import (
	"cmp"
	"context"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"eucad/api/authz"
	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/kms"
)

const maxTags = 50 // of a key, as on AWS

// tagCharacters has no length limit, because regexp copies the Unicode tables for each counted repetition.
var tagCharacters = regexp.MustCompile(`^[\p{L}\p{Z}\p{N}_.:/=+@-]*$`)

func isTagText(s string, maxLength int) bool {
	return utf8.RuneCountInString(s) <= maxLength && tagCharacters.MatchString(s)
}

type tag struct{ TagKey, TagValue string }

func requestTags(tags []tag) (keys authz.Keys) {
	for _, t := range tags {
		keys.AddRequestTag(t.TagKey, t.TagValue)
	}
	return keys
}

func checkTagCount(n int) error {
	if n > maxTags {
		return cloud.Faultf("LimitExceededException", "A key can have at most %d tags.", maxTags)
	}
	return nil
}

func addTags(k *kms.Key, tags []tag) error {
	if k.Tags == nil {
		k.Tags = map[string]string{}
	}
	seen := map[string]bool{}
	for _, t := range tags {
		switch {
		case t.TagKey == "" || !isTagText(t.TagKey, 128) || !isTagText(t.TagValue, 256):
			return cloud.Faultf("TagException", "The tag '%s' is invalid. A key has 1 to 128 and a value up to 256 "+
				"letters, digits, spaces and characters of _.:/=+-@", cloud.Clip(t.TagKey))
		case strings.HasPrefix(strings.ToLower(t.TagKey), "aws:"):
			return cloud.Faultf("TagException", "Tag keys that begin with aws: are reserved.")
		case seen[t.TagKey]:
			return cloud.Faultf("TagException", "The request has the tag key '%s' twice.", t.TagKey)
		}
		k.Tags[t.TagKey], seen[t.TagKey] = t.TagValue, true
	}
	return checkTagCount(len(k.Tags))
}

type tagInput struct {
	keyInput
	Tags []tag
}

func (in tagInput) conditionKeys() (authz.Keys, error) {
	if err := checkTagCount(len(in.Tags)); err != nil {
		return nil, err
	}
	return requestTags(in.Tags), nil
}

func tagResource(_ context.Context, _ store.Rx, k *kms.Key, in *tagInput) (*empty, error) {
	return &empty{}, cmp.Or(k.CheckNotPending(), addTags(k, in.Tags))
}

type untagInput struct {
	keyInput
	TagKeys []string
}

func (in untagInput) conditionKeys() (authz.Keys, error) {
	return authz.Keys{{Name: "aws:TagKeys", Values: in.TagKeys}}, checkTagCount(len(in.TagKeys))
}

func untagResource(_ context.Context, _ store.Rx, k *kms.Key, in *untagInput) (*empty, error) {
	for _, key := range in.TagKeys {
		delete(k.Tags, key)
	}
	return &empty{}, nil
}

type tagsOutput struct {
	Tags []tag
	pageOutput
}

func listResourceTags(ctx context.Context, _ store.Rx, k *kms.Key, in *keyPageInput) (*tagsOutput, error) {
	keys, next, err := pageOf(ctx, &in.pageInput, slices.Sorted(maps.Keys(k.Tags)), itself)
	out := &tagsOutput{[]tag{}, next}
	for _, key := range keys {
		out.Tags = append(out.Tags, tag{key, k.Tags[key]})
	}
	return out, err
}
