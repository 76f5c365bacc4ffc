package reservation

import (
	"context"

	"eucad/api/ec2/permission"
	"eucad/api/ec2/wire"
	"eucad/api/query"
	"eucad/store/cloud"
)

// Permissions names the resources on which the family's actions are authorized.
var Permissions = permission.Table{
	permission.On[wire.CancelCapacityReservationInput]("CapacityReservationId"),
	permission.For(checkCreateCapacityReservation),
	permission.On[wire.GetCapacityReservationUsageInput]("CapacityReservationId"),
	permission.Modifies[wire.ModifyCapacityReservationInput]("CapacityReservationId"),
	permission.Creates[wire.PurchaseCapacityBlockInput]("capacity-reservation"),
}

func checkCreateCapacityReservation(_ context.Context, c *permission.Checker, in *wire.CreateCapacityReservationInput) {
	r := cloud.CapacityReservation{Type: *in.InstanceType, Count: int(*in.InstanceCount), End: query.Val(in.EndDate),
		EbsOptimized: query.Val(in.EbsOptimized), EphemeralStorage: query.Val(in.EphemeralStorage),
		Targeted: query.Val(in.InstanceMatchCriteria) == "targeted"}
	r.Zone, _ = c.Zone(in.AvailabilityZone, in.AvailabilityZoneId) // the handler reports a bad one
	c.New(resourceType, in.TagSpecifications, c.KeysOf(&r)...)
}
