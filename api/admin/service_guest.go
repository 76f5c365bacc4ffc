package admin

import (
	"context"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// serviceGuests returns those of all tenants that are not terminated.
func serviceGuests(ctx context.Context, rx store.Rx) (all []cloud.Instance, _ error) {
	companions, err := rx.Companions(ctx)
	if err != nil {
		return nil, err
	}
	for _, a := range companions {
		guests, err := ec2.ServiceGuests(ctx, rx, a.ID)
		if err != nil {
			return nil, err
		}
		all = append(all, guests...)
	}
	return all, nil
}
