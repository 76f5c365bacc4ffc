package region

import (
	"context"

	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.For(func(_ context.Context, c *permission.Checker, in *wire.ModifyInstanceMetadataDefaultsInput) {
		_, values := permission.Attributes(in)
		c.Account(values...)
	}),
}
