package scaling

import (
	"eucad/api/autoscaling/wire"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/api/service"
)

var tagEditor = &tagform.Editor{Path: base, Link: Link,
	AddAction: "autoscaling:CreateOrUpdateTags", RemoveAction: "autoscaling:DeleteTags",
	Read: func(r *page.Request, name string) ([]tagform.Tag, error) {
		g, err := Find(r, name)
		return tagform.From(query.Val(g).Tags), err
	},
	AddInput: func(name string, t tagform.Tag) any {
		return &wire.CreateOrUpdateTagsInput{Tags: []wire.Tag{{ResourceId: &name, ResourceType: new(taggedType),
			Key: &t.Key, Value: service.Optional(t.Value), PropagateAtLaunch: new(true)}}}
	},
	RemoveInput: func(name, key string) any {
		return &wire.DeleteTagsInput{Tags: []wire.Tag{{ResourceId: &name, ResourceType: new(taggedType), Key: &key}}}
	},
	Call: func(r *page.Request, _ string, in any) error {
		g, err := fromURL(r)
		if err != nil {
			return err
		}
		if added, ok := in.(*wire.CreateOrUpdateTagsInput); ok {
			keepPropagation(&added.Tags[0], g)
		}
		return r.Exec(in)
	}}

const taggedType = "auto-scaling-group"

// keepPropagation gives t the setting of the tag that it replaces, because the form does not show that.
func keepPropagation(t *wire.Tag, g *group) {
	for _, old := range g.Tags {
		if *old.Key == *t.Key {
			t.PropagateAtLaunch = new(query.Val(old.PropagateAtLaunch))
		}
	}
}

func tagSection(r *page.Request, g *group) ui.Section {
	return tagEditor.Section(r, *g.AutoScalingGroupName, tagform.From(g.Tags), nil)
}

func ec2Tags(g *group) (tags []ec2.Tag) {
	for _, t := range g.Tags {
		tags = append(tags, ec2.Tag{Key: t.Key, Value: t.Value})
	}
	return tags
}

// Owner returns the stack of a group, if it has one.
func Owner(g *wire.AutoScalingGroup) owner.Owner { return owner.FromTags(ec2Tags(g)) }
