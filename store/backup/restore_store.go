package backup

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"

	"eucad/store"
	"eucad/store/schema"
)

// renew prepares the restored store in tmp to replace the one in o.current, for the front end in dir.
func (out *Restored) renew(ctx context.Context, tmp, dir string, o RestoreOptions, haveSnapshots bool) (err error) {
	options := o.records
	options.Others, options.HaveSnapshots = store.ReplacedFiles(o.others), haveSnapshots
	if options.ImageHashes, err = imageHashes(dir, tmp, o.current); err != nil {
		return err
	}
	for _, t := range out.Traffic {
		if t.Kept {
			options.KeptTrafficDBs = append(options.KeptTrafficDBs, string(t.Name))
		}
	}
	db, err := schema.Open(filepath.Join(tmp, StoreFile))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	if err := out.applyRules(ctx, db, cmp.Or(firstWith(indexFile, tmp, o.current), tmp), options); err != nil {
		return err
	}
	if out.Records == store.RewoundRecords && (out.Log == nil || o.Rewind) {
		out.KMSUnreadable = errors.Join(out.KMSUnreadable, unreadableKeys(o.current))
	}
	if err := out.pauseDeletions(ctx, db, tmp, dir, o.ownStoreDir(tmp)); err != nil || o.DryRun {
		return err
	}
	if err := out.keepLosses(ctx, db, tmp, o); err != nil {
		return err
	}
	return bindRestored(ctx, db, dir, tmp, o.current)
}

// applyRules runs the store's restore. The restored cloud's object index is in withIndex, if it has one.
func (out *Restored) applyRules(ctx context.Context, db *store.DB, withIndex string, o store.RestoreOptions) error {
	if index, _ := openIndex(withIndex); index != nil { // damage is reported after the store is restored
		defer index.Close()
		o.LacksSnapshot = func(id string) bool {
			has, err := index.HasDisk(id)
			return err == nil && !has
		}
	}
	var err error
	if out.Store, err = db.Restore(ctx, o); err != nil {
		return err
	}
	return db.Read(ctx, func(rx store.Rx) (err error) {
		out.Hosts, err = rx.IsolatedFrom(ctx)
		return err
	})
}
