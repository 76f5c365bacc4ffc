package template

import (
	"context"

	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.Creates[wire.CreateLaunchTemplateInput]("launch-template"),
	permission.For(func(ctx context.Context, c *permission.Checker, in *wire.CreateLaunchTemplateVersionInput) {
		c.Existing("launch-template", IDOf(ctx, c, in.LaunchTemplateId, in.LaunchTemplateName))
	}),
	permission.For(func(ctx context.Context, c *permission.Checker, in *wire.DeleteLaunchTemplateInput) {
		c.Existing("launch-template", IDOf(ctx, c, in.LaunchTemplateId, in.LaunchTemplateName))
	}),
	permission.For(func(ctx context.Context, c *permission.Checker, in *wire.DeleteLaunchTemplateVersionsInput) {
		c.Existing("launch-template", IDOf(ctx, c, in.LaunchTemplateId, in.LaunchTemplateName))
	}),
	permission.On[wire.GetLaunchTemplateDataInput]("InstanceId"),
	permission.For(func(ctx context.Context, c *permission.Checker, in *wire.ModifyLaunchTemplateInput) {
		id := IDOf(ctx, c, in.LaunchTemplateId, in.LaunchTemplateName)
		c.Modified("launch-template", id, in, "LaunchTemplateId", "LaunchTemplateName")
	}),
}

// IDOf returns the ID of the template that a request names, or "" for a name that none has.
func IDOf(ctx context.Context, c *permission.Checker, id, name *string) string {
	if id != nil {
		return *id
	}
	t, err := find(ctx, c.Rx, c.Rx, nil, name)
	c.Found(err)
	return t.ID
}
