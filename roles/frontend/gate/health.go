package gate

import (
	"context"

	"eucad/net/guard"
	"eucad/store"
)

// healthy checks only that the store can be read. A lost node or a full disk is no reason for a load balancer to drop
// the front end, which tenants then need in order to free space or to launch elsewhere.
func (c *Gate) healthy(ctx context.Context) error {
	guard.Welcome(ctx) // or checks that reuse a connection would be delayed like refused requests
	return c.db.Read(ctx, func(rx store.Rx) error {
		_, err := store.Accounts.None(ctx, rx)
		return err
	})
}
