package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"eucad/store/object"
)

// An IndexAction says what a restore did with the object index.
type IndexAction int

// A restore never discards a sound index of the same cloud: it names objects and snapshots
// that are newer than the backup.
const (
	IndexAbsent   IndexAction = iota // the backup has none, and the directory's is absent or empty
	IndexKept                        // the directory's own stays as it is
	IndexMerged                      // it also gets what only the backup has
	IndexRestored                    // the backup's is used
	IndexLogged                      // the newest logged one is used
)

// planIndex leaves the index that the cloud should get at indexFile in tmp, or none if its own
// stays. withFiles says that the backup's blobs will be restored. It returns the backup's
// index, which names those blobs, or nil.
func (out *Restored) planIndex(tmp string, withFiles bool, o *RestoreOptions) (_ *object.Index, err error) {
	planned := filepath.Join(tmp, indexFile)
	if _, err := os.Stat(planned); err != nil {
		own, err := openIndex(o.current)
		if own == nil {
			return nil, err
		}
		if empty, _ := own.Empty(); !empty { // damage is reported after the store is restored
			out.Index = IndexKept
		}
		return nil, own.Close()
	}
	backup, err := object.OpenIndex(planned)
	if err != nil {
		return nil, err
	}
	if out.External, err = backup.External(); err == nil {
		err = backup.PrepareRestore(withFiles)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("object index: %w", err), backup.Close())
	}
	out.Index = IndexRestored
	own, ownDir, backupNewer := o.history.ownIndex(o.current, backup)
	if own == nil {
		return backup, nil
	}
	defer own.Close()

	aside := planned + ".backup"
	if err := errors.Join(backup.Close(), os.Rename(planned, aside)); err != nil {
		return nil, err
	}
	if backup, err = object.OpenIndex(aside); err != nil {
		return nil, err
	}
	if withFiles || backupNewer { // otherwise what was deleted since would come back without its content
		out.Index, err = IndexMerged, out.mergeIndex(own, backup, tmp, o)
	} else if out.Index = IndexKept; ownDir != o.current {
		if err = own.CopyTo(planned); err == nil {
			err = SyncDatabases(tmp)
		}
	}
	if err != nil {
		return nil, errors.Join(err, backup.Close())
	}
	return backup, nil
}

// The values of RestoreOptions.OnWidened.
const (
	WidenedRestore = "restore"
	WidenedSkip    = "skip"
)

// mergeIndex merges two indexes into that of tmp. Buckets keep their current permissions, and an owner may have
// deleted objects before widening those, so the operator decides whether such objects come back.
func (out *Restored) mergeIndex(own, backup *object.Index, tmp string, o *RestoreOptions) (err error) {
	to := filepath.Join(tmp, indexFile)
	if o.DryRun { // merging migrates the cloud's own index
		if err := own.CopyTo(to + ".own"); err != nil {
			return err
		}
		if own, err = object.OpenIndex(to + ".own"); err != nil {
			return err
		}
		defer own.Close()
	}
	err = own.ScreenRefills(backup, func(r object.Refill) bool {
		if maps.Equal(r.Then.Settings, r.Now.Settings) && maps.Equal(r.Then.Account, r.Now.Account) {
			return true
		}
		why := o.Widened(r.Then, r.Now)
		if why != "" {
			out.Widened = append(out.Widened, fmt.Sprintf("%s (%s; deleted versions: %d)", r.Now.Name, why, r.Versions))
		}
		return why == "" || o.OnWidened == WidenedRestore
	})
	if err != nil {
		return fmt.Errorf("compare the permissions of buckets: %w", err)
	}
	if slices.Sort(out.Widened); len(out.Widened) > 0 && o.OnWidened == "" {
		return fmt.Errorf("the restore would bring back deleted objects in buckets whose access has widened since the "+
			"backup:\n  %s\nNothing was changed. Add --widened-buckets=skip to leave those objects out, or "+
			"--widened-buckets=restore to expose them", strings.Join(out.Widened, "\n  "))
	}
	if out.TakenBuckets, err = own.Merge(backup, to); err != nil {
		return err
	}
	return out.restrictRevived(own, backup, tmp, o)
}

// absentBlobs returns the blobs that the restored cloud needs, and that its external backend lacks.
func absentBlobs(ctx context.Context, tmp string, o RestoreOptions) (map[int64]bool, error) {
	if o.External == nil {
		return nil, errors.New("--objects or its credentials are missing")
	}
	name := Databases(tmp).Index
	if !there(name) {
		name = Databases(o.current).Index
	}
	index, err := object.OpenIndex(name)
	if err != nil {
		return nil, err
	}
	defer index.Close()
	return index.AbsentFrom(ctx, o.External)
}

// unshare calls Unshare on the index that planIndex has left in tmp.
func unshare(tmp string) error {
	index, err := openIndex(tmp)
	if index == nil {
		return err
	}
	return errors.Join(index.Unshare(), index.Close())
}

// isCopy reports whether the front end in dir shares its --objects bucket with the cloud
// that it was restored from.
func isCopy(dir string) (bool, error) {
	index, err := openIndex(dir)
	if index == nil {
		return false, err
	}
	defer index.Close()
	return index.IsCopy()
}
