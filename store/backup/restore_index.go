package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"eucad/store"
	"eucad/store/module/ec2"
	"eucad/store/object"
	"eucad/store/schema"
)

// An IndexAction says what a restore did with the object index.
type IndexAction int

// The actions, in the order of growing loss.
const (
	IndexAbsent   IndexAction = iota // the backup has none, and the directory's is absent or empty
	IndexKept                        // the directory's own is sound and current
	IndexLogged                      // the newest logged one is used
	IndexRestored                    // the backup's is used
)

// planIndex leaves the index that the cloud is to get in tmp. That is the newest one, in which the backup fills in the
// content that is lost. It returns the backup's index, which then names only the blobs to restore, or nil.
func (out *Restored) planIndex(ctx context.Context, dir, tmp string, o *RestoreOptions) (*object.Index, error) {
	if !there(records(tmp).Index) {
		own, err := openIndex(o.current)
		if own == nil {
			return nil, err
		}
		if empty, _ := own.Empty(); !empty { // damage is reported after the store is restored
			out.Index = IndexKept
		}
		return nil, own.Close()
	}
	newest, err := out.stageNewestIndex(tmp, o)
	if err != nil {
		return nil, fmt.Errorf("object index: %w", err)
	}
	defer newest.Close()
	out.mends = out.mends || out.Index != IndexKept
	o.records.IndexRewound = out.Index == IndexRestored || out.Index == IndexLogged && out.LoggedIndex.Short != nil
	saved, err := openIndex(o.saved)
	if saved == nil || !out.Full || o.SkipObjects && !out.External {
		return saved, err
	}
	if err := out.fallBack(ctx, dir, tmp, newest, saved, o); err != nil {
		return nil, errors.Join(err, saved.Close())
	}
	return saved, nil
}

func (out *Restored) fallBack(
	ctx context.Context, dir, tmp string, newest, saved *object.Index, o *RestoreOptions,
) error {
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
		if !t.Kept || out.Records == store.RewoundRecords { // deleted log groups return with their chunks
			needs.Folders = append(needs.Folders, string(t.Name))
		}
	}
	for _, f := range schema.Files() {
		if out.Records == store.RewoundRecords {
			needs.Folders = append(needs.Folders, f.Folder)
		}
	}
	var err error
	if needs.Disks, err = ec2.NeededSnapshots(store.ReplacedFile(records(tmp).Store), o.records.Saved); err != nil {
		return err
	}
	done, err := newest.FallBack(saved, has, needs)
	out.LostObjects, out.mends = done.Lost, out.mends || done.Mended
	return err
}

// stageNewestIndex replaces the index in tmp by a copy of the cloud's own, unless that is damaged or older.
func (out *Restored) stageNewestIndex(tmp string, o *RestoreOptions) (*object.Index, error) {
	name := records(tmp).Index
	staged, err := object.OpenIndex(name)
	if err != nil {
		return nil, err
	}
	own, stagedNewer := ownIndex(o.current, o.others, staged)
	if own != nil {
		defer own.Close()
	}
	if out.External, err = staged.External(); err == nil && (own == nil || stagedNewer || own.IsBefore(o.newestIndex)) {
		if out.Index = IndexRestored; !out.LoggedIndex.Time.IsZero() {
			out.Index = IndexLogged
		}
		if err = staged.PrepareRestore(out.Full && !o.SkipObjects); err == nil {
			return staged, nil
		}
	}
	if err := cmp.Or(err, staged.Close(), os.Remove(name)); err != nil {
		return nil, err
	}
	out.Index = IndexKept
	copyTo := own.CopyOriginal
	if o.DryRun { // the other would migrate the running cloud's index
		copyTo = own.CopyTo
	}
	if err := cmp.Or(copyTo(name), syncFile(name)); err != nil {
		return nil, err
	}
	return object.OpenIndex(name)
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
