package placement

import (
	"cmp"
	"context"

	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.For(func(_ context.Context, c *permission.Checker, in *wire.CreatePlacementGroupInput) {
		c.NewNamed("placement-group", cmp.Or(query.Val(in.GroupName), "*"), in.TagSpecifications,
			permission.Key("ec2:PlacementGroupStrategy", cmp.Or(query.Val(in.Strategy), string(cloud.Clustered))))
	}),
	permission.For(func(_ context.Context, c *permission.Checker, in *wire.DeletePlacementGroupInput) {
		c.Named("placement-group", *in.GroupName)
	}),
}
