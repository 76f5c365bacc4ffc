package scaling

import (
	"eucad/api/autoscaling/wire"
	"eucad/api/console/owner"
	"eucad/api/console/page"
	"eucad/api/console/tagform"
	"eucad/api/console/ui"
	ec2 "eucad/api/ec2/wire"
	"eucad/api/query"
)

var tagEditor = &tagform.Editor{Path: base, Link: Link,
	AddAction: "autoscaling:CreateOrUpdateTags", RemoveAction: "autoscaling:DeleteTags",
	AddInput:    func(_ string, t tagform.Tag) any { return t },
	RemoveInput: func(_, key string) any { return tagform.Tag{Key: key} },
	Call: func(r *page.Request, action string, in any) error {
		const item = "Tags.member.1."
		g, err := fromURL(r)
		if err != nil {
			return err
		}
		t, propagate := in.(tagform.Tag), "true"
		for _, old := range g.Tags {
			if *old.Key == t.Key && !query.Val(old.PropagateAtLaunch) {
				propagate = "false"
			}
		}
		return r.Do(action, item+"ResourceId", *g.AutoScalingGroupName, item+"ResourceType", "auto-scaling-group",
			item+"Key", t.Key, item+"Value", t.Value, item+"PropagateAtLaunch", propagate)
	}}

func tagSection(r *page.Request, g *group) ui.Section {
	var tags []tagform.Tag
	for _, t := range g.Tags {
		tags = append(tags, tagform.Tag{Key: *t.Key, Value: query.Val(t.Value)})
	}
	return tagEditor.Section(r, *g.AutoScalingGroupName, tags, nil)
}

func ec2Tags(g *group) (tags []ec2.Tag) {
	for _, t := range g.Tags {
		tags = append(tags, ec2.Tag{Key: t.Key, Value: t.Value})
	}
	return tags
}

// Owner returns the stack of a group, if it has one.
func Owner(g *wire.AutoScalingGroup) owner.Owner { return owner.FromTags(ec2Tags(g)) }
