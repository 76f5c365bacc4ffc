package ec2

import (
	"errors"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
)

// A store that is restored keeps the leases that it knows, and gives none that may have been given since.
func TestLeasesAfterRestore(t *testing.T) {
	t.Parallel()
	ctx, db := t.Context(), open(t)
	if db.Postgres() {
		t.Skip("a restore prepares its store in SQLite")
	}
	v := cloud.Volume{ID: "vol-1", AccountID: "a", Pool: cloud.PoolNetwork}
	v.Lend("n1")
	put := db.Write(ctx, func(tx store.Tx) error { return Volumes.Put(ctx, tx, v) })
	_, renew := db.Restore(ctx, store.RestoreOptions{})
	err := errors.Join(put, renew, db.Read(ctx, func(rx store.Rx) (err error) {
		v, _, err = Volumes.Find(ctx, rx, v.ID)
		return err
	}))
	if err != nil || v.Epoch != 1 || v.NextEpoch() < 1_000_000 {
		t.Errorf("it has epoch %d, and the next is %d, %v", v.Epoch, v.NextEpoch(), err)
	}
}
