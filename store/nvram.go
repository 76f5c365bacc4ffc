package store

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"

	"eucad/store/cloud"
)

// PutNVRAM stores the UEFI variables of an instance, encrypted, until the instance is deleted.
// It adds nothing to the change feed: a node only needs them when it starts the instance.
func (tx Tx) PutNVRAM(ctx context.Context, i cloud.Instance, data []byte) error {
	return tx.c.exec(ctx, `INSERT INTO nvram (id, data) VALUES (?, ?) ON CONFLICT (id) DO UPDATE SET data = excluded.data`,
		i.ID, tx.c.seal.seal(data, "nvram "+i.ID))
}

// NVRAMToStart returns the stored UEFI variables of an instance that is starting or being
// live-migrated, or that must never start without them, and nil for any other.
func (rx Rx) NVRAMToStart(ctx context.Context, i cloud.Instance) ([]byte, error) {
	if !i.UEFI || i.State != cloud.Pending && i.Next() == "" && !(i.SecureBoot && i.State == cloud.Running) {
		return nil, nil
	}
	data, err := rx.nvram(ctx, i.ID)
	if err != nil && !Unusable(err) && i.State == cloud.Running && i.Next() == "" {
		// Its plan must still be updated. Its node has the variables, and no node boots it without them.
		slog.Warn("cannot read UEFI variables; stop the instance to save them again", "instance", i.ID, "err", err)
		return nil, nil
	}
	return data, err
}

func (rx Rx) nvram(ctx context.Context, id string) ([]byte, error) {
	var sealed []byte
	err := rx.c.queryRow(ctx, `SELECT data FROM nvram WHERE id = ?`, id).Scan(&sealed)
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return rx.c.seal.open(sealed, "nvram "+id)
}
