package dns

import (
	"net/url"

	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/route53/wire"
)

// A Kind is a type of resource that has pages and tags.
type Kind struct{ title, path, resourceType string }

// The kinds.
var (
	Zones  = Kind{"Hosted zones", "/hosted-zones", "hostedzone"}
	Checks = Kind{"Health checks", "/health-checks", "healthcheck"}
)

func (k Kind) list() ui.Value { return ui.Link(k.title, k.path) }

// URL returns that of a resource's page.
func (k Kind) URL(id string) string { return k.path + "/" + url.PathEscape(id) }

func (k Kind) link(id string) ui.Value { return ui.Link(id, k.URL(id)) }

// Tags returns those of a resource.
func (k Kind) Tags(r *page.Request, id string) ([]tagform.Tag, error) {
	out, err := r.Call[wire.ListTagsForResourceOutput](
		&wire.ListTagsForResourceInput{ResourceType: &k.resourceType, ResourceId: &id})
	if err != nil {
		return nil, err
	}
	return tagform.From(out.ResourceTagSet.Tags), nil
}

func (k Kind) tagSection(r *page.Request) ui.Section {
	all, err := k.Tags(r, *pathID(r))
	return k.editor().Section(r, *pathID(r), all, err)
}

func (k Kind) editor() *tagform.Editor {
	const action = "route53:ChangeTagsForResource"
	input := func(id string, add []wire.Tag, remove ...string) any {
		return &wire.ChangeTagsForResourceInput{ResourceType: &k.resourceType, ResourceId: &id, AddTags: add,
			RemoveTagKeys: remove}
	}
	return &tagform.Editor{Path: k.path, Link: k.link, AddAction: action, RemoveAction: action, Read: k.Tags,
		AddInput:    func(id string, t tagform.Tag) any { return input(id, []wire.Tag{{Key: &t.Key, Value: &t.Value}}) },
		RemoveInput: func(id, key string) any { return input(id, nil, key) },
	}
}
