package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"eucad/hyper"
	"eucad/roles/node"
	"eucad/roles/peer"
	"eucad/roles/plan"
)

// moves have guests of this host go on on others of the zone.
type moves struct {
	volumes volumeRoutes
	node    func(ctx context.Context, name string) (*peer.Client, error)
}

var _ node.Moves = moves{}

// refused is the code of a machine that a host can't have.
const refused = "MachineRefused"

// Lend lets another host read a disk.
func (m moves) Lend(ctx context.Context, d hyper.Disk, to, ticket string) (mine bool, err error) {
	v, err := m.volumes.to(ctx, d)
	if err != nil {
		return false, err
	}
	return v.Lend(ctx, d, to, ticket)
}

// Pass gives the lease on a disk to whom it is lent.
func (m moves) Pass(ctx context.Context, d hyper.Disk, ticket string) error {
	v, err := m.volumes.to(ctx, d)
	if err != nil {
		return err
	}
	return v.Pass(ctx, d, ticket)
}

// Send has another host receive the state of a machine.
func (m moves) Send(ctx context.Context, to, id string, state io.Reader) error {
	c, err := m.node(ctx, to)
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, plan.MovePath+id, state)
	if err != nil {
		return err
	}
	res, err := c.Do(req)
	if peer.ErrorCode(err) == refused {
		return fmt.Errorf("%w: %w", hyper.ErrInvalid, err)
	}
	if err != nil {
		return err
	}
	return res.Body.Close()
}

// receive takes the state of a machine that another host sends.
func (h *host) receive(w http.ResponseWriter, r *http.Request) {
	err := h.agent.Receive(r.Context(), peer.Caller(r.Context()).Name, r.PathValue("id"), r.Body)
	if err != nil { // in full: whoever reads it is the cloud's operator
		code := peer.Unreachable
		if errors.Is(err, hyper.ErrInvalid) {
			code = refused
		}
		peer.ServeError(w, r, peer.Errorf(http.StatusConflict, code, "%s", err))
	}
}

// moveHandler is what other nodes of the zone may ask of this one.
func (h *host) moveHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+plan.MovePath+"{id}", h.receive)
	return mux
}

// neighbour returns a client of another node or a head of the zone.
func (r *remote) neighbour(_ context.Context, name string) (*peer.Client, error) {
	hosts := r.host.agent.Hosts()
	zone := r.creds.Identity().Zone
	switch at := hosts.Hosts[name]; {
	case at.Zone == zone && hosts.IsHead(name):
		return r.headClient(name, at)
	case at.Zone != zone || at.Addr == "":
		return nil, fmt.Errorf("the address of %s is not known yet", name)
	default:
		return r.shared(at.Addr, peer.Identity{Role: peer.Node, Name: name, Zone: zone}), nil
	}
}
