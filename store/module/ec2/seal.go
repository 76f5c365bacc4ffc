package ec2

import (
	"context"
	"errors"

	"eucad/store"
)

// sealPlaintext encrypts the user data that an early release stored, and deletes its console output, which is kept for
// an hour at most.
func sealPlaintext(ctx context.Context, tx store.Tx) error {
	all, err := Instances.All(ctx, tx)
	for _, i := range all {
		if i.UserData != nil && err == nil {
			err = Instances.Put(ctx, tx, i)
		}
	}
	return errors.Join(err, tx.Exec(ctx, `DELETE FROM console`))
}
