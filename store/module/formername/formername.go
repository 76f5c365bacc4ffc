// Package formername keeps the names of deleted accounts for as long as reports have their usage.
package formername

import (
	"context"
	"strings"
	"time"

	"eucad/store"
	"eucad/store/cloud"
)

// prefix and an account's ID make the key of a setting. Its value is "DATE NAME", so that it sorts by the deletion.
const prefix = "former-name/"

// Record notes the name of an account that the same transaction deletes.
func Record(ctx context.Context, tx store.Tx, a cloud.Account) error {
	return tx.PutSetting(ctx, prefix+a.ID, tx.Now().UTC().Format(time.DateOnly)+" "+a.Name)
}

// Of returns the name that a deleted account had, or "".
func Of(ctx context.Context, rx store.Rx, account string) (string, error) {
	value, err := rx.Setting(ctx, prefix+account)
	_, name, _ := strings.Cut(value, " ")
	return name, err
}

// Prune forgets the accounts that were deleted on a day that ended longer ago than keep.
func Prune(ctx context.Context, tx store.Tx, keep time.Duration) error {
	return tx.Exec(ctx, `DELETE FROM setting WHERE key >= ? AND key < ? AND value < ?`,
		prefix, prefix+"\x7f", tx.Now().Add(-keep).UTC().Format(time.DateOnly))
}
