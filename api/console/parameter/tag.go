package parameter

import (
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
)

type tagsInput struct {
	ResourceType string
	ResourceID   string        `json:"ResourceId"`
	Tags         []tagform.Tag `json:",omitempty"`
	TagKeys      []string      `json:",omitempty"`
}

const resourceType = "Parameter"

var tagEditor = tagform.Editor{
	Path: "/parameters", Link: link, AddAction: "ssm:AddTagsToResource", RemoveAction: "ssm:RemoveTagsFromResource",
	AddInput:    func(name string, t tagform.Tag) any { return tagsInput{resourceType, name, []tagform.Tag{t}, nil} },
	RemoveInput: func(name, key string) any { return tagsInput{resourceType, name, nil, []string{key}} },
}

func tags(r *page.Request, name string) ui.Section {
	var out struct{ TagList []tagform.Tag }
	err := r.JSON("ssm:ListTagsForResource", tagsInput{ResourceType: resourceType, ResourceID: name}, &out)
	return tagEditor.Section(r, name, out.TagList, err)
}
