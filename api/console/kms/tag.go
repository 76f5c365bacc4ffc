package kms

import (
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/kms/wire"
	"eucad/api/query"
	"eucad/api/service"
)

var tagEditor = tagform.Editor{
	Path: "/kms-keys", Link: Link, AddAction: "kms:TagResource", RemoveAction: "kms:UntagResource",
	AddInput: func(id string, t tagform.Tag) any {
		return &wire.TagResourceInput{KeyId: &id, Tags: []wire.Tag{{TagKey: &t.Key, TagValue: &t.Value}}}
	},
	RemoveInput: func(id, key string) any { return &wire.UntagResourceInput{KeyId: &id, TagKeys: []string{key}} },
	Read:        readTags,
	Permission:  func(r *page.Request, id, action string) string { return (&key{ID: id, r: r}).permission(action) },
}

func readTags(r *page.Request, id string) ([]tagform.Tag, error) {
	return r.All(&wire.ListResourceTagsInput{KeyId: &id}, func(out *wire.ListResourceTagsOutput) []tagform.Tag {
		return service.Convert(out.Tags, func(t *wire.Tag) tagform.Tag {
			return tagform.Tag{Key: *t.TagKey, Value: query.Val(t.TagValue)}
		})
	})
}

// tagSection returns nil for a key that cannot have tags.
func tagSection(k *key) ui.Component {
	if k.managed() {
		return nil
	}
	tags, err := readTags(k.r, k.ID)
	return tagEditor.Section(k.r, k.ID, tags, err)
}
