package function

import (
	"maps"
	"slices"

	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	"eucad/api/lambda/wire"
)

var tagEditor = tagform.Editor{
	Path: "/functions", Link: Link, AddAction: "lambda:TagResource", RemoveAction: "lambda:UntagResource",
	AddInput: func(_ string, t tagform.Tag) any {
		return &wire.TagResourceInput{Tags: map[string]string{t.Key: t.Value}}
	},
	RemoveInput: func(_, key string) any { return &wire.UntagResourceInput{TagKeys: []string{key}} },
	Read:        readTags,
	Call: func(r *page.Request, _ string, in any) error { // only a request knows the ARN
		switch in := in.(type) {
		case *wire.TagResourceInput:
			in.Resource = arnOf(r)
		case *wire.UntagResourceInput:
			in.Resource = arnOf(r)
		}
		return r.Exec(in)
	},
}

func readTags(r *page.Request, _ string) (tags []tagform.Tag, _ error) {
	out, err := r.Call[wire.ListTagsOutput](&wire.ListTagsInput{Resource: arnOf(r)})
	for _, key := range slices.Sorted(maps.Keys(out.Tags)) {
		tags = append(tags, tagform.Tag{Key: key, Value: out.Tags[key]})
	}
	return tags, err
}

func tagSection(r *page.Request) ui.Section {
	tags, err := readTags(r, "")
	return tagEditor.Section(r, r.Value("name"), tags, err)
}
