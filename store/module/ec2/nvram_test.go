package ec2

import (
	"context"
	"errors"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

func TestDamagedNVRAM(t *testing.T) {
	inTx(t, func(ctx context.Context, tx store.Tx) error {
		i := cloud.Instance{ID: "i-1", AccountID: "a", State: cloud.Running}
		err := errors.Join(Instances.Put(ctx, tx, i),
			tx.Exec(ctx, `INSERT INTO nvram (id, data) VALUES (?, ?)`, i.ID, make([]byte, 64)))
		if err != nil {
			return err
		}
		i.UEFI, i.SecureBoot = true, true
		if data, err := NVRAMToStart(ctx, tx.Rx, i); data != nil || err != nil {
			t.Errorf("a running instance gets %q, %v", data, err)
		}
		i.State = cloud.Pending
		if _, err := NVRAMToStart(ctx, tx.Rx, i); err == nil {
			t.Error("an instance starts without its variables")
		}
		return nil
	})
}
