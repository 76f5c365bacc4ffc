package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"eucad/store/base/crash"
	"eucad/store/sql/sqlite"
)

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
	err = c.CopyTo(to)
	crash.After("copy", to)
	if err := errors.Join(err, c.Close()); err != nil {
		return fmt.Errorf("copy the store: %w", storeFault(err))
	}
	return nil
}

// HasAccessKey reports whether the store in the file name has an access key. It neither
// migrates the store nor disturbs a running front end.
func HasAccessKey(name, id string) (has bool, err error) {
	if _, err := os.Stat(name); err != nil {
		return false, err
	}
	c, err := sqlite.Open(name, lockWait)
	if err != nil {
		return false, storeFault(err)
	}
	err = c.Row(`SELECT EXISTS (SELECT 1 FROM access_key WHERE id = ?)`, id).Scan(&has)
	return has, errors.Join(storeFault(err), c.Close())
}

// epochSetting holds what tells one life of the store from another; see Tx.Epoch.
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

// RaiseEpoch begins a later epoch for a new leader, or for a restored store.
func (tx Tx) RaiseEpoch(ctx context.Context) error {
	was, err := tx.Epoch(ctx)
	if err != nil {
		return err
	}
	return tx.PutSetting(ctx, epochSetting, strconv.FormatUint(max(was+1, uint64(tx.Now().Unix())), 10))
}
