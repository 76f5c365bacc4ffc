package kms

import (
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
)

type tag struct{ TagKey, TagValue string }

var tagEditor = tagform.Editor{
	Path: "/kms-keys", Link: Link, AddAction: "kms:TagResource", RemoveAction: "kms:UntagResource",
	AddInput:    func(id string, t tagform.Tag) any { return input{"KeyId": id, "Tags": []tag{{t.Key, t.Value}}} },
	RemoveInput: func(id, key string) any { return input{"KeyId": id, "TagKeys": []string{key}} },
	Permission:  func(r *page.Request, id, action string) string { return (&key{ID: id, r: r}).permission(action) },
}

// Tags returns the tags of a key.
func Tags(r *page.Request, id string) (tags []tagform.Tag, err error) {
	all, err := collect[tag](r, "kms:ListResourceTags", input{"KeyId": id})
	for _, t := range all {
		tags = append(tags, tagform.Tag{Key: t.TagKey, Value: t.TagValue})
	}
	return tags, err
}

// tagSection returns nil for a key that cannot have tags.
func tagSection(k *key) ui.Component {
	if k.managed() {
		return nil
	}
	tags, err := Tags(k.r, k.ID)
	return tagEditor.Section(k.r, k.ID, tags, err)
}
