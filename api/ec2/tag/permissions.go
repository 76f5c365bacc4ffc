package tag

import (
	"context"
	"slices"

	"eucad/api/ec2/action"
	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/store/cloud"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.For(func(_ context.Context, c *permission.Checker, in *wire.CreateTagsInput) {
		c.Each("", in.Resources, c.RequestTags(in.Tags)...)
	}),
	permission.For(checkDeleteTags),
}

// checkDeleteTags treats a request without tags, which deletes all, as if it named each resource's tags.
// Otherwise it would satisfy every ForAllValues condition on aws:TagKeys.
func checkDeleteTags(ctx context.Context, c *permission.Checker, in *wire.DeleteTagsInput) {
	if len(in.Tags) > 0 {
		c.Each("", in.Resources, c.RequestTags(in.Tags)...)
		return
	}
	for _, id := range in.Resources {
		have, err := action.Tags(ctx, c.Rx, "", id)
		c.Found(err)
		have = slices.DeleteFunc(have, func(t cloud.Tag) bool { return action.Reserved(t.Key) })
		c.Existing("", id, c.RequestTags(action.WireTags(have))...)
	}
}
