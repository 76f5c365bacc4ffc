// Package upkeep connects a database of store/traffic to the store and the object store. It records that the database
// exists, archives its chunks, deletes the rows of deleted accounts and returns free space. It does nothing until the
// database is first used.
package upkeep

import (
	"cmp"
	"context"
	"path/filepath"
	"sync"
	"time"

	"eucad/roles/config"
	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/backup/identity"
	"eucad/store/base/clock"
	"eucad/store/module/deletion"
	"eucad/store/object"
	"eucad/store/sql/postgres"
	"eucad/store/traffic"
)

const (
	passEvery  = 5 * time.Minute
	sweepEvery = 24 * time.Hour
)

// A Keeper maintains one database.
type Keeper struct {
	DB *traffic.DB

	store    *store.DB
	wake     loop.Signal
	recorded bool // the store knows that the database exists
	swept    time.Time

	mu       sync.Mutex
	deleting map[string]time.Time // when each account's rows were deleted; zero until then
}

// Open opens a database. It fails only if the store does.
func Open(
	ctx context.Context, l traffic.Layout, cfg config.Config, term *postgres.Term, db *store.DB, objects *object.Store,
) (*Keeper, error) {
	k := &Keeper{store: db, wake: make(loop.Signal, 1), deleting: map[string]time.Time{}}
	accounts := map[string]bool{}
	err := db.Read(ctx, func(rx store.Rx) error {
		all, err := store.Accounts.All(ctx, rx)
		if err != nil {
			return err
		}
		for _, a := range all {
			accounts[a.ID] = true
		}
		created, err := rx.Setting(ctx, l.Name.Setting())
		k.recorded = created != ""
		return err
	})
	if err != nil {
		return nil, err
	}
	chunks := archive{Folder: objects.Folder(string(l.Name)), objects: objects, name: l.Name}
	if cfg.Objects == "" {
		chunks.dir = filepath.Join(cfg.Dir, "objects")
	}
	k.DB = traffic.Open(l, traffic.Options{Dir: cfg.Dir, Term: term, Clock: db.Clock(), Troubles: db.Troubles(),
		Limit: cfg.TrafficLimit, Created: k.recorded, Archive: chunks, Wake: k.wake,
		Cloud: identity.Cloud(backup.Databases(cfg.Dir).Store), HasAccount: func(id string) bool { return accounts[id] }})
	return k, nil
}

// Run maintains the database until ctx ends. It calls emptied when Blocker has released an account.
func (k *Keeper) Run(ctx context.Context, emptied func()) error {
	if !k.DB.Exists() {
		select {
		case <-k.wake:
		case <-ctx.Done():
			return nil
		}
	}
	return loop.New(k.store.Clock(), k.store.Troubles(), string(k.DB.Name)+" upkeep", passEvery,
		func(ctx context.Context) error {
			// Each step runs even if an earlier one fails, because it may free the space that the others lack.
			err := cmp.Or(k.deleteAccounts(ctx, emptied), k.store.Sweep(ctx, k.DB.PurgeChunks), k.record(ctx), k.sweep(ctx),
				k.DB.ArchiveChunks(ctx), k.DB.Trim(ctx), k.DB.ReportSetAside(ctx))
			if !k.DB.Up() { // it has reported the cause
				return nil
			}
			return err
		}).WakeOn(k.wake).Run(ctx)
}

// record lets later starts tell a lost database from one that was never used.
func (k *Keeper) record(ctx context.Context) error {
	if k.recorded {
		return nil
	}
	err := k.DB.Read(ctx, func(traffic.Rx) error { return nil }) // a crash may have left a file without tables
	if err == nil {
		err = k.store.Write(ctx, func(tx store.Tx) error { return tx.PutSetting(ctx, k.DB.Name.Setting(), "created") })
	}
	k.recorded = err == nil
	return err
}

// sweep deletes what a restore has left without an owner, once the pause after it is over.
func (k *Keeper) sweep(ctx context.Context) error {
	if !k.swept.IsZero() && clock.Since(k.store.Clock(), k.swept) < sweepEvery {
		return nil
	}
	return deletion.Gated(k.store, func(ctx context.Context) error {
		err := k.sweepAccounts(ctx)
		if err == nil {
			k.swept = k.store.Clock().Now()
		}
		return err
	})(ctx)
}
