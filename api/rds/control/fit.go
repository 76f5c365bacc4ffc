package control

import (
	"context"

	"eucad/api/serviceguest"
	"eucad/store"
	"eucad/store/module/rds"
)

// Fits returns the Fault with which a guest of a class would now be refused in all of the subnets, or nil.
func Fits(ctx context.Context, rx store.Rx, d *rds.Database, c rds.Class, subnets []string) error {
	return serviceguest.Fits(ctx, rx, serviceguest.Spec{Tenant: d.AccountID, Service: "rds", Pack: d.Pack,
		Size: sizeOf(c), Network: serviceguest.Network{Subnets: subnets}})
}
