package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"eucad/store"
	"eucad/store/kms"
	"eucad/store/schema"
)

// restoreKMSKeys merges the KMS keys of the store in dir into db, which will replace it. That cannot wait for the
// next start: an overdue rotation would give the number of a missing rotation to other material.
func (out *Restored) restoreKMSKeys(ctx context.Context, db *store.DB, dir string) error {
	replaced := filepath.Join(dir, StoreFile)
	newer, err := kms.ReadSource(replaced)
	if there(replaced) || there(replaced+store.KeySuffix) || there(filepath.Join(dir, indexFile)) { // not a new host
		out.KMSUnreadable = err
	}
	return db.Write(ctx, func(tx store.Tx) (err error) {
		out.KMSKeys, err = newer.Merge(ctx, tx)
		return err
	})
}

// addNewerKMSKeys gives the copy of the store in tmp the key material that the store in dir has gained since.
// complete is false if some belongs to an account that the copy lacks.
func addNewerKMSKeys(ctx context.Context, dir, tmp string) (complete bool, err error) {
	name := filepath.Join(tmp, StoreFile)
	live, liveErr := kms.ReadSource(filepath.Join(dir, StoreFile))
	copied, err := kms.ReadSource(name)
	if err := errors.Join(liveErr, err); err != nil {
		return false, fmt.Errorf("read the KMS keys: %w", err)
	}
	if !live.Exceeds(copied) { // opening the copy would migrate that of an earlier release
		return true, nil
	}
	if err := copyInto(tmp, filepath.Join(dir, StoreFile+store.KeySuffix)); err != nil {
		return false, err
	}
	defer os.Remove(name + store.KeySuffix)
	db, err := schema.Open(name)
	if err != nil {
		return false, err
	}
	err = db.Write(ctx, func(tx store.Tx) error {
		merged, err := live.Merge(ctx, tx)
		complete = len(merged.Ownerless) == 0
		return err
	})
	return complete, errors.Join(err, db.Close())
}
