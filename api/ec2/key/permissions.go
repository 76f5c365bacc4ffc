package key

import (
	"cmp"
	"context"

	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/api/query"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.For(func(_ context.Context, c *permission.Checker, in *wire.CreateKeyPairInput) {
		c.NewNamed("key-pair", *in.KeyName, in.TagSpecifications,
			permission.Key("ec2:KeyPairType", cmp.Or(query.Val(in.KeyType), "rsa")))
	}),
	permission.For(func(_ context.Context, c *permission.Checker, in *wire.DeleteKeyPairInput) {
		c.Optional("key-pair", in.KeyPairId)
		if in.KeyName != nil {
			c.Named("key-pair", *in.KeyName)
		}
	}),
	permission.For(func(_ context.Context, c *permission.Checker, in *wire.ImportKeyPairInput) {
		c.NewNamed("key-pair", *in.KeyName, in.TagSpecifications)
	}),
}
