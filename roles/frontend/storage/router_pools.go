package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"eucad/roles/peer/volume"
	"eucad/store/block"
	"eucad/store/module/ec2"
)

var _ volume.Pools = router{}

// pools merges the pools of the servers. One whose only pool is neither id nor in set has a wrong --volumes.
func (found inventory) pools(id string, set ec2.PoolSet) (all []block.PoolInfo) {
	for n, l := range found.listings {
		for _, p := range l.AllPools() {
			p.ID = cmp.Or(p.ID, id)
			if _, known := set.Find(p.ID); !known && p.ID != id && len(l.Pools) < 2 {
				continue
			}
			at := slices.IndexFunc(all, func(other block.PoolInfo) bool { return other.ID == p.ID })
			if at < 0 {
				at, all = len(all), append(all, p)
				all[at].Successors = map[string]string{}
			}
			maps.Copy(all[at].Successors, p.Successors)
			all[at].Location, all[at].Hosts = cmp.Or(all[at].Location, p.Location), append(all[at].Hosts, found.hosts[n])
		}
	}
	return all
}

// hostsWith returns the servers that answer and have a pool. "" is the zone's only one.
func (r router) hostsWith(ctx context.Context, pool string) ([]string, error) {
	set, err := readPoolSet(ctx, r.pools.db, r.zone)
	if err != nil {
		return nil, err
	}
	hosts := slices.DeleteFunc(slices.Clone(r.pool.Servers),
		func(host string) bool { return r.isDown(host) || !set.Reaches(host, pool) })
	if len(hosts) == 0 {
		return nil, fmt.Errorf("no volume server of zone %s that has the pool answers", r.zone)
	}
	return hosts, nil
}

// serverWith returns a server that has a pool.
func (r router) serverWith(ctx context.Context, pool string) (volume.Pools, error) {
	hosts, err := r.hostsWith(ctx, pool)
	if err != nil {
		return nil, err
	}
	return r.poolsOf(ctx, hosts[0])
}

func (r router) poolsOf(ctx context.Context, host string) (volume.Pools, error) {
	s, err := r.pools.dial(ctx, r.zone, host)
	if err != nil {
		return nil, err
	}
	return volume.AsPools(s)
}

// PoolSpace implements volume.Pools.
func (r router) PoolSpace(ctx context.Context, pool string) (used, total int64, _ error) {
	s, err := r.serverWith(ctx, pool)
	if err != nil {
		return 0, 0, err
	}
	return s.PoolSpace(ctx, pool)
}

// Usage implements volume.Pools.
func (r router) Usage(ctx context.Context, pool string) (block.Usage, error) {
	s, err := r.serverWith(ctx, pool)
	if err != nil {
		return block.Usage{}, err
	}
	return s.Usage(ctx, pool)
}

// Restrict implements volume.Pools. Any of the pool's servers may have the volumes.
func (r router) Restrict(ctx context.Context, pool string, restriction block.Restriction) error {
	hosts, err := r.hostsWith(ctx, pool)
	errs := make([]error, len(hosts))
	var all sync.WaitGroup
	for i, host := range hosts {
		all.Go(func() {
			s, err := r.poolsOf(ctx, host)
			if errs[i] = err; err == nil {
				errs[i] = s.Restrict(ctx, pool, restriction)
			}
		})
	}
	all.Wait()
	return cmp.Or(err, errors.Join(errs...))
}

// Move implements volume.Pools.
func (r router) Move(ctx context.Context, id string, o block.MoveOrder) (status block.MoveStatus, err error) {
	err = r.to(ctx, func(s volume.Server) error {
		p, err := volume.AsPools(s)
		if err == nil {
			status, err = p.Move(ctx, id, o)
		}
		return err
	}, id)
	return status, err
}
