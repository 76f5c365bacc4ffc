// Package backuptest helps tests that restore a cloud without its command line.
package backuptest

import (
	"context"
	"errors"

	"eucad/store"
	"eucad/store/schema"
)

// ConfirmRewind does what eucad restore --confirm does, in the store file of a front end that is stopped.
func ConfirmRewind(ctx context.Context, file string) error {
	db, err := schema.Open(file)
	if err != nil {
		return err
	}
	return errors.Join(db.Write(ctx, func(tx store.Tx) error { return Confirm(ctx, tx) }), db.Close())
}

// Confirm does the same in a transaction.
func Confirm(ctx context.Context, tx store.Tx) error {
	held, err := tx.HeldAccounts(ctx)
	for _, a := range held {
		err = errors.Join(err, tx.LiftHold(ctx, &a))
	}
	return errors.Join(err, tx.EndRewind(ctx))
}
