package backup

import (
	"context"
	"path/filepath"

	"eucad/store"
	"eucad/store/kms"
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
