package host

import (
	"context"

	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.For(checkAllocateHosts),
	permission.Modifies[wire.ModifyHostsInput]("HostIds"),
	permission.On[wire.ReleaseHostsInput]("HostIds"),
}

func checkAllocateHosts(_ context.Context, c *permission.Checker, in *wire.AllocateHostsInput) {
	h := cloud.DedicatedHost{Type: query.Val(in.InstanceType), AutoPlacement: query.Val(in.AutoPlacement) == "on",
		Recovery: query.Val(in.HostRecovery) == "on"}
	h.Zone, _ = c.Zone(in.AvailabilityZone, in.AvailabilityZoneId) // the handler reports a bad one
	c.New("dedicated-host", in.TagSpecifications, append(c.KeysOf(&h), permission.Key("ec2:Quantity", in.Quantity))...)
}
