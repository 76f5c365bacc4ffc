package store

import (
	"context"
	"errors"

	"eucad/store/base/trouble"
	"eucad/store/cloud"
	"eucad/store/cloud/charge"
	"eucad/store/sql/sqlite"
)

// On a full disk, the store lives on a reserve (store/sql/sqlite). This file says which writes may use it.

// priority returns how much of the reserve a write may use.
func (tx Tx) priority(ctx context.Context) sqlite.Priority {
	payer := payerOf(ctx)
	if payer == nil { // the operator's, or eucad's own, which finish what others have begun
		return sqlite.Essential
	}
	if a, found, _ := Accounts.Find(ctx, tx, payer.Account); found && a.State != cloud.AccountActive {
		return sqlite.Essential // it is being deleted
	}
	if payer.Class == charge.CleanUp || payer.Class == charge.Background { // deletions end in the background
		return sqlite.Cleanup
	}
	return sqlite.Ordinary
}

// errReserved fails one write alone, so unlike a failure of the disk it does not make the store Unusable.
var errReserved = cloud.Faultf(cloud.Unavailable, "The cloud's store cannot be used: its disk is full; its operator "+
	"must free disk space. You can still delete resources.")

// withinReserve makes a write fail if it would use more of the reserve than it may.
func withinReserve(ctx context.Context, fn func(Tx) error) func(Tx) error {
	return func(tx Tx) error {
		err := tx.c.file.Admit(func() error { return fn(tx) }, func() sqlite.Priority { return tx.priority(ctx) })
		if errors.Is(err, sqlite.ErrReserved) {
			return errReserved
		}
		return err
	}
}

// releaseSpace lets objects, messages and volumes have the disk space of deleted rows. No transaction may be open.
func (c *conn) releaseSpace() {
	if c.file != nil {
		c.file.ReleaseFreePages()
	}
}

// watchDisk has eucad doctor report a full disk, whether or not a write has been refused.
func (db *DB) watchDisk(c *sqlite.Conn) {
	db.troubles.Watch(func() []trouble.Trouble {
		since, err := c.CheckDisk()
		if err == nil {
			return nil
		}
		return []trouble.Trouble{{What: "the store's disk", Why: err.Error(), Since: since.UTC(),
			Fix: "free space in its file system, or have accounts delete resources; eucad account suspend and eucad " +
				"account delete work; eucad then recovers automatically"}}
	})
}

// DiskFull reports whether only deletions and the operator's writes are admitted.
func (db *DB) DiskFull() bool {
	if db.write.file == nil {
		return false
	}
	_, err := db.write.file.CheckDisk()
	return err != nil
}
