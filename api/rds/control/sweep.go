package control

import (
	"cmp"
	"context"
	"math"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/base/clock"
	"eucad/store/module/deletion"
	"eucad/store/module/rds"
	"eucad/store/object"
)

const (
	sweepRest  = 10 * time.Second
	sweepBatch = 500
)

// sweepLogs deletes the pieces that no snapshot needs, daily and when controllers have deleted snapshots.
func (m *Manager) sweepLogs(ctx context.Context) {
	for m.wait(ctx, rds.Day, m.sweep) {
		err := m.DB.Sweep(ctx, deletion.Gated(m.DB, m.sweepChains))
		if ctx.Err() == nil {
			m.DB.Troubles().Note("the expiry of databases' archived logs", err, "")
			clock.Sleep(ctx, m.DB.Clock(), sweepRest)
		}
	}
}

// sweepChains visits each chain in the folder. It looks for a chain's row only after it has seen a piece.
func (m *Manager) sweepChains(ctx context.Context) (failure error) {
	for after := ""; ; {
		var parts []string
		err := m.logs.Scan(ctx, "", after, func(v object.Version) bool {
			parts = strings.Split(v.Name, "/")
			return false
		})
		if err != nil || len(parts) < 3 {
			return cmp.Or(failure, err)
		}
		failure = cmp.Or(failure, m.sweepChain(ctx, parts[0], parts[1], parts[2]))
		after = chainPrefix(parts[0], parts[1], parts[2]) + "~"
	}
}

func (m *Manager) sweepChain(ctx context.Context, account, database, chain string) error {
	var keep uint64
	err := m.DB.Read(ctx, func(rx store.Rx) (err error) {
		keep, err = firstNeeded(ctx, rx, account, database, chain)
		return err
	})
	for prefix := chainPrefix(account, database, chain); err == nil; {
		var names []string
		var freed int64
		err = m.logs.Scan(ctx, prefix, prefix, func(v object.Version) bool {
			if pieceNumber(v.Name) >= keep {
				return false
			}
			names, freed = append(names, v.Name), freed+v.Size
			return len(names) < sweepBatch
		})
		if err != nil || len(names) == 0 {
			break
		}
		if err = m.logs.DeleteAll(ctx, names); err != nil {
			break
		}
		err = m.DB.Write(ctx, func(tx store.Tx) error {
			d, ok, err := rds.Databases.Find(ctx, tx, database)
			if !ok {
				return err
			}
			d.Log.Bytes = max(0, d.Log.Bytes-freed)
			return d.Put(ctx, tx)
		})
	}
	return err
}

// firstNeeded returns the number of a chain's first piece that must stay.
func firstNeeded(ctx context.Context, rx store.Rx, account, database, chain string) (uint64, error) {
	d, _, err1 := rds.Databases.Find(ctx, rx, database)
	snapshots, err2 := rds.SnapshotsOf(account, database).All(ctx, rx)
	owner, _, err3 := store.Accounts.Find(ctx, rx, account)
	first := uint64(math.MaxUint64)
	if owner.Held { // its records may be older than its log
		first = 0
	}
	if d.Log.Chain == chain {
		first = min(first, max(d.Log.Pieces, 1)-1) // it says where the log goes on
	}
	for _, s := range snapshots {
		if s.Chain == chain && !s.IsManual() {
			first = min(first, s.Piece)
		}
	}
	return first, cmp.Or(err1, err2, err3)
}
