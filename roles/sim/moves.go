package sim

import (
	"context"
	"errors"
	"io"

	"eucad/hyper"
	"eucad/hyper/sim"
	"eucad/roles/node"
	"eucad/roles/peer/volume"
	"eucad/roles/plan"
)

// moves have machines of a host go on on others, which it reaches as it does its head.
type moves struct{ *Host }

var _ node.Moves = moves{}

// way returns the volume server of a disk, if the host reaches it.
func (m moves) way(d hyper.Disk) (volume.Server, error) {
	if m.server != nil {
		server, err := m.serverOf(d)
		if err != nil {
			return nil, err
		}
		return server.shared(), nil
	}
	if m.alone.Load() || m.c.head(m.Zone) == nil {
		return nil, plan.ErrNoHead
	}
	return m.c.Volumes, nil
}

// Lend lets another host read a disk.
func (m moves) Lend(ctx context.Context, d hyper.Disk, to, ticket string) (mine bool, err error) {
	s, err := m.way(d)
	if err != nil {
		return false, err
	}
	err = s.Lend(ctx, d.ID, m.Name, d.Epoch, to, ticket)
	if errors.Is(err, sim.ErrFenced) {
		return false, nil
	}
	return err == nil, err
}

// Pass gives the lease on a disk to whom it is lent.
func (m moves) Pass(ctx context.Context, d hyper.Disk, ticket string) error {
	s, err := m.way(d)
	if err != nil {
		return err
	}
	err = s.Pass(ctx, d.ID, m.Name, d.Epoch, ticket)
	if errors.Is(err, sim.ErrFenced) {
		return nil
	}
	return err
}

// Send has another host receive the state of a machine.
func (m moves) Send(ctx context.Context, to, id string, state io.Reader) error {
	other := m.c.Host(to)
	if other == nil || other.alone.Load() || m.alone.Load() {
		return errNoWay
	}
	a := other.Agent()
	if a == nil {
		return errNoWay
	}
	return a.Receive(ctx, m.Name, id, state)
}
