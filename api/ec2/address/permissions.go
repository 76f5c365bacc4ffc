package address

import (
	"cmp"
	"context"

	"eucad/api/ec2/action"
	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.Creates[wire.AllocateAddressInput]("elastic-ip"),
	permission.For(func(ctx context.Context, c *permission.Checker, in *wire.AssociateAddressInput) {
		checkAddress(ctx, c, in.AllocationId, in.PublicIp)
		c.Optional("instance", in.InstanceId)
		if in.InstanceId == nil { // see associable
			c.Optional("network-interface", in.NetworkInterfaceId)
		}
	}),
	permission.For(checkDisassociateAddress),
	permission.For(func(ctx context.Context, c *permission.Checker, in *wire.ReleaseAddressInput) {
		checkAddress(ctx, c, in.AllocationId, in.PublicIp)
	}),
}

func checkAddress(ctx context.Context, c *permission.Checker, id, ip *string) {
	a, err := findAddress(ctx, c.Rx, id, ip)
	c.Found(err)
	c.Existing("elastic-ip", cmp.Or(query.Val(id), a.ID))
}

func checkDisassociateAddress(ctx context.Context, c *permission.Checker, in *wire.DisassociateAddressInput) {
	a, err := findAddress(ctx, c.Rx, nil, in.PublicIp)
	if in.AssociationId != nil {
		if a, _, err = action.Association(ctx, c.Rx, *in.AssociationId); err == nil && a.ID == "" {
			err = cloud.NotFound(cloud.Clip(*in.AssociationId))
		}
	}
	c.Found(err)
	c.Existing("elastic-ip", a.ID)
	c.Optional("network-interface", action.Opt(a.InterfaceID))
}
