package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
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
	return listBound(ctx, db, zone, func() (block.Listing, error) { return volume.List(ctx, s) })
}

func listBound(
	ctx context.Context, db *store.DB, zone string, list func() (block.Listing, error),
) (block.Listing, error) {
	for again := true; ; again = false {
		l, err := list()
		if err == nil {
			err = identity.Pool(zone, l).Bind(ctx, db)
		}
		if err == nil {
			return l, nil
		}
		if !again || !identity.IsMismatch(err) { // the zone's only volume may be newer than the first listing
			return block.Listing{}, err
		}
	}
}

// AcceptPool binds a zone to the pool that its server has now, and returns what becomes of the volumes that it lacks.
func AcceptPool(ctx context.Context, db *store.DB, zone string, s volume.Server) (lines []string, err error) {
	l, err := volume.List(ctx, s)
	if err != nil {
		return nil, err
	}
	pool := identity.Pool(zone, l)
	err = db.Write(ctx, func(tx store.Tx) (err error) {
		if err := pool.Verify(ctx, tx.Rx); !identity.IsMismatch(err) {
			return cmp.Or(err, identity.ErrNotRefused)
		}
		if lines, err = describeLosses(ctx, tx.Rx, zone, byID(l)); err != nil {
			return err
		}
		return errors.Join(pool.Accept(ctx, tx), identity.RecordLoss(ctx, tx), admitServers(ctx, tx, zone, l.ID),
			tx.Audit(ctx))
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
		if l.ID == id || l.ID == "" { // version 0.10.0 shows its pool only when it registers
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
		_, _, err = k.list(ctx, zone)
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
