package sts

import (
	"maps"
	"slices"
	"strings"

	"eucad/api/authz"
	"eucad/api/sts/wire"
	"eucad/store/cloud"
)

const maxTags = 50

// addTags validates session tags and adds them to s, which may already have inherited some.
func addTags(s *cloud.Session, tags []wire.Tag, transitive []string) error {
	if len(s.Tags)+len(tags) > maxTags || len(transitive) > maxTags {
		return violation("tags", "have at most %d elements", maxTags)
	}
	for _, t := range tags {
		if err := tagKey.check("tags.key", t.Key); err != nil {
			return err
		}
		if err := tagValue.check("tags.value", t.Value); err != nil {
			return err
		}
		switch _, duplicate := findTag(s, *t.Key); {
		case strings.HasPrefix(strings.ToLower(*t.Key), "aws:"):
			return cloud.Faultf("InvalidParameterValue", "Tag keys that begin with aws: are reserved.")
		case duplicate:
			return cloud.Faultf("InvalidParameterValue",
				"The tag key %s is given twice, or is inherited as a transitive tag. Tag keys are not case-sensitive.", *t.Key)
		}
		setTag(s, *t.Key, *t.Value)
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

func setTag(s *cloud.Session, key, value string) {
	if s.Tags == nil {
		s.Tags = map[string]string{}
	}
	s.Tags[key] = value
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
