package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"eucad/api/admin"
	"eucad/roles/loop"
	"eucad/store"
	"eucad/store/backup"
	"eucad/store/base/clock"
	"eucad/store/module/deletion"
)

const (
	scheduleSetting = "full-backup-schedule"
	scheduleTrouble = "the scheduled full backup"

	// pruneEvery is the number of scheduled backups between prunes, each of which reads the whole target.
	pruneEvery = 7

	fullBackupRetry = time.Hour // at most
)

// A scheduleState is what a restarted front end, or the next leader, must know of earlier scheduled backups.
type scheduleState struct {
	To       string
	Began    time.Time // the last run that wrote a backup
	Problem  string    // of that run
	Unpruned int       // backups since the last prune
}

// A backupSchedule makes the full backups of --full-backup-to. Like all of a FrontEnd, it runs only on the leader.
type backupSchedule struct {
	*Backups

	failed error // why the last run wrote no backup
	tried  time.Time

	pruned time.Time // when the last prune began; a full target causes at most one in each interval
}

func (s *backupSchedule) run(ctx context.Context) error {
	if s.Config.FullBackup.To == "" {
		return nil
	}
	look := min(s.Config.FullBackup.Every, backupLook)
	return loop.New(clock.System, s.DB.Troubles(), "full backup", look, func(ctx context.Context) error {
		if err := cmp.Or(s.pass(ctx), s.findLast(ctx)); ctx.Err() == nil {
			s.DB.Troubles().Note(scheduleTrouble, err, "fix the cause; the next successful run clears this finding")
		}
		return nil
	}).Run(ctx)
}

// pass makes one backup in each interval, and returns what is wrong with the latest run.
func (s *backupSchedule) pass(ctx context.Context) error {
	c := s.Config.FullBackup
	var state scheduleState
	if err := errors.Join(s.refuseRehearsal(ctx), loadBackupSetting(ctx, s.DB, scheduleSetting, &state)); err != nil {
		return err
	}
	if state.To != c.To {
		state = scheduleState{To: c.To}
	}
	// Comparing intervals keeps the time of day from drifting, and needs no special case for a wrong clock.
	if !state.Began.Truncate(c.Every).Equal(time.Now().Truncate(c.Every)) {
		if s.failed == nil || time.Since(s.tried) >= min(c.Every/again, fullBackupRetry) {
			s.failed, s.tried = s.backUp(ctx, &state), time.Now()
		}
		if s.failed != nil {
			return s.failed
		}
	}
	if state.Problem != "" {
		return errors.New(state.Problem)
	}
	return nil
}

// findLast records whether the last full backup has vanished from the target.
func (s *backupSchedule) findLast(ctx context.Context) error {
	last, err := s.Last(ctx)
	if err != nil || !backup.InTarget(s.Config.FullBackup.To, last.Path) {
		return err
	}
	missing, err := backup.Vanished(ctx, s.Config.FullBackup.To, last.Path)
	if err != nil || missing == last.Missing {
		return err
	}
	return updateLastBackup(ctx, s.DB, last.Path, func(b *admin.FullBackup) { b.Missing = missing })
}

// refuseRehearsal protects the live cloud's target, where a rehearsal's backups would displace the real ones.
func (s *backupSchedule) refuseRehearsal(ctx context.Context) error {
	return s.DB.Read(ctx, func(rx store.Rx) error {
		gate, err := deletion.Load(ctx, rx)
		if gate.Rehearsal {
			return errors.New("a rehearsal makes none; " + gate.Fix())
		}
		return err
	})
}

// backUp makes a backup, prunes if that is due, and saves the state. It returns an error if it should be repeated.
func (s *backupSchedule) backUp(ctx context.Context, state *scheduleState) error {
	defer debug.FreeOSMemory()
	o := backup.Options{To: state.To, Settings: s.Config.FullBackup.Settings, Continue: !state.Began.IsZero(),
		Database: s.sharedDatabase()}
	if _, err := os.Stat(o.To); err != nil && filepath.IsAbs(o.To) {
		return fmt.Errorf("%w; mount or create the directory", err)
	}
	if err := backup.CheckTarget(ctx, s.Config.Dir, o); err != nil {
		return err
	}
	state.Began, state.Problem = time.Now(), ""
	made, err := BackUpFully(ctx, s.Config.Dir, o, s.Backups, s.ReadBlob)
	prune := deletion.Gated(s.DB, func(ctx context.Context) error { return s.prune(ctx, state) })
	if made.Path == "" && backup.IsDiskFull(err) && time.Since(s.pruned) >= s.Config.FullBackup.Every {
		if pruneErr := prune(ctx); pruneErr != nil {
			return errors.Join(err, pruneErr)
		}
		made, err = BackUpFully(ctx, s.Config.Dir, o, s.Backups, s.ReadBlob)
	}
	if made.Path == "" {
		return err
	}
	slog.Info("full backup created", "path", made.Path, "complete", err == nil, "notes", made.Notes)
	if state.Unpruned++; state.Unpruned >= pruneEvery {
		err = errors.Join(err, prune(ctx))
	}
	if err != nil {
		state.Problem = err.Error()
	}
	return saveBackupSetting(ctx, s.DB, scheduleSetting, state)
}

func (s *backupSchedule) prune(ctx context.Context, state *scheduleState) error {
	keep, err := backup.ParsePolicy(s.Config.FullBackup.Keep)
	if err != nil || keep == (backup.Policy{}) {
		return err
	}
	s.pruned = time.Now()
	done, err := backup.Prune(ctx, s.Config.Dir, state.To, backup.PruneOptions{Keep: keep})
	for _, v := range done.Verified {
		err = errors.Join(err, s.RecordVerdict(ctx, admin.BackupVerdict{Path: v.Path, Damage: v.Error}))
	}
	if err != nil {
		return fmt.Errorf("prune %s: %w", state.To, err)
	}
	state.Unpruned = 0
	slog.Info("backups pruned", "deleted", len(done.Removed), "kept", done.Kept)
	return nil
}
