package host

import (
	"context"

	"eucad/roles/cluster"
	"eucad/roles/frontend"
	"eucad/roles/node"
	"eucad/roles/peer"
	"eucad/roles/plan"
)

// localGrantors are those of the head that runs inside a front end.
func localGrantors(f *frontend.FrontEnd, own *cluster.Leases, zone, me string) node.Grantors {
	return node.Grantors{
		Local: true,
		Head: func(ctx context.Context, name string) (plan.Grant, error) {
			if name == me {
				return own.Grant(me)
			}
			c, err := f.Node(ctx, name)
			if err != nil {
				return plan.Grant{}, err
			}
			return askHead(ctx, c)
		},
		Leader: func(ctx context.Context, c plan.Confirmed) (plan.Grant, error) {
			return f.Rescuer.Confirm(ctx, zone, me, c)
		},
	}
}

// grantors are those of a host whose front end is another process.
func (r *remote) grantors() node.Grantors {
	return node.Grantors{
		Head: func(ctx context.Context, name string) (plan.Grant, error) {
			if name == r.creds.Identity().Name && r.zone != nil {
				return r.zone.Leases.Grant(name)
			}
			c, err := r.headClient(name, r.host.agent.Host(name))
			if err != nil {
				return plan.Grant{}, err
			}
			return askHead(ctx, c)
		},
		Leader: func(ctx context.Context, c plan.Confirmed) (grant plan.Grant, err error) {
			err = r.up.Call(ctx, "POST", plan.ConfirmPath, c, &grant)
			return grant, err
		},
	}
}

func askHead(ctx context.Context, c *peer.Client) (grant plan.Grant, err error) {
	err = c.Call(ctx, "POST", plan.GrantPath, struct{}{}, &grant)
	return grant, err
}
