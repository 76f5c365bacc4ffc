package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"eucad/store/cloud"
	"eucad/store/crash"
	"eucad/store/sqlite"
)

// keptSetting holds the contents of images that Renew keeps.
const keptSetting = "kept-contents"

// Copy writes the store in the file from, as it is at one moment, to the file to,
// which must not be there. Others may have it open, and go on reading and writing.
// Nothing of what was deleted is in the copy, and a store with a damaged page is
// refused.
func Copy(from, to string) error {
	if _, err := os.Stat(from); err != nil {
		return err
	}
	c, err := sqlite.Open(from, lockWait)
	if err != nil {
		return fmt.Errorf("copy the store: %w", storeFault(err))
	}
	crash.Before("copy", to)
	err = c.Exec(`VACUUM INTO ?`, to)
	crash.After("copy", to)
	if err := errors.Join(err, c.Close()); err != nil {
		return fmt.Errorf("copy the store: %w", storeFault(err))
	}
	f, err := os.OpenFile(to, os.O_RDWR, 0) // SQLite does not wait for the disk here
	if err != nil {
		return err
	}
	return errors.Join(f.Chmod(0o600), f.Sync(), f.Close())
}

// epochSetting holds what tells one life of the store from another; see Renew.
const epochSetting = "epoch"

// Epoch returns what tells one life of the store from another: it grows when a
// copy is brought back, by which hosts know that what is told them is not old.
func (tx Tx) Epoch(ctx context.Context) (uint64, error) {
	text, err := tx.Setting(ctx, epochSetting)
	if err != nil {
		return 0, err
	}
	if text == "" {
		text = strconv.FormatInt(tx.Now().Unix(), 10)
		if err := tx.PutSetting(ctx, epochSetting, text); err != nil {
			return 0, err
		}
	}
	epoch, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("setting %s: %w", epochSetting, err)
	}
	return epoch, nil
}

// Renew begins another life of a store that is an older copy of the one that hosts
// know. Of what came since it knows nothing, so nothing is removed for that: the
// contents of images, of which there are those with these hashes, are kept, and so
// is what was left of instances on nodes that they were taken from, for they may be
// back there. It returns the contents that nothing in the copy needs.
func (db *DB) Renew(ctx context.Context, contents []string) (unknown []string, err error) {
	return unknown, db.Write(ctx, func(tx Tx) error {
		unknown = nil
		for _, hash := range contents {
			used, err := tx.HashUsed(ctx, hash)
			if err != nil {
				return err
			}
			if !used {
				unknown = append(unknown, hash)
			}
		}
		if err := tx.PutSetting(ctx, keptSetting, strings.Join(unknown, " ")); err != nil {
			return err
		}
		was, err := tx.Epoch(ctx)
		if err != nil {
			return err
		}
		next := max(was+1, uint64(tx.Now().Unix()))
		if err := tx.outdateLeases(ctx, next); err != nil {
			return err
		}
		return errors.Join(tx.PutSetting(ctx, epochSetting, strconv.FormatUint(next, 10)),
			tx.c.exec(ctx, `DELETE FROM stray`))
	})
}

// outdateLeases has the next lease on each volume come after an epoch. Its server may know later
// ones than a copy of the store does, and would refuse to have it attached, moved or deleted.
func (tx Tx) outdateLeases(ctx context.Context, epoch uint64) error {
	all, err := Volumes.All(ctx, tx)
	for _, v := range all {
		if err == nil && v.Pool == cloud.PoolNetwork {
			v.LastEpoch = max(v.LastEpoch, epoch)
			err = Volumes.Put(ctx, tx, v)
		}
	}
	return err
}
