package identity

import (
	"context"
	"time"

	"eucad/store"
)

const lossSetting = "storage-last-loss"

// RecordLoss notes that the operator has given up data, of which earlier backups may hold the only copy.
func RecordLoss(ctx context.Context, tx store.Tx) error {
	return tx.PutSetting(ctx, lossSetting, tx.Now().Format(time.RFC3339Nano))
}

// LastLoss returns a text that changes with each RecordLoss, and is "" before the first.
func LastLoss(ctx context.Context, rx store.Rx) (string, error) { return rx.Setting(ctx, lossSetting) }
