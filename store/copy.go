package store

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"eucad/store/base/crash"
	"eucad/store/cloud"
	"eucad/store/sql/sqlite"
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

// NeverStoredSetting lists, as JSON, the image hashes and snapshots for which a simulator has never stored content.
const NeverStoredSetting = "never-stored"

// EachContent calls fn for each usable image and completed snapshot in the store file
// name, which may be of an earlier release. hash names its file in images, and is "" for
// a snapshot in the object store. usesObjects says that the store has an object index.
// It leaves out what NeverStoredSetting lists.
func EachContent(name string, fn func(id, hash string) error) (usesObjects bool, err error) {
	c, err := sqlite.Open(name, lockWait)
	if err != nil {
		return false, err
	}
	defer c.Close()
	rows, err := c.Query(`SELECT id, hash FROM (SELECT id, body ->> 'Hash' AS hash FROM image
		WHERE body ->> 'State' IN ('available', 'disabled') AND body ->> 'Hash' <> ''
		UNION ALL SELECT id, COALESCE(body ->> 'Hash', '') FROM snapshot WHERE body ->> 'State' = 'completed')
		WHERE iif(hash = '', id, hash) NOT IN (SELECT value FROM json_each((SELECT value FROM setting WHERE key = ?)))`,
		NeverStoredSetting)
	if err != nil {
		return false, err
	}
	defer rows.Close()
	for rows.Next() {
		var id, hash string
		if err := rows.Scan(&id, &hash); err != nil {
			return false, err
		}
		if err := fn(id, hash); err != nil {
			return false, err
		}
	}
	err = c.Row(`SELECT EXISTS (SELECT 1 FROM sqlite_schema WHERE name = 'snapshot_gone')`).Scan(&usesObjects)
	return usesObjects, errors.Join(rows.Err(), err)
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

// RaiseEpoch begins a later epoch for a new leader. Unlike Renew it changes nothing else: the store has lost nothing.
func (tx Tx) RaiseEpoch(ctx context.Context) error {
	was, err := tx.Epoch(ctx)
	if err != nil {
		return err
	}
	return tx.PutSetting(ctx, epochSetting, strconv.FormatUint(max(was+1, uint64(tx.Now().Unix())), 10))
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
		before, err := tx.Setting(ctx, keptSetting) // by an earlier restore; HashUsed counts those as used
		if err != nil {
			return err
		}
		kept := append(strings.Fields(before), unknown...)
		if err := tx.PutSetting(ctx, keptSetting, strings.Join(kept, " ")); err != nil {
			return err
		}
		was, err := tx.Epoch(ctx)
		if err != nil {
			return err
		}
		next := max(was+1, uint64(tx.Now().Unix()))
		err = errors.Join(tx.discardMemoryImages(ctx), tx.markRestoredInstances(ctx), tx.outdateLeases(ctx, next))
		if err != nil {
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
