// Package guests reaches running instances on whichever node has them, and answers their nodes' requests for role
// credentials, identity documents and TPM state.
package guests

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"eucad/api/ec2/action"
	"eucad/hyper/attach"
	"eucad/roles/config"
	"eucad/roles/peer"
	"eucad/roles/peer/guest"
	"eucad/roles/plan"
	"eucad/roles/plan/measure"
	"eucad/store"
	"eucad/store/cloud"
)

// Local are the instances whose node runs in this process. Each method returns ErrNotHere for other instances.
type Local interface {
	action.Guests
	Attach(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error)
	PushKey(i cloud.Instance, key cloud.ManagedKey) error
	Minute(ctx context.Context, node string, start time.Time) (measure.Report, error)
	Freeze(ctx context.Context, node string, req plan.Freeze) (plan.FreezeResult, error)
	InstanceStore(node string, req plan.InstanceStoreRequest) (plan.InstanceStore, error)
	Load(node string) (cloud.NodeLoad, error)
}

// ErrNotHere says that an instance's node is not in this process.
var ErrNotHere = errors.New("the instance is on another host")

// Hosts reaches the nodes on other hosts.
type Hosts interface {
	HasPeers() bool
	Node(ctx context.Context, name string) (*peer.Client, error)
}

// Guests are the instances of a cloud.
type Guests struct {
	Hosts Hosts // must be set before the first call; it is made later, because it serves the nodes' requests

	db          *store.DB
	cfg         config.Config
	local       Local
	identityKey identityKey
}

// New returns the instances of the cloud in db. local is nil if this process has none.
func New(db *store.DB, cfg config.Config, local Local) *Guests {
	return &Guests{db: db, cfg: cfg, local: local}
}

// ask calls here if a node runs in this process, and otherwise there.
func (g *Guests) ask[T any](
	ctx context.Context, node string, here func() (T, error), there func(*peer.Client) (T, error),
) (none T, _ error) {
	if g.local != nil {
		if answer, err := here(); !errors.Is(err, ErrNotHere) {
			return answer, err
		}
	}
	c, err := g.Hosts.Node(ctx, node)
	if err != nil {
		return none, err
	}
	return there(c)
}

// Attach connects to attach.Serial or attach.Screen of a running instance. The caller closes the stream, which
// also ends with ctx. Package attach describes the errors of the call and of the stream.
func (g *Guests) Attach(ctx context.Context, i cloud.Instance, port string) (io.ReadWriteCloser, error) {
	if i.Node == "" {
		return nil, attach.ErrNotRunning
	}
	here := func() (io.ReadWriteCloser, error) { return g.local.Attach(ctx, i, port) }
	return g.ask(ctx, i.Node, here, func(node *peer.Client) (io.ReadWriteCloser, error) {
		s, err := guest.Attach(ctx, node, i.ID, port)
		if err != nil {
			return nil, fmt.Errorf("attach to %s on %s: %w", i.ID, i.Node, err)
		}
		return s, nil
	})
}

// PushKey adds an SSH key to a running instance's metadata.
func (g *Guests) PushKey(ctx context.Context, i cloud.Instance, key cloud.ManagedKey) error {
	_, err := g.ask(ctx, i.Node,
		func() (any, error) { return nil, g.local.PushKey(i, key) },
		func(node *peer.Client) (any, error) { return nil, guest.PushKey(ctx, node, i.ID, key) })
	return err
}

// Minute asks a node what it has measured; see monitoring.Ask.
func (g *Guests) Minute(ctx context.Context, name string, start time.Time) (measure.Report, error) {
	return g.ask(ctx, name,
		func() (measure.Report, error) { return g.local.Minute(ctx, name, start) },
		func(node *peer.Client) (measure.Report, error) { return guest.Minute(ctx, node, start) })
}

// Freeze asks a node to freeze or thaw a guest's file systems.
func (g *Guests) Freeze(ctx context.Context, name string, req plan.Freeze) (plan.FreezeResult, error) {
	return g.ask(ctx, name,
		func() (plan.FreezeResult, error) { return g.local.Freeze(ctx, name, req) },
		func(node *peer.Client) (plan.FreezeResult, error) { return guest.Freeze(ctx, node, req) })
}

// InstanceStore measures a node's disks, and may restrict them.
func (g *Guests) InstanceStore(
	ctx context.Context, name string, req plan.InstanceStoreRequest,
) (plan.InstanceStore, error) {
	return g.ask(ctx, name,
		func() (plan.InstanceStore, error) { return g.local.InstanceStore(name, req) },
		func(node *peer.Client) (plan.InstanceStore, error) { return guest.InstanceStore(ctx, node, req) })
}

// NodeLoad asks a node what it and its guests currently use.
func (g *Guests) NodeLoad(ctx context.Context, name string) (cloud.NodeLoad, error) {
	return g.ask(ctx, name,
		func() (cloud.NodeLoad, error) { return g.local.Load(name) },
		func(node *peer.Client) (cloud.NodeLoad, error) { return guest.Load(ctx, node) })
}

// Console asks the node of an instance, by way of its zone's head if the zone
// has one of its own, what the instance wrote to its serial port.
func (g *Guests) Console(ctx context.Context, i cloud.Instance) ([]byte, time.Time, error) {
	if g.local != nil {
		if out, when, err := g.local.Console(ctx, i); !errors.Is(err, ErrNotHere) {
			return out, when, err
		}
	}
	if !g.Hosts.HasPeers() {
		return nil, time.Time{}, ErrNotHere
	}
	c, err := g.Hosts.Node(ctx, i.Node)
	if err != nil {
		return nil, time.Time{}, err
	}
	var out plan.Console
	if err := c.Call(ctx, "GET", plan.ConsolePath+i.ID, nil, &out); err != nil {
		return nil, time.Time{}, fmt.Errorf("console of %s on %s: %w", i.ID, i.Node, err)
	}
	if out.AtMS == 0 {
		return out.Output, time.Time{}, nil
	}
	return out.Output, time.UnixMilli(out.AtMS).UTC(), nil
}

// Screenshot asks the same way what the display of an instance shows.
func (g *Guests) Screenshot(ctx context.Context, i cloud.Instance, wake bool) ([]byte, error) {
	if g.local != nil {
		if jpg, err := g.local.Screenshot(ctx, i, wake); !errors.Is(err, ErrNotHere) {
			return jpg, err
		}
	}
	if !g.Hosts.HasPeers() {
		return nil, ErrNotHere
	}
	c, err := g.Hosts.Node(ctx, i.Node)
	if err != nil {
		return nil, err
	}
	var out plan.Screenshot
	path := plan.ScreenPath + i.ID
	if wake {
		path += "?wake=true"
	}
	if err := c.Call(ctx, "GET", path, nil, &out); err != nil {
		return nil, fmt.Errorf("display of %s on %s: %w", i.ID, i.Node, err)
	}
	return out.JPEG, nil
}
