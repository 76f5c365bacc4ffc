package storage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"eucad/hyper"
	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A router is a zone's shared pool as one volume.Server.
type router struct {
	pools *Pools
	zone  string
	pool  cloud.VolumePool
}

// to calls f with the server of some volumes or leases, which must all have the same one.
func (r router) to(ctx context.Context, f func(volume.Server) error, leases ...string) error {
	var host string
	for n, lease := range leases {
		id, _, _ := strings.Cut(lease, "/")
		next, err := r.hostOf(ctx, id)
		if err != nil {
			return err
		}
		if r.isDown(next) || n > 0 && next != host {
			r.pools.pass.Wake()
			return fmt.Errorf("%s is waiting to move from its volume server on %s", id, next)
		}
		host = next
	}
	s, err := r.server(ctx, host)
	if err != nil {
		return err
	}
	return f(s)
}

// hostOf returns the server of a volume. For an orphan that is the one that has it, or else any.
func (r router) hostOf(ctx context.Context, id string) (string, error) {
	v, ok, err := r.row(ctx, id)
	if err != nil || ok {
		return r.pool.ServerOf(&v), err
	}
	found, err := r.inventory(ctx)
	if err != nil {
		return "", err
	}
	if held, ok := found.taken[id]; ok {
		return held.host, nil
	}
	return found.hosts[found.untaken[id]], nil
}

func (r router) row(ctx context.Context, id string) (v cloud.Volume, ok bool, err error) {
	err = r.pools.db.Read(ctx, func(rx store.Rx) (err error) {
		v, ok, err = ec2.Volumes.Find(ctx, rx, id)
		return err
	})
	return v, ok, err
}

// each calls f with all servers that are not down, at once, and returns their hosts and results.
func each[T any](ctx context.Context, r router, f func(volume.Movable) (T, error)) ([]string, []T, error) {
	hosts := slices.DeleteFunc(slices.Clone(r.pool.Servers), r.isDown)
	if len(hosts) == 0 {
		return nil, nil, fmt.Errorf("no volume server of zone %s answers", r.zone)
	}
	results := make([]T, len(hosts))
	var g errgroup.Group
	g.SetLimit(askMost)
	for n, host := range hosts {
		g.Go(func() error {
			s, err := r.server(ctx, host)
			if err == nil {
				results[n], err = f(s)
			}
			if err != nil && err != errors.ErrUnsupported { // which the simulator's callers compare
				err = fmt.Errorf("the volume server on %s: %w", host, err)
			}
			return err
		})
	}
	return hosts, results, g.Wait()
}

// An inventory is what the servers of a pool have.
type inventory struct {
	hosts    []string
	listings []block.Listing // of hosts
	taken    map[string]takenVolume
	untaken  map[string]int // volumes that no live server has, and the index of a host that sees each
}

type takenVolume struct {
	block.Info
	host string
}

func (r router) inventory(ctx context.Context) (found inventory, err error) {
	found.hosts, found.listings, err = each(ctx, r, func(s volume.Movable) (block.Listing, error) {
		return volume.ListTaken(ctx, s)
	})
	if err != nil {
		return found, err
	}
	found.taken = map[string]takenVolume{}
	found.untaken = map[string]int{}
	for n, l := range found.listings {
		for _, i := range l.Volumes {
			was, ok := found.taken[i.ID]
			if i.Pool = l.PoolOf(i); !ok || isNewer(i, was.Info) {
				found.taken[i.ID] = takenVolume{i, found.hosts[n]}
			}
		}
		for _, id := range l.Others {
			if at, ok := found.untaken[id]; !ok || len(l.Pools) > len(found.listings[at].Pools) {
				found.untaken[id] = n
			}
		}
	}
	maps.DeleteFunc(found.untaken, func(id string, _ int) bool { return found.taken[id].ID != "" })
	return found, nil
}

// isNewer compares what two servers say of a volume. A copy in a directory has no epoch, but no other server either.
func isNewer(a, b block.Info) bool {
	inDirectory := func(i block.Info) bool { return i.Size > 0 && i.ServerEpoch == 0 }
	if inDirectory(a) != inDirectory(b) {
		return inDirectory(a)
	}
	return a.ServerEpoch > b.ServerEpoch
}

// list returns the pool's volumes. describe supplies those that no live server has, or an Info without an ID.
func (r router) list(ctx context.Context, describe func(host, id string) (block.Info, error)) (block.Listing, error) {
	found, err := r.inventory(ctx)
	if err != nil {
		return block.Listing{}, err
	}
	l := block.Listing{ID: r.poolID(found.listings), MaxSize: found.listings[0].MaxSize}
	set, err := readPoolSet(ctx, r.pools.db, r.zone)
	if err != nil {
		return block.Listing{}, err
	}
	l.Pools = found.pools(l.ID, set)
	for _, v := range found.taken {
		l.Volumes = append(l.Volumes, v.Info)
	}
	for _, id := range slices.Sorted(maps.Keys(found.untaken)) {
		at := found.untaken[id]
		i, err := describe(found.hosts[at], id)
		if err != nil {
			return block.Listing{}, err
		}
		if i.Pool = found.listings[at].PoolOf(i); i.ID != "" {
			l.Volumes = append(l.Volumes, i)
		}
	}
	slices.SortFunc(l.Volumes, func(a, b block.Info) int { return strings.Compare(a.ID, b.ID) })
	return l, nil
}

// List returns all volumes of the pool.
func (r router) List(ctx context.Context) (block.Listing, error) {
	return r.list(ctx, func(host, id string) (i block.Info, err error) {
		err = r.ask(ctx, host, askTime, func(ctx context.Context, s volume.Movable) (err error) {
			i, err = s.Describe(ctx, id)
			return err
		})
		if i.Size == 0 && i.Damaged == "" {
			i.ID = ""
		}
		return i, err
	})
}

// existing is List for the survey, which needs only to know which of the recorded volumes exist.
func (r router) existing(ctx context.Context) (block.Listing, error) {
	var unknown []string
	l, err := r.list(ctx, func(_, id string) (block.Info, error) {
		v, ok, err := r.row(ctx, id)
		if !ok {
			unknown = append(unknown, id)
		}
		if !ok || v.MayCreate() { // its image may be incomplete
			id = ""
		}
		return block.Info{ID: id}, err
	})
	l.Others = unknown
	return l, err
}

// Keeps implements volume.Server. It also finds the bases of volumes whose server is down.
func (r router) Keeps(ctx context.Context, snapshot string) (bool, error) {
	_, kept, err := each(ctx, r, func(s volume.Movable) (bool, error) { return s.Keeps(ctx, snapshot) })
	if err != nil || slices.Contains(kept, true) {
		return true, err
	}
	return isBase(ctx, r, snapshot)
}

// isBase reports whether any volume of a shared pool was made from a snapshot, also one that no server has taken.
func isBase(ctx context.Context, s volume.Server, snapshot string) (bool, error) {
	l, err := volume.List(ctx, s)
	if errors.Is(err, errors.ErrUnsupported) {
		return false, nil
	}
	return slices.ContainsFunc(l.Volumes, func(i block.Info) bool { return i.Base == snapshot || i.Unreadable }), err
}

// Stalled implements volume.Server.
func (r router) Stalled(ctx context.Context) ([]string, error) {
	_, all, err := each(ctx, r, func(s volume.Movable) ([]string, error) { return s.Stalled(ctx) })
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(all...)))), err
}

// Stalls returns those of all servers that are not down; see volume.StallsOf.
func (r router) Stalls(ctx context.Context) (volume.Stalls, error) {
	hosts, answers, err := each(ctx, r, func(s volume.Movable) (volume.Stalls, error) { return volume.StallsOf(ctx, s) })
	all := volume.Stalls{Volumes: map[string]block.StallCause{}}
	for n, a := range answers {
		maps.Copy(all.Volumes, a.Volumes)
		for _, g := range a.Gaps {
			g.Host = hosts[n]
			all.Gaps = append(all.Gaps, g)
		}
	}
	return all, err
}

// Space returns that of the pool, which any of its servers can measure.
func (r router) Space(ctx context.Context) (used, total int64, err error) {
	at := slices.IndexFunc(r.pool.Servers, func(host string) bool { return !r.isDown(host) })
	if at < 0 {
		return 0, 0, fmt.Errorf("no volume server of zone %s answers", r.zone)
	}
	s, err := r.server(ctx, r.pool.Servers[at])
	if err != nil {
		return 0, 0, err
	}
	return volume.Space(ctx, s)
}

// Make implements volume.Server.
func (r router) Make(ctx context.Context, d hyper.Disk) error {
	return r.to(ctx, func(s volume.Server) error { return s.Make(ctx, d) }, d.ID)
}

// Delete implements volume.Server.
func (r router) Delete(ctx context.Context, id string) error {
	return r.to(ctx, func(s volume.Server) error { return s.Delete(ctx, id) }, id)
}

// Fence implements volume.Server.
func (r router) Fence(ctx context.Context, lease, holder string, epoch uint64) error {
	return r.to(ctx, func(s volume.Server) error { return s.Fence(ctx, lease, holder, epoch) }, lease)
}

// Lend implements volume.Server.
func (r router) Lend(ctx context.Context, id, host string, epoch uint64, to, ticket string) error {
	return r.to(ctx, func(s volume.Server) error { return s.Lend(ctx, id, host, epoch, to, ticket) }, id)
}

// Pass implements volume.Server.
func (r router) Pass(ctx context.Context, id, host string, epoch uint64, ticket string) error {
	return r.to(ctx, func(s volume.Server) error { return s.Pass(ctx, id, host, epoch, ticket) }, id)
}

// Serve implements volume.Server.
func (r router) Serve(ctx context.Context, c net.Conn, host string, d hyper.Disk) error {
	return r.to(ctx, func(s volume.Server) error { return s.Serve(ctx, c, host, d) }, d.ID)
}

// Freeze implements volume.Server.
func (r router) Freeze(ctx context.Context, all map[string]string) error {
	return r.to(ctx, func(s volume.Server) error { return s.Freeze(ctx, all) }, slices.Sorted(maps.Keys(all))...)
}

// Progress implements volume.Server.
func (r router) Progress(ctx context.Context, id, snapshot string) (done, total int64, err error) {
	err = r.to(ctx, func(s volume.Server) (err error) {
		done, total, err = s.Progress(ctx, id, snapshot)
		return err
	}, id)
	return done, total, err
}

// Verify reads a part of a volume.
func (r router) Verify(ctx context.Context, id string, offset int64) (next int64, err error) {
	err = r.to(ctx, func(s volume.Server) (err error) {
		next, err = volume.Verify(ctx, s, id, offset)
		return err
	}, id)
	return next, err
}

// VolumeKey returns the key of an encrypted volume.
func (r router) VolumeKey(ctx context.Context, id string) (key []byte, err error) {
	err = r.to(ctx, func(s volume.Server) (err error) {
		key, err = volume.Key(ctx, s, id)
		return err
	}, id)
	return key, err
}
