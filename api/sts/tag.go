package sts

import (
	"context"
	"maps"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/service/tags"
	"eucad/api/sts/wire"
	"eucad/store/cloud"
)

var tagRules = tags.Rules{Invalid: "InvalidParameterValue", TooMany: "ValidationError", IgnoreCase: true}

// addTags validates session tags and adds them to s, which may already have inherited some.
func addTags(ctx context.Context, s *cloud.Session, added []wire.Tag, transitive []string) error {
	for _, t := range added {
		if key, ok := findTag(s, *t.Key); ok {
			return cloud.Faultf("InvalidParameterValue", "The tag key %s is inherited as a transitive tag.", key)
		}
	}
	if err := tagRules.Add(ctx, &s.Tags, tags.From(added)); err != nil {
		return err
	}
	for _, name := range transitive {
		key, ok := findTag(s, name)
		if !ok {
			return cloud.Faultf("InvalidParameterValue", "The transitive tag key %s is not among the session's tags.",
				cloud.Clip(name))
		}
		if !slices.Contains(s.TransitiveTags, key) {
			s.TransitiveTags = append(s.TransitiveTags, key)
		}
	}
	return nil
}

// findTag returns the key of a session's tag as the session spells it.
func findTag(s *cloud.Session, name string) (string, bool) {
	for key := range s.Tags {
		if strings.EqualFold(key, name) {
			return key, true
		}
	}
	return "", false
}

// tagKeys returns the condition keys for the tags of a new session.
func tagKeys(s *cloud.Session) (keys authz.Keys) {
	for _, key := range slices.Sorted(maps.Keys(s.Tags)) {
		keys.AddRequestTag(key, s.Tags[key])
	}
	for _, key := range s.TransitiveTags {
		keys.Add("sts:TransitiveTagKeys", key)
	}
	return keys
}
