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
	"eucad/store/module/deletion"
	"eucad/store/module/ec2"
	"eucad/store/object"
	"eucad/store/schema"
)

// baseDir ends the name of the directory in which a log is replayed.
const baseDir = "base"

// Logged says what a restore has taken from the continuous log.
type Logged struct {
	Store, Index redo.Replayed // the second is zero if that log was not needed, or is missing
	LostObjects  []object.LostObject
}

// isIntact reports whether the live cloud's store in current is whole. dir has its key.
func isIntact(ctx context.Context, dir, current string) bool {
	name := filepath.Join(current, StoreFile)
	if !there(name) || deletion.IsRehearsal(name) {
		return false
	}
	if current != dir { // it has just been read from PostgreSQL
		return true
	}
	problems, err := schema.Check(ctx, name)
	return err == nil && !slices.ContainsFunc(problems, func(p store.Problem) bool { return p.Fatal })
}

// replayLog replaces the databases and keys of the backup in tmp by the newest logged ones, if a log continues that
// backup or a later one. It looks in the backup's place, and among the backups of dir.
func (out *Restored) replayLog(
	ctx context.Context, dir, tmp string, key *age.X25519Identity, l *listing, o *RestoreOptions,
) error {
	storeKey, err := os.ReadFile(filepath.Join(tmp, StoreFile+store.KeySuffix))
	if err != nil || l.position.Rehearsal {
		return err
	}
	o.Progress.start("looking for the continuous log", 0)
	bases, places, err := findBases(ctx, key, o.place, filepath.Join(dir, Dir))
	if err != nil {
		return err
	}
	r := logReplay{dir: tmp + "-" + baseDir, storeKey: storeKey}
	for n, name := range logNames {
		if r.files[n], err = (redo.Log{Database: name, Key: storeKey}).Find(ctx, places...); err != nil {
			return err
		}
	}
	for _, b := range bases {
		if b.compare(l.position) < 0 {
			break
		}
		o.Progress.start("replaying the log after "+b.name, 0)
		switch logged, images, err := r.from(ctx, b); {
		case err == nil:
			out.Log, l.images, o.saved = logged, images, tmp+"-"+savedDir
			return swapRecords(tmp, r.dir, o.saved)
		case !errors.Is(err, errUnusableBase):
			return err
		default:
			slog.Debug("the log is not replayed after a backup", "backup", b.name, "err", err)
		}
	}
	return nil
}

func findBases(ctx context.Context, key *age.X25519Identity, in ...string) (all []base, logs []redo.Place, _ error) {
	for _, place := range slices.Compact(in) {
		repo, err := openRepository(place, key)
		if err != nil {
			return nil, nil, err
		}
		found, err := repo.bases(ctx)
		if err != nil {
			return nil, nil, err
		}
		all, logs = append(all, found...), append(logs, repo.log)
	}
	sortBases(all)
	return all, logs, nil
}

type logReplay struct {
	dir      string
	storeKey []byte
	files    [2]*redo.Files // by the order of logNames
}

// errUnusableBase says that another backup may do.
var errUnusableBase = errors.New("the backup is damaged, foreign or without a log")

// from unpacks a backup, and replays the logs after it.
func (r *logReplay) from(ctx context.Context, b base) (_ *Logged, images []Image, err error) {
	if err := os.RemoveAll(r.dir); err != nil {
		return nil, nil, err
	}
	if !r.files[0].Reaches(b.Store) {
		return nil, nil, errUnusableBase
	}
	in, err := b.repo.open(ctx, b.name)
	if err != nil {
		return nil, nil, err
	}
	defer in.Close()
	watched := &watchedReader{ctx: ctx, r: in, meter: Progress(nil).start("", 0)}
	l, err := extract(watched, b.repo.key, r.dir, records)
	if _, local := errors.AsType[*fs.PathError](err); local || watched.err != nil {
		return nil, nil, cmp.Or(watched.err, err) // an outage or a full disk must not cost the newest changes
	}
	// Anybody with the public key can make an archive, but not one with the store's key.
	if own, _ := os.ReadFile(filepath.Join(r.dir, StoreFile+store.KeySuffix)); err != nil || !bytes.Equal(own, r.storeKey) {
		return nil, nil, errors.Join(errUnusableBase, err)
	}
	logged, files := &Logged{}, records(r.dir)
	if logged.Store, err = r.files[0].Replay(ctx, files.Store, b.Store, time.Time{}); errors.Is(err, redo.ErrNoLog) {
		return nil, nil, errors.Join(errUnusableBase, err)
	}
	if err == nil && there(files.Index) {
		if logged.Index, err = r.files[1].Replay(ctx, files.Index, b.Index, time.Time{}); errors.Is(err, redo.ErrNoLog) {
			logged.Index, err = redo.Replayed{Time: b.made, Until: logged.Store.Time, Short: err}, nil
		}
	}
	if err == nil {
		err = SyncDatabases(r.dir)
	}
	return logged, l.images, err
}

// swapRecords moves the databases and keys of newer to tmp, and the databases that were there to saved.
func swapRecords(tmp, newer, saved string) error {
	if err := os.MkdirAll(filepath.Join(saved, objectsDir), 0o700); err != nil {
		return err
	}
	for _, name := range members() {
		from, to := filepath.Join(newer, name), filepath.Join(tmp, name)
		if !there(from) {
			continue
		}
		if isDatabase(name) && there(to) {
			if err := os.Rename(to, filepath.Join(saved, name)); err != nil {
				return err
			}
		}
		if err := cmp.Or(os.MkdirAll(filepath.Dir(to), 0o700), os.Rename(from, to)); err != nil {
			return err
		}
	}
	return nil
}

// planLoggedIndex is planIndex after replayLog. The cloud keeps its own index, or else gets the logged one, and the
// backup fills in the content that is lost.
func (out *Restored) planLoggedIndex(ctx context.Context, dir, tmp string, o *RestoreOptions) (*object.Index, error) {
	newest, err := out.stageNewestIndex(tmp, o)
	if err != nil {
		return nil, fmt.Errorf("object index: %w", err)
	}
	defer newest.Close()
	saved, err := openIndex(o.saved)
	if saved == nil || !out.Full || o.SkipObjects && !out.External {
		return saved, err
	}
	has := func(f object.File) bool { return object.HasFile(filepath.Join(dir, objectsDir), f) }
	if local := has; out.External {
		var absent map[int64]bool
		if absent, out.Unlisted = absentBlobs(ctx, tmp, *o); out.Unlisted != nil {
			absent = nil // what the bucket may have is not given up
		}
		has = func(f object.File) bool { return !absent[f.ID] || local(f) }
	}
	var needs object.Needs
	for _, t := range out.Traffic {
		if !t.Kept {
			needs.Folders = append(needs.Folders, string(t.Name))
		}
	}
	needs.Disks, err = ec2.NeededSnapshots(store.ReplacedFile(records(tmp).Store), store.ReplacedFile(records(o.saved).Store))
	if err == nil {
		out.Log.LostObjects, err = newest.FallBack(saved, has, needs)
	}
	if err != nil {
		return nil, errors.Join(err, saved.Close())
	}
	return saved, nil
}

// stageNewestIndex leaves a copy of the cloud's own index in tmp, unless the logged one there is better, and opens it.
func (out *Restored) stageNewestIndex(tmp string, o *RestoreOptions) (*object.Index, error) {
	name := records(tmp).Index
	logged, err := object.OpenIndex(name)
	if err != nil {
		return nil, err
	}
	own, _, loggedNewer := o.history.ownIndex(o.current, logged)
	if own != nil {
		defer own.Close()
	}
	if out.External, err = logged.External(); err == nil && (own == nil || loggedNewer || o.DryRun) {
		if out.Index = IndexLogged; own != nil && !loggedNewer {
			out.Index = IndexKept // copying would migrate the running cloud's index
		}
		if err = logged.PrepareRestore(out.Full && !o.SkipObjects); err == nil {
			return logged, nil
		}
	}
	if err := errors.Join(err, logged.Close()); err != nil {
		return nil, err
	}
	out.Index, out.Log.Index = IndexKept, redo.Replayed{}
	if err := cmp.Or(os.Remove(name), own.CopyOriginal(name), syncFile(name)); err != nil {
		return nil, err
	}
	return object.OpenIndex(name)
}
