// Package backups decides when a running cloud is backed up: its records after changes, and everything on a schedule.
// It takes the snapshots of a full backup, and remembers the last one. store/backup writes and reads the files.
package backups

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"runtime/debug"
	"sync"
	"time"

	"eucad/roles/config"
	"eucad/roles/frontend/pools"
	"eucad/roles/frontend/runner"
	"eucad/roles/frontend/zones"
	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/base/clock"
	"eucad/store/module/deletion"
	"eucad/store/module/kms"
	"eucad/store/object"
	"eucad/store/sql/postgres"
)

// Options are what Backups use.
type Options struct {
	DB      *store.DB
	Config  config.Config
	Term    *postgres.Term
	Objects *object.Store
	Zones   *zones.Zones
	Pools   *pools.Pools
}

// Backups are those of a cloud. They implement admin.Backups, for eucad backup and for the schedule.
type Backups struct {
	Options
	Log *backup.Logger // nil if the changes are not recorded

	records *recordBackups
	turn    chan struct{} // one run of SnapshotVolumes at a time
}

// New returns the backups of a cloud. The caller starts Log, which must outlast all writers.
func New(o Options) *Backups {
	b := &Backups{Options: o, turn: make(chan struct{}, 1)}
	b.records = &recordBackups{Backups: b}
	b.Log = backup.NewLogger(backup.LogOptions{Dir: o.Config.Dir, Target: o.Config.FullBackup.To, Store: o.DB,
		Index: o.Objects, BackUp: b.records.backUpNow})
	return b
}

// Tasks returns the automatic backups.
func (b *Backups) Tasks() []runner.Task {
	tasks := []runner.Task{{Name: "full backups", Run: (&backupSchedule{Backups: b}).run}}
	if b.Config.BackupEvery > 0 {
		tasks = append(tasks, runner.Task{Name: "record backups", Run: b.records.run})
	}
	return tasks
}

// backupLook is how often it is looked whether it is time for a backup.
const backupLook = time.Minute

// again is after which part of the time between backups one that failed is tried
// again: it may write as much as the whole store has.
const again = 6

const (
	// keyLook is the least time between two looks for new key material, so that a burst of keys shares a backup.
	keyLook = time.Second

	// Any tenant can create keys, and must not keep the front end busy with backups. Beyond a first keyBurst of work,
	// looks and backups for keys get one part in keyShare of the time.
	keyBurst = 30 * time.Second
	keyShare = 10
)

// recordBackups are the automatic backups in the state directory.
type recordBackups struct {
	*Backups
	mu sync.Mutex

	last   time.Time // when the last one began; zero if there is none
	rev    uint64    // of the store and the index at that time
	newKey bool      // it lacks key material

	failed error
	tried  time.Time
	paused []string // those that were made since deletions were paused
}

// run makes a backup when a KMS key is created or rotated, and whenever the last one, or else the start, is
// so long ago and something has changed since.
func (b *recordBackups) run(ctx context.Context) error {
	started, every := time.Now(), b.Config.BackupEvery
	b.mu.Lock()
	all, _ := backup.List(filepath.Join(b.Config.Dir, backup.Dir)) // the first backup reports an error
	for _, path := range all {
		if made, _ := backup.Made(path); !backup.InFuture(made, started) {
			b.last = made
			break
		}
	}
	since := b.last
	b.mu.Unlock()
	pass := func(ctx context.Context, newKey bool) error {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.newKey = b.newKey || newKey
		due := time.Since(cmp.Or(b.last, started)).Abs() >= every && b.currentRev() != b.rev
		if (due || b.newKey) && (b.failed == nil || time.Since(b.tried) >= every/again) {
			_, b.failed = b.backUp(ctx)
			b.tried = time.Now()
		}
		return b.failed
	}
	timed := loop.New(clock.System, b.DB.Troubles(), "backup", min(every, backupLook),
		func(ctx context.Context) error { return pass(ctx, false) })
	var watcher sync.WaitGroup
	defer watcher.Wait()
	watcher.Go(func() {
		watchKeyMaterial(ctx, b.DB, since, func() {
			if pass(ctx, true) != nil {
				timed.Wake() // it reports the failure and retries
			}
		})
	})
	return timed.Run(ctx)
}

func (b *recordBackups) currentRev() uint64 { return b.DB.Rev() + b.Objects.Rev() }

// backUpNow makes a backup outside the schedule.
func (b *recordBackups) backUpNow(ctx context.Context) (path string, _ error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.backUp(ctx)
}

func (b *recordBackups) backUp(ctx context.Context) (path string, err error) {
	began, rev := time.Now(), b.currentRev()
	if path, err = backup.Make(ctx, b.Config.Dir, b.sharedDatabase(), began); err != nil {
		return "", err
	}
	slog.Info("backup created", "path", path)
	defer debug.FreeOSMemory() // for an hour nothing needs as much
	b.last, b.rev, b.newKey = began, rev, false

	// A pause protects the backups from before it. Those of the pause itself must not fill the disk.
	b.paused = append(b.paused, path)
	if err := deletion.Gated(b.DB, func(context.Context) error { b.paused = nil; return nil })(ctx); err != nil {
		return path, err
	}
	return path, backup.PruneHourly(b.Config.Dir, b.paused, time.Now())
}

// watchKeyMaterial calls found whenever a KMS key has new material, until ctx ends. At first, that is material from
// after since: the previous front end may have died before it could back that up.
func watchKeyMaterial(ctx context.Context, db *store.DB, since time.Time, found func()) {
	var known map[string]time.Time
	var knownRev uint64
	var repaid time.Time // when the work so far is within its share
	for rest := keyLook; clock.Sleep(ctx, clock.System, rest); {
		changed, rev, began := db.Changed(), kms.KeysRev(db), time.Now()
		if known != nil && rev == knownRev {
			select {
			case <-changed:
			case <-ctx.Done():
			}
			rest = keyLook
			continue
		}
		var newest map[string]time.Time
		err := db.Read(ctx, func(rx store.Rx) (err error) {
			newest, err = kms.NewestMaterial(ctx, rx)
			return err
		})
		if rest = backupLook; err != nil { // the timed backups report an unreadable store
			continue
		}
		for id, created := range newest {
			if known == nil && !created.Before(since) || known != nil && !created.Equal(known[id]) {
				found()
				break
			}
		}
		repaid = began.Add(max(0, repaid.Sub(began)) + keyShare*time.Since(began))
		known, knownRev, rest = newest, rev, max(keyLook, time.Until(repaid)-keyShare*keyBurst)
	}
}

// sharedDatabase returns nil for a cloud in SQLite.
func (b *Backups) sharedDatabase() *postgres.Database {
	if b.Term == nil {
		return nil
	}
	return b.Term.Database()
}
