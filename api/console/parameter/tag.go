package parameter

import (
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/ssm/wire"
)

const resourceType = "Parameter"

var tagEditor = tagform.Editor{
	Path: "/parameters", Link: link, AddAction: "ssm:AddTagsToResource", RemoveAction: "ssm:RemoveTagsFromResource",
	AddInput: func(name string, t tagform.Tag) any {
		return &wire.AddTagsToResourceInput{ResourceType: new(resourceType), ResourceId: &name,
			Tags: []wire.Tag{{Key: &t.Key, Value: &t.Value}}}
	},
	RemoveInput: func(name, key string) any {
		return &wire.RemoveTagsFromResourceInput{ResourceType: new(resourceType), ResourceId: &name, TagKeys: []string{key}}
	},
	Read: readTags,
}

func readTags(r *page.Request, name string) ([]tagform.Tag, error) {
	out, err := r.Call[wire.ListTagsForResourceOutput](
		&wire.ListTagsForResourceInput{ResourceType: new(resourceType), ResourceId: &name})
	return tagform.From(out.TagList), err
}

func tags(r *page.Request, name string) ui.Section {
	all, err := readTags(r, name)
	return tagEditor.Section(r, name, all, err)
}
