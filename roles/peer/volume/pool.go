package volume

import (
	"context"
	"errors"
	"net/http"

	"eucad/store/block"
)

// Pools is the part of a Server that concerns single pools, which are named by their IDs; "" is the server's first. See
// block.Pool and block.Server.Move. With Ceph or an older version, its methods may return errors.ErrUnsupported.
type Pools interface {
	PoolSpace(ctx context.Context, pool string) (used, total int64, err error)
	Usage(ctx context.Context, pool string) (block.Usage, error)
	Restrict(ctx context.Context, pool string, r block.Restriction) error
	Move(ctx context.Context, id string, o block.MoveOrder) (block.MoveStatus, error)
}

var _, _ Pools = Here{}, There{}

// AsPools returns errors.ErrUnsupported for a simulated server.
func AsPools(s Server) (Pools, error) {
	if shared, ok := s.(Shared); ok {
		p, err := AsPools(shared.Member)
		return sharedPools{p, shared}, err
	}
	if p, ok := s.(Pools); ok {
		return p, nil
	}
	return nil, errors.ErrUnsupported
}

// PoolSpace is Space for one pool, or with "" for all.
func PoolSpace(ctx context.Context, s Server, pool string) (used, total int64, err error) {
	if pool == "" {
		return Space(ctx, s)
	}
	p, err := AsPools(s)
	if err != nil {
		return 0, 0, err
	}
	return p.PoolSpace(ctx, pool)
}

type sharedPools struct {
	Pools
	server Shared
}

// Move implements Pools.
func (p sharedPools) Move(ctx context.Context, id string, o block.MoveOrder) (status block.MoveStatus, err error) {
	err = p.server.with(ctx, func() (err error) {
		status, err = p.Pools.Move(ctx, id, o)
		return err
	}, id)
	return status, err
}

// PoolSpace implements Pools.
func (h Here) PoolSpace(ctx context.Context, pool string) (used, total int64, _ error) {
	p, err := h.Pool(pool)
	if err != nil {
		return 0, 0, err
	}
	return p.Space(ctx)
}

// Usage implements Pools.
func (h Here) Usage(ctx context.Context, pool string) (block.Usage, error) {
	p, err := h.Pool(pool)
	if err != nil {
		return block.Usage{}, err
	}
	return p.Usage(ctx)
}

// Restrict implements Pools.
func (h Here) Restrict(ctx context.Context, pool string, r block.Restriction) error {
	p, err := h.Pool(pool)
	if err != nil {
		return err
	}
	return p.Restrict(ctx, r)
}

// PoolSpace implements Pools.
func (c There) PoolSpace(ctx context.Context, pool string) (used, total int64, _ error) {
	a, err := c.do(ctx, "space", task{Pool: pool})
	return a.Used, a.Total, err
}

// Usage implements Pools.
func (c There) Usage(ctx context.Context, pool string) (block.Usage, error) {
	a, err := c.do(ctx, "usage", task{Pool: pool})
	return a.Usage, unsupported(err)
}

// Restrict implements Pools.
func (c There) Restrict(ctx context.Context, pool string, r block.Restriction) error {
	_, err := c.do(ctx, "restrict", task{Pool: pool, Restriction: r})
	return unsupported(err)
}

// Move implements Pools.
func (c There) Move(ctx context.Context, id string, o block.MoveOrder) (block.MoveStatus, error) {
	a, err := c.do(ctx, "move", task{ID: id, Order: o})
	return a.Move, unsupported(err)
}

// ChoosePool implements Cloud.
func (c Snapshots) ChoosePool(ctx context.Context, volume string) (pool string, err error) {
	err = c.Call(ctx, http.MethodPost, SnapshotPath+"choose-pool", volume, &pool)
	if errors.Is(unsupported(err), errors.ErrUnsupported) { // a front end of version 0.11.0 knows only the first
		return "", nil
	}
	return pool, decoded(err)
}
