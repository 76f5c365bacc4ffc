package balancer

import (
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	classic "eucad/api/elb/wire"
	"eucad/api/elbv2/wire"
	"eucad/api/service"
)

func tagEditor(list ui.Value) *tagform.Editor {
	return &tagform.Editor{Path: list.URL, Link: Link, AddAction: prefix + "AddTags", RemoveAction: prefix + "RemoveTags",
		Read: Tags,
		AddInput: func(name string, t tagform.Tag) any {
			names, value := []string{name}, service.Optional(t.Value)
			return either[any](name,
				&classic.AddTagsInput{LoadBalancerNames: names, Tags: []classic.Tag{{Key: &t.Key, Value: value}}},
				&wire.AddTagsInput{ResourceArns: names, Tags: []wire.Tag{{Key: &t.Key, Value: value}}})
		},
		RemoveInput: func(name, key string) any {
			return either[any](name,
				&classic.RemoveTagsInput{LoadBalancerNames: []string{name}, Tags: []classic.TagKeyOnly{{Key: &key}}},
				&wire.RemoveTagsInput{ResourceArns: []string{name}, TagKeys: []string{key}})
		},
	}
}

// Tags returns those of a load balancer, a listener or a target group.
func Tags(r *page.Request, name string) ([]tagform.Tag, error) {
	if isClassic(name) {
		out, err := r.Call[classic.DescribeTagsOutput](&classic.DescribeTagsInput{LoadBalancerNames: []string{name}})
		if err != nil {
			return nil, err
		}
		return tagform.From(out.TagDescriptions[0].Tags), nil
	}
	out, err := r.Call[wire.DescribeTagsOutput](&wire.DescribeTagsInput{ResourceArns: []string{name}})
	if err != nil {
		return nil, err
	}
	return tagform.From(out.TagDescriptions[0].Tags), nil
}

func tagSection(r *page.Request, list ui.Value, name string) ui.Section {
	tags, err := Tags(r, name)
	return tagEditor(list).Section(r, name, tags, err)
}
