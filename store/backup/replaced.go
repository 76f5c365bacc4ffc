package backup

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"eucad/store"
	"eucad/store/backup/datakey"
	"eucad/store/module/kms"
	"eucad/store/object"
	"eucad/store/schema"
)

// Folders in replaced-TIME for further databases that a restore has left behind.
const (
	formerDir = "former" // a copy of the PostgreSQL database that the directory has used
	sqliteDir = "sqlite" // SQLite files that it had besides a database
)

// ReplacedStores returns the store files that restores have set aside in dir, oldest first.
func ReplacedStores(dir string) (files []string) {
	all, _ := begunBy(dir, replaced) // the caller works in dir, and so meets the error itself
	for _, old := range all {
		for _, folder := range []string{sqliteDir, formerDir, ""} {
			if name := filepath.Join(old, folder, StoreFile); there(name) {
				files = append(files, name)
			}
		}
	}
	return files
}

// nextStamp returns the time that names a restore. It is later than all others, whatever the clock says.
func nextStamp(dir string, now time.Time) string {
	all, _ := begunBy(dir, replaced)
	for _, old := range all {
		if t, err := time.Parse(replaced+stamp, filepath.Base(old)); err == nil && now.Before(t.Add(time.Second)) {
			now = t.Add(time.Second)
		}
	}
	return now.UTC().Format(stamp)
}

// storesOf returns the store files that dir has or has had, newest first. current are the directories with the
// databases that this restore replaces.
func storesOf(dir string, current ...string) (files []string) {
	for _, at := range append(current, dir) {
		if name := filepath.Join(at, StoreFile); there(name) && !slices.Contains(files, name) {
			files = append(files, name)
		}
	}
	earlier := ReplacedStores(dir)
	slices.Reverse(earlier)
	return append(files, earlier...)
}

// unreadableKeys returns why the KMS keys of the store in current cannot all be read.
func unreadableKeys(current string) (err error) {
	switch name := filepath.Join(current, StoreFile); {
	case there(name):
		_, err = kms.ReadSource(store.ReplacedFile(name))
	case there(name+store.KeySuffix) || there(filepath.Join(current, indexFile)): // this is no new host
		err = errors.New(name + " is missing")
	}
	return err
}

// recordDeletedKeys gives tombstones to the KMS keys that 0.10.0 or earlier has deleted from the backup in tmp.
// Once its store is marked as restored, they would pass for lost. saved has the backup's index.
func recordDeletedKeys(ctx context.Context, tmp, saved string) error {
	index, err := openIndex(saved)
	if index == nil {
		return err
	}
	defer index.Close()
	deleted := map[string]bool{}
	err = datakey.CheckObjects(ctx, schema.Inspector(filepath.Join(tmp, StoreFile)), index, func(f datakey.Failure) {
		if f.Deleted {
			deleted[f.KeyID] = true
		}
	})
	if err != nil || len(deleted) == 0 {
		return err
	}
	db, err := schema.Open(filepath.Join(tmp, StoreFile))
	if err != nil {
		return err
	}
	err = db.Write(ctx, func(tx store.Tx) (err error) {
		for id := range deleted {
			err = errors.Join(err, kms.RecordDeletion(ctx, tx, id))
		}
		return err
	})
	return errors.Join(err, db.Close())
}

// ownIndex opens the sound index of a backup's cloud, or returns nil. That is the index in current or, if the backup
// of another cloud was restored by mistake, the one that was set aside then.
func ownIndex(current string, stores []string, backup *object.Index) (_ *object.Index, backupNewer bool) {
	dirs := []string{current}
	for _, name := range stores {
		dirs = append(dirs, filepath.Dir(name))
	}
	for _, dir := range dirs {
		own, _ := openIndex(dir)
		if own == nil && dir != current {
			continue
		}
		if own == nil {
			break
		}
		same, backupNewer, err := own.Compare(backup)
		if err == nil && same && own.Verify() == nil {
			return own, backupNewer
		}
		if own.Close(); err != nil || same { // it is damaged, and an older one may name blobs that are gone
			break
		}
	}
	return nil, false
}
