package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"eucad/roles/peer/volume"
	"eucad/store"
	"eucad/store/backup/identity"
	"eucad/store/block"
	"eucad/store/module/ec2"
)

// ListPool is volume.List for callers that draw conclusions from what a zone's pool has or lacks. It returns an
// *identity.Mismatch, and no volumes, if the server has another pool than the zone's.
func ListPool(ctx context.Context, db *store.DB, zone string, s volume.Server) (block.Listing, error) {
	view, err := listBound(ctx, db, zone, s, volume.List)
	if err := cmp.Or(err, view.incomplete()); err != nil {
		return block.Listing{}, err
	}
	return view.Listing, nil
}

// listBound lists the pools of a zone, checks that they are its own, and records them.
func listBound(ctx context.Context, db *store.DB, zone string, s volume.Server,
	list func(context.Context, volume.Server) (block.Listing, error)) (poolView, error) {
	for again := true; ; again, list = false, volume.List {
		l, err := list(ctx, s)
		if err != nil {
			return poolView{}, err
		}
		c := poolChange{server: s}
		err = db.Read(ctx, func(rx store.Rx) (err error) {
			c.poolView, err = newView(ctx, rx, zone, l)
			return err
		})
		if err == nil {
			err = identity.Pool(zone, c.Listing).Bind(ctx, db)
		}
		if err == nil {
			err = c.record(ctx, db)
			return c.poolView, err
		}
		// The zone's only volume may be newer than the first listing, or only its metadata shows that it has moved.
		if !again || !identity.IsMismatch(err) {
			return poolView{}, err
		}
	}
}

// newView gives a listing of several pools the ID of the one that best proves whose they are.
func newView(ctx context.Context, rx store.Rx, zone string, l block.Listing) (poolView, error) {
	set, err := ec2.PoolsOf(ctx, rx, zone)
	view := poolView{l, set}
	if err != nil || len(l.Pools) < 2 {
		return view, err
	}
	bound, err := identity.BoundPool(ctx, rx, zone)
	ids := []string{bound}
	for _, p := range set.Pools {
		ids = append(ids, p.ID)
	}
	if at := slices.IndexFunc(l.Volumes, func(i block.Info) bool { return i.Moves > 0 }); at >= 0 {
		ids = append(ids, l.Volumes[at].Pool)
	}
	ids = append(ids, l.Pools[0].ID)
	view.ID = ids[slices.IndexFunc(ids, view.lists)]
	return view, err
}

// AcceptPool binds a zone to the pool that its server has now, and returns what becomes of the volumes that it lacks.
func AcceptPool(ctx context.Context, db *store.DB, zone string, s volume.Server) (lines []string, err error) {
	l, err := volume.List(ctx, s)
	if err != nil {
		return nil, err
	}
	err = db.Write(ctx, func(tx store.Tx) error {
		view, err := newView(ctx, tx.Rx, zone, l)
		if err != nil {
			return err
		}
		pool, change := identity.Pool(zone, view.Listing), poolChange{poolView: view, server: s}
		if _, err := change.compute(ctx, tx.Rx); err != nil {
			return err
		}
		if err := cmp.Or(pool.Verify(ctx, tx.Rx), change.incomplete()); !identity.IsMismatch(err) {
			return cmp.Or(err, identity.ErrNotRefused)
		}
		change.accept = true
		if lines, err = describeLosses(ctx, tx.Rx, zone, byID(l)); err != nil {
			return err
		}
		return errors.Join(pool.Accept(ctx, tx), identity.RecordLoss(ctx, tx), admitServers(ctx, tx, zone, l.ID),
			change.store(ctx, tx), tx.Audit(ctx))
	})
	return lines, err
}

func describeLosses(ctx context.Context, rx store.Rx, zone string, held map[string]block.Info) ([]string, error) {
	lines := []string{"zone " + zone + " now uses this volume pool"}
	rows, err := ec2.VolumesServedIn(ctx, rx, zone)
	for _, v := range rows {
		if _, ok := held[v.ID]; ok || damage(v, held) == nil {
			continue
		}
		switch s, ok, err := ec2.Snapshots.Find(ctx, rx, v.RestoreFrom); {
		case err != nil:
			return nil, err
		case ok:
			lines = append(lines, fmt.Sprintf("%s is recreated from %s, taken at %s", v.ID, s.ID,
				s.Created.Format(time.RFC3339)))
		default:
			lines = append(lines, v.ID+" stays impaired: delete it, or restore it from a backup")
		}
	}
	return lines, err
}

// admitServers lets hosts register with a zone's new pool in Ceph.
func admitServers(ctx context.Context, tx store.Tx, zone, id string) error {
	k, _, err := ec2.Clusters.Find(ctx, tx, zone)
	shared, inCeph := strings.CutPrefix(id, block.CephIDPrefix)
	pool := k.Pool()
	if err != nil || !inCeph || pool.Shared == "" {
		return err
	}
	pool.Shared, k.Volumes = shared, &pool
	return ec2.Clusters.Put(ctx, tx, k)
}

// poolID returns the ID of a shared pool. One server with a wrong --volumes does not make it another pool.
func (r router) poolID(listings []block.Listing) string {
	id := block.CephIDPrefix + r.pool.Shared
	for _, l := range listings {
		if l.ID == id {
			return id
		}
	}
	return listings[0].ID
}

// reportPool shows in eucad doctor whether a zone has its pool. err is the result of listing it.
func (k *Keeper) reportPool(zone string, err error) {
	what := "the volumes of zone " + zone
	if m, ok := errors.AsType[*identity.Mismatch](err); ok {
		k.db.Troubles().Set(what, errors.New(m.Cause), m.Fix)
	} else if err == nil {
		k.db.Troubles().Clear(what)
	}
}

// verifyAfterRestore returns an error if a restored cloud cannot see a zone's pool, which may hold volumes that the
// store does not know.
func (k *Keeper) verifyAfterRestore(ctx context.Context, zone string) error {
	var restored bool
	err := k.db.Read(ctx, func(rx store.Rx) (err error) {
		restored, err = rx.Restored(ctx)
		return err
	})
	if err == nil && restored {
		var view poolView
		if view, err = k.list(ctx, zone); err == nil {
			err = view.incomplete()
		}
	}
	if errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err
}

// impairAll marks the volumes of a zone without its pool as missing. It recreates none, and keeps the snapshots from
// which they would be recreated.
func (k *Keeper) impairAll(ctx context.Context, zone string) error {
	var ids []string
	err := k.db.Read(ctx, func(rx store.Rx) error {
		rows, err := ec2.VolumesServedIn(ctx, rx, zone)
		for _, v := range rows {
			if v.Missing.IsZero() && damage(v, nil) != nil {
				ids = append(ids, v.ID)
			}
		}
		return err
	})
	if err != nil || len(ids) == 0 {
		return err
	}
	return k.db.Write(ctx, func(tx store.Tx) error {
		for _, id := range ids {
			v, ok, err := ec2.Volumes.Find(ctx, tx, id)
			if err == nil && ok {
				v.Missing = tx.Now()
				err = ec2.Volumes.Put(ctx, tx, v)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
}
