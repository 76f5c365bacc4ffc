package storage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/block"
	"eucad/store/cloud"
	"eucad/store/module/ec2"
)

// A move brings a group of volumes to one server.
type move struct {
	volumes []cloud.Volume
	to      string
}

// balance moves the volumes of a zone that are not at their best server.
func (r router) balance(ctx context.Context, up map[string]bool) error {
	var moves []move
	err := r.pools.db.Read(ctx, func(rx store.Rx) (err error) {
		moves, err = r.planMoves(ctx, rx, up)
		return err
	})
	if err != nil {
		return err
	}
	var mu sync.Mutex
	wrong := map[string]error{}
	var g errgroup.Group
	g.SetLimit(askMost)
	for _, m := range moves {
		g.Go(func() error {
			if err := r.move(ctx, m); err != nil && !errors.Is(err, block.ErrBusy) && ctx.Err() == nil {
				mu.Lock()
				defer mu.Unlock()
				wrong[m.volumes[0].ID] = err
			}
			return nil
		})
	}
	err = g.Wait()
	r.pools.db.Troubles().Among("zone "+r.zone+": the move of volume ", wrong, "check the log of the named host")
	r.tidy(ctx)
	return err
}

// planMoves returns the moves that are due. One whose volumes stay only ends an interrupted handover.
func (r router) planMoves(ctx context.Context, rx store.Rx, up map[string]bool) (moves []move, _ error) {
	all, err := ec2.VolumesServedIn(ctx, rx, r.zone)
	if err != nil {
		return nil, err
	}
	snapshots, err := ec2.SnapshotsAtWork(ctx, rx)
	if err != nil {
		return nil, err
	}
	s := servers{pool: r.pool, up: up, down: map[string]bool{}, drained: map[string]bool{}, load: map[string]int{}}
	if s.set, err = ec2.PoolsOf(ctx, rx, r.zone); err != nil {
		return nil, err
	}
	for _, host := range r.pool.Servers {
		n, _, err := ec2.Nodes.Find(ctx, rx, host)
		if err != nil {
			return nil, err
		}
		s.down[host], s.drained[host] = r.isDown(host), n.Drain != ""
	}
	for _, v := range all {
		s.load[r.pool.ServerOf(&v)]++
	}
	for _, group := range groups(all) {
		to := s.choose(group)
		away := slices.DeleteFunc(slices.Clone(group), func(v cloud.Volume) bool { return r.pool.ServerOf(&v) == to })
		stays := to == "" || len(away) == 0
		if !stays {
			if stays, err = r.mustStay(ctx, rx, away, snapshots); err != nil {
				return nil, err
			}
		}
		if !stays {
			s.load[to] += len(away)
			moves = append(moves, move{away, to})
		}
		for _, v := range group {
			if v.NextServer != "" && (stays || r.pool.ServerOf(&v) == to) {
				moves = append(moves, move{volumes: []cloud.Volume{v}})
			}
		}
	}
	return moves, nil
}

// mustStay reports whether volumes have to wait at their server. A live one holds the state of their snapshots, moves
// and live migration, and the last copy of a data key whose KMS key is deleted. One that is down may still be serving
// its own guests, which keep their disks until they fail over.
func (r router) mustStay(ctx context.Context, rx store.Rx, all []cloud.Volume, pending []cloud.Snapshot) (bool, error) {
	var ownGuests, needed bool
	for _, v := range all {
		host := r.pool.ServerOf(&v)
		down := r.isDown(host)
		if !down && slices.ContainsFunc(pending, func(s cloud.Snapshot) bool { return s.VolumeID == v.ID && s.Frozen }) {
			return true, nil
		}
		if !down && v.Move != nil && v.Move.Started {
			return true, nil
		}
		if !down && len(v.Attachments()) > 0 {
			if deleted, err := ec2.KMSKeyIsDeleted(ctx, rx, v.KMSKey); err != nil || deleted {
				return deleted, err
			}
		}
		for _, a := range v.Attachments() {
			i, _, err := ec2.Instances.Find(ctx, rx, a.InstanceID)
			switch {
			case err != nil:
				return false, err
			case !down && i.Next() != "":
				return true, nil
			case !down && i.State == cloud.Running && a.Attachment == cloud.Attaching:
				return true, nil // QEMU reconnects only to a disk that it has once opened
			case !down || !i.Holds() || i.State == cloud.Stopped:
			case a.Holder == host && r.pool.Has(host) && !a.Forced:
				ownGuests = true
			default:
				needed = true
			}
		}
	}
	return ownGuests && !needed, nil
}

// move has the old servers release volumes, and then assigns them to the new one. NextServer keeps an old server from
// taking a volume again when its guest reconnects.
func (r router) move(ctx context.Context, m move) error {
	stay := func(tx store.Tx, v cloud.Volume) error {
		v.NextServer = ""
		return ec2.Volumes.Put(ctx, tx, v)
	}
	if m.to == "" {
		return r.update(ctx, m.volumes, stay)
	}
	if err := r.prefetch(ctx, m); err != nil {
		// After an interrupted handover, no server could take them until this succeeds.
		if slices.ContainsFunc(m.volumes, func(v cloud.Volume) bool { return v.NextServer != "" }) {
			err = errors.Join(err, r.update(ctx, m.volumes, stay))
		}
		return err
	}
	release := map[string][]string{}
	err := r.update(ctx, m.volumes, func(tx store.Tx, v cloud.Volume) error {
		if v.Server != "" && !r.isDown(v.Server) {
			release[v.Server] = append(release[v.Server], v.ID)
		}
		v.NextServer = m.to
		return ec2.Volumes.Put(ctx, tx, v)
	})
	if err != nil {
		return err
	}
	for _, host := range slices.Sorted(maps.Keys(release)) {
		if err := r.release(ctx, host, release[host]); err != nil {
			return errors.Join(err, r.update(ctx, m.volumes, stay))
		}
	}
	r.pools.setTidied(r.zone, false)
	return r.update(ctx, m.volumes, func(tx store.Tx, v cloud.Volume) error {
		slog.Info("volume moves to another server", "volume", v.ID, "node", m.to, "from", v.Server)
		r.meterFailover(tx, &v)
		return setServer(ctx, tx, v, m.to)
	})
}

// prefetch makes sure that the new server can get the bases of volumes that still have a choice.
func (r router) prefetch(ctx context.Context, m move) error {
	return r.ask(ctx, m.to, askTime, func(ctx context.Context, s volume.Movable) error {
		for _, v := range m.volumes {
			if v.Content() == "" || v.State == cloud.VolumeDeleting || r.isDown(v.Server) {
				continue
			}
			if err := s.Prefetch(ctx, v.Content()); err != nil {
				return fmt.Errorf("it stays on %s, because %s cannot get its base: %w", v.Server, m.to, err)
			}
		}
		return nil
	})
}

func (r router) release(ctx context.Context, host string, ids []string) error {
	err := r.ask(ctx, host, askTime, func(ctx context.Context, s volume.Movable) error { return s.Release(ctx, ids) })
	if err != nil {
		return fmt.Errorf("%s does not release it: %w", host, err)
	}
	return nil
}

// update calls f with the current rows of those volumes that still exist, in one transaction.
func (r router) update(ctx context.Context, all []cloud.Volume, f func(store.Tx, cloud.Volume) error) error {
	return r.pools.db.Write(ctx, func(tx store.Tx) error {
		for _, was := range all {
			v, ok, err := ec2.Volumes.Find(ctx, tx, was.ID)
			if err == nil && ok {
				err = f(tx, v)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}

// setTidied notes whether tidy has nothing to do in a zone, and returns what was noted before.
func (p *Pools) setTidied(zone string, tidied bool) (was bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	was, p.tidied[zone] = p.tidied[zone], tidied
	return was
}

// tidy has servers take their volumes that nobody has used since the move, which fences the previous server. It also
// has a server that has returned drop the volumes that it lost. What does not fit into one pass is left for the next.
func (r router) tidy(ctx context.Context) {
	if r.pools.setTidied(r.zone, true) {
		return
	}
	ctx, cancel := r.pools.db.Clock().WithTimeout(ctx, routine)
	defer cancel()
	if err := r.tryTidy(ctx); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		r.pools.setTidied(r.zone, false)
		slog.Debug("not all volume servers match their assignments yet", "zone", r.zone, "err", err)
	}
}

func (r router) tryTidy(ctx context.Context) error {
	found, err := r.inventory(ctx)
	if err != nil {
		return err
	}
	var rows []cloud.Volume
	err = r.pools.db.Read(ctx, func(rx store.Rx) (err error) {
		rows, err = ec2.VolumesServedIn(ctx, rx, r.zone)
		return err
	})
	if err != nil {
		return err
	}
	takenBy := map[string][]string{}
	for n, l := range found.listings {
		for _, i := range l.Volumes {
			takenBy[i.ID] = append(takenBy[i.ID], found.hosts[n])
		}
	}
	var g errgroup.Group
	g.SetLimit(askMost)
	for _, v := range rows {
		hosts := takenBy[v.ID]
		if r.isDown(v.Server) || v.MayCreate() || v.AtWork() || slices.Equal(hosts, []string{v.Server}) {
			continue
		}
		g.Go(func() (err error) {
			for _, host := range hosts {
				if host != v.Server {
					err = errors.Join(err, r.release(ctx, host, []string{v.ID}))
				}
			}
			if err != nil {
				return err
			}
			return r.ask(ctx, v.Server, askTime, func(ctx context.Context, s volume.Movable) error {
				return s.Acquire(ctx, v.ID)
			})
		})
	}
	return g.Wait()
}
