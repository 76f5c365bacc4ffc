package backup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"time"

	"filippo.io/age"

	"eucad/store"
	"eucad/store/backup/redo"
)

// Logged is a state that a restore has taken from the continuous log.
type Logged struct {
	Store, Index redo.Replayed // the second is zero without an index

	dir    string // has its databases and keys
	images []Image
}

// A foundLog is the log of a backup's cloud, with the backups that it may continue.
type foundLog struct {
	storeKey []byte
	files    [2]*redo.Files // by the order of logNames
	bases    []base         // newest first
	named    position       // of the backup that the operator has named
	progress Progress
}

// findLog looks in the place of the backup in tmp, and among the backups of dir.
func findLog(
	ctx context.Context, dir, tmp string, key *age.X25519Identity, named position, o *RestoreOptions,
) (log *foundLog, err error) {
	log = &foundLog{named: named, progress: o.Progress}
	if log.storeKey, err = os.ReadFile(records(tmp).Store + store.KeySuffix); err != nil || named.Rehearsal {
		return log, err
	}
	o.Progress.start("looking for the continuous log", 0)
	var places []redo.Place
	for _, place := range slices.Compact([]string{o.place, filepath.Join(dir, Dir)}) {
		repo, err := openRepository(place, key)
		if err != nil {
			return nil, err
		}
		found, err := repo.bases(ctx)
		if err != nil {
			return nil, err
		}
		log.bases, places = append(log.bases, found...), append(places, repo.log)
	}
	sortBases(log.bases)
	for n, name := range logNames {
		if log.files[n], err = (redo.Log{Database: name, Key: log.storeKey}).Find(ctx, places...); err != nil {
			return nil, err
		}
	}
	return log, nil
}

// replayToEnd returns nil unless the log continues the named backup or a later one.
func (log *foundLog) replayToEnd(ctx context.Context, dir string) (*Logged, error) {
	later := slices.DeleteFunc(slices.Clone(log.bases), func(b base) bool { return b.compare(log.named) < 0 })
	return log.replayFirst(ctx, dir, later, time.Time{})
}

// replayTo returns the last logged state up to a time. It is that of the branch which was live then.
func (log *foundLog) replayTo(ctx context.Context, dir string, to time.Time) (*Logged, error) {
	earlier := slices.DeleteFunc(slices.Clone(log.bases), func(b base) bool { return b.made.After(to) })
	logged, err := log.replayFirst(ctx, dir, earlier, to)
	if logged == nil && err == nil {
		err = fmt.Errorf("the continuous log does not reach back to %s; choose a later time, or leave it out to "+
			"rewind to the backup", to.Format(time.RFC3339))
	}
	return logged, err
}

func (log *foundLog) replayFirst(ctx context.Context, dir string, bases []base, to time.Time) (*Logged, error) {
	for _, b := range bases {
		log.progress.start("replaying the log after "+b.name, 0)
		logged, err := log.replay(ctx, dir, b, to)
		if !errors.Is(err, errUnusableBase) {
			return logged, err
		}
		slog.Debug("the log is not replayed after a backup", "backup", b.name, "err", err)
	}
	return nil, nil
}

// errUnusableBase says that another backup may do.
var errUnusableBase = errors.New("the backup is damaged, foreign, of a later release or without a log")

// replay unpacks a backup into dir, and replays the logs after it. The index is never rewound, so a time leaves it out.
func (log *foundLog) replay(ctx context.Context, dir string, b base, to time.Time) (*Logged, error) {
	if err := os.RemoveAll(dir); err != nil {
		return nil, err
	}
	if !log.files[0].Reaches(b.Store) {
		return nil, errUnusableBase
	}
	in, err := b.repo.open(ctx, b.name)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	watched := &watchedReader{ctx: ctx, r: in, meter: Progress(nil).start("", 0)}
	l, err := extract(watched, b.repo.key, dir, records)
	if _, local := errors.AsType[*fs.PathError](err); local || watched.err != nil {
		return nil, cmp.Or(watched.err, err) // an outage or a full disk must not cost the newest changes
	}
	logged, files := &Logged{dir: dir, images: l.images}, records(dir)
	// Anybody with the public key can make an archive, but not one with the store's key.
	if own, _ := os.ReadFile(files.Store + store.KeySuffix); err != nil || !bytes.Equal(own, log.storeKey) {
		return nil, errors.Join(errUnusableBase, err)
	}
	if store.IsNewer(ctx, files.Store) { // the upgrade is being rolled back
		return nil, errUnusableBase
	}
	if logged.Store, err = log.files[0].Replay(ctx, files.Store, b.Store, to); errors.Is(err, redo.ErrNoLog) {
		return nil, errors.Join(errUnusableBase, err)
	}
	if err == nil && there(files.Index) && to.IsZero() {
		if logged.Index, err = log.files[1].Replay(ctx, files.Index, b.Index, to); errors.Is(err, redo.ErrNoLog) {
			logged.Index, err = redo.Replayed{Until: logged.Store.Time, Short: err}, nil
		}
		b.complete(&logged.Index)
	}
	b.complete(&logged.Store)
	return logged, err
}

// complete dates a replay that has not reached b. A crash just after a backup leaves the log a moment behind it, which
// is within the usual lag.
func (b base) complete(r *redo.Replayed) {
	r.Time = cmp.Or(r.Time, b.made)
	if errors.Is(r.Short, redo.ErrBehind) && b.made.Sub(r.Until) < 2*redo.Heartbeat {
		r.Short = nil
	}
}
