package kms

import (
	"regexp"
	"strings"

	"eucad/api/authz"
	"eucad/store/cloud"
	"eucad/store/kms"
)

const maxTags = 50 // of a key, as on AWS

var (
	tagKeyForm   = regexp.MustCompile(`^[\p{L}\p{Z}\p{N}_.:/=+@-]{1,128}$`)
	tagValueForm = regexp.MustCompile(`^[\p{L}\p{Z}\p{N}_.:/=+@-]{0,256}$`)
)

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
		case !tagKeyForm.MatchString(t.TagKey) || !tagValueForm.MatchString(t.TagValue):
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
