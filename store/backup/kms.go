package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"eucad/store"
	"eucad/store/backup/datakey"
	"eucad/store/module/kms"
	"eucad/store/schema"
)

// noteUndecryptable records as damaged what the checked copy in tmp has lost the key for. A key that a tenant has
// deleted must not fail the operator's backup.
func (p *packer) noteUndecryptable(ctx context.Context, tmp string) error {
	read := schema.Inspector(filepath.Join(tmp, checkDir, StoreFile))
	note := func(f datakey.Failure) {
		if !f.Deleted {
			p.damaged.add("the key of " + f.Kind + " " + f.ID)
		}
	}
	if err := datakey.CheckMessages(ctx, read, tmp, note); err != nil {
		p.damaged.add(fmt.Sprintf("the keys of messages (%v)", err))
	}
	index, err := openIndex(tmp)
	if index != nil {
		err = errors.Join(datakey.CheckObjects(ctx, read, index, note), index.Close())
	}
	return errors.Join(err, datakey.CheckRecords(ctx, read, note))
}

// addNewerKMSKeys gives the copy of the store in tmp the key material that the store in dir has gained since.
// complete is false if some belongs to an account that the copy lacks.
func addNewerKMSKeys(ctx context.Context, dir, tmp string) (complete bool, err error) {
	name := filepath.Join(tmp, StoreFile)
	live, liveErr := kms.ReadSource(store.ReplacedFile(filepath.Join(dir, StoreFile)))
	copied, err := kms.ReadSource(store.ReplacedFile(name))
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
		merged, err := kms.Merge(ctx, tx, live)
		complete = len(merged.Ownerless) == 0
		return err
	})
	return complete, errors.Join(err, db.Close())
}
