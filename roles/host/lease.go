package host

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"

	"eucad/roles/cluster"
	"eucad/roles/frontend"
	"eucad/roles/node"
	"eucad/roles/peer"
	"eucad/roles/plan"
)

const maxGrant = 4 << 10 // bytes of JSON

// localGrantors are those of the head that runs inside a front end.
func localGrantors(f *frontend.FrontEnd, own *cluster.Leases, zone, me string) node.Grantors {
	return node.Grantors{
		Local: true,
		Head: func(ctx context.Context, name string, in plan.GrantRequest) (plan.Grant, error) {
			if name == me {
				return own.Grant(me, in)
			}
			c, err := f.Hosts.Node(ctx, name)
			if err != nil {
				return plan.Grant{}, err
			}
			return askHead(ctx, c, in)
		},
		Leader: func(ctx context.Context, c plan.Confirmed) (plan.Grant, error) {
			return f.Rescuer.Confirm(ctx, zone, me, c)
		},
	}
}

// grantors are those of a host whose front end is another process.
func (r *remote) grantors() node.Grantors {
	return node.Grantors{
		Head: func(ctx context.Context, name string, in plan.GrantRequest) (plan.Grant, error) {
			if name == r.creds.Identity().Name && r.zone != nil {
				return r.zone.Leases.Grant(name, in)
			}
			c, err := r.headClient(name, r.host.agent.Host(name))
			if err != nil {
				return plan.Grant{}, err
			}
			return askHead(ctx, c, in)
		},
		Leader: func(ctx context.Context, c plan.Confirmed) (grant plan.Grant, err error) {
			err = r.up.Call(ctx, "POST", plan.ConfirmPath, c, &grant)
			return grant, err
		},
	}
}

// askHead asks for a short lease over HTTP/1.1, where a call that overlaps another gets a connection of its own. On a
// shared one it would wait behind the other's retransmissions, which back off for seconds.
func askHead(ctx context.Context, c *peer.Client, in plan.GrantRequest) (grant plan.Grant, err error) {
	if !in.Short {
		err = c.Call(ctx, "POST", plan.GrantPath, in, &grant)
		return grant, err
	}
	body, err := json.Marshal(in)
	if err != nil {
		return grant, err
	}
	req, err := http.NewRequestWithContext(ctx, "POST", plan.GrantPath, bytes.NewReader(body))
	if err != nil {
		return grant, err
	}
	res, err := c.Do(req)
	if err != nil {
		return grant, err
	}
	defer res.Body.Close()
	if body, err = io.ReadAll(io.LimitReader(res.Body, maxGrant)); err == nil {
		err = json.Unmarshal(body, &grant)
	}
	return grant, err
}
