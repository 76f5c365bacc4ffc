package secret

import (
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/secretsmanager/wire"
)

var tagEditor = tagform.Editor{
	Path: "/secrets", Link: link, AddAction: "secretsmanager:TagResource", RemoveAction: "secretsmanager:UntagResource",
	AddInput: func(name string, t tagform.Tag) any {
		return &wire.TagResourceInput{SecretId: &name, Tags: []wire.Tag{{Key: &t.Key, Value: &t.Value}}}
	},
	RemoveInput: func(name, key string) any { return &wire.UntagResourceInput{SecretId: &name, TagKeys: []string{key}} },
	Read: func(r *page.Request, _ string) ([]tagform.Tag, error) {
		s, err := describe(r)
		return tagform.From(s.Tags), err
	},
}
