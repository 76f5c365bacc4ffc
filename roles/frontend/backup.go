package frontend

import (
	"cmp"
	"context"
	"log/slog"
	"path/filepath"
	"runtime/debug"
	"time"

	"eucad/api/admin"
	"eucad/roles/loop"
	"eucad/store/backup"
	"eucad/store/clock"
	"eucad/store/postgres"
)

// backupLook is how often it is looked whether it is time for a backup.
const backupLook = time.Minute

// again is after which part of the time between backups one that failed is tried
// again: it may write as much as the whole store has.
const again = 6

// backUpEvery makes a backup whenever the last one, or else the start, is so long
// ago and something has changed since, until ctx ends.
func (f *FrontEnd) backUpEvery(ctx context.Context, every time.Duration) error {
	last := time.Now()
	if all, err := backup.List(filepath.Join(f.cfg.Dir, backup.Dir)); err == nil && len(all) > 0 {
		last, _ = backup.Made(all[0])
	}
	var tried time.Time // last, and what stood in the way
	var failed error
	return loop.New(clock.System, f.db.Troubles(), "backup", min(every, backupLook), func(ctx context.Context) error {
		now := f.db.Rev() + f.objects.Store.Rev()
		if time.Since(last).Abs() < every || now == f.backedUp.Load() { // the clock may have been wrong at the last one
			return nil
		}
		if failed != nil && time.Since(tried) < every/again {
			return failed
		}
		var db *postgres.Database
		if f.opt.Term != nil {
			db = f.opt.Term.Database()
		}
		path, err := backup.Make(ctx, f.cfg.Dir, db, time.Now())
		if failed, tried = err, time.Now(); err != nil {
			return err
		}
		slog.Info("backup created", "path", path)
		debug.FreeOSMemory() // for an hour nothing needs as much
		last = time.Now()
		f.backedUp.Store(now)
		return nil
	}).Run(ctx)
}

// lastBackup reports a backup as overdue after two intervals, or after a day without automatic backups. An idle
// cloud needs no new one.
func (f *FrontEnd) lastBackup() (admin.LastBackup, error) {
	last := admin.LastBackup{Automatic: f.cfg.BackupEvery > 0}
	all, err := backup.List(filepath.Join(f.cfg.Dir, backup.Dir))
	if err != nil || len(all) == 0 {
		return last, err
	}
	last.Made, _ = backup.Made(all[0])
	changed := f.db.Rev()+f.objects.Store.Rev() != f.backedUp.Load()
	last.Overdue = changed && time.Since(last.Made).Abs() > cmp.Or(2*f.cfg.BackupEvery, 24*time.Hour)
	return last, nil
}
