package ec2

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"

	"eucad/store"
	"eucad/store/cloud"
)

// PutNVRAM stores the UEFI variables of an instance, encrypted, until the instance is deleted.
// It adds nothing to the change feed: a node only needs them when it starts the instance.
func PutNVRAM(ctx context.Context, tx store.Tx, i cloud.Instance, data []byte) error {
	return tx.Exec(ctx, `INSERT INTO nvram (id, data) VALUES (?, ?) ON CONFLICT (id) DO UPDATE SET data = excluded.data`,
		i.ID, tx.Seal(data, "nvram "+i.ID))
}

// NVRAMToStart returns the stored UEFI variables of an instance that is starting or being
// live-migrated, or that must never start without them, and nil for any other.
func NVRAMToStart(ctx context.Context, rx store.Rx, i cloud.Instance) ([]byte, error) {
	if !i.UEFI || i.State != cloud.Pending && i.Next() == "" && !(i.SecureBoot && i.State == cloud.Running) {
		return nil, nil
	}
	data, err := nvram(ctx, rx, i.ID)
	if err != nil && !store.Unusable(err) && i.State == cloud.Running && i.Next() == "" {
		// Its plan must still be updated. Its node has the variables, and no node boots it without them.
		slog.Warn("cannot read UEFI variables; stop the instance to save them again", "instance", i.ID, "err", err)
		return nil, nil
	}
	return data, err
}

func nvram(ctx context.Context, rx store.Rx, id string) ([]byte, error) {
	var sealed []byte
	err := rx.Row(ctx, `SELECT data FROM nvram WHERE id = ?`, id).Scan(&sealed)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return rx.Unseal(sealed, "nvram "+id)
}
