package guests

import (
	"context"
	"log/slog"

	"eucad/api/sts"
	"eucad/roles/plan"
	"eucad/store"
	"eucad/store/module/ec2"
)

// InstanceRoles returns new credentials for those instances of a node whose held ones are not current.
// A node gets nothing for an instance that neither runs on it nor is migrating to it.
func (g *Guests) InstanceRoles(ctx context.Context, node string, held plan.HeldRoles) (plan.Roles, error) {
	roles := plan.Roles{}
	err := g.db.Read(ctx, func(rx store.Rx) error {
		for id, version := range held {
			i, ok, err := ec2.Instances.Find(ctx, rx, id)
			if ok && i.Profile != nil && i.Holds() && (i.Node == node || i.Next() == node) {
				roles[id], err = sts.InstanceRole(ctx, g.db, rx, g.cfg.Region, &i, version)
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
			if err != nil { // one damaged row must not let the credentials of the node's other instances expire
				slog.Error("cannot issue the credentials of an instance", "instance", id, "err", err)
			}
			if err != nil || roles[id] == nil {
				delete(roles, id)
			}
		}
		return nil
	})
	return roles, err
}
