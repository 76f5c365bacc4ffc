package backup

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"

	"eucad/store"
	"eucad/store/module/deletion"
)

// pauseDeletions closes the deletion gate of db, the restored store in tmp. Until a takeover, the restore is a
// rehearsal unless dir held the live cloud, whose databases are in current.
func (out *Restored) pauseDeletions(ctx context.Context, db *store.DB, tmp, dir, current string) error {
	restored, err := os.ReadFile(filepath.Join(tmp, StoreFile+store.KeySuffix))
	if err != nil {
		return err
	}
	replaced := filepath.Join(current, StoreFile)
	own, _ := os.ReadFile(filepath.Join(dir, StoreFile+store.KeySuffix)) // its loss may be why the operator restores
	inPlace := bytes.Equal(own, restored) || len(own) != len(restored) && there(replaced)
	rehearsal := !inPlace || deletion.IsRehearsal(replaced)
	return db.Write(ctx, func(tx store.Tx) (err error) {
		before, loadErr := deletion.Load(ctx, tx.Rx)
		if out.Records == store.RewoundRecords && there(replaced) {
			before.Hold = deletion.HoldIn(replaced)
		}
		out.Deletions, err = deletion.AfterRestore(ctx, tx, rehearsal)
		return errors.Join(loadErr, err, deletion.KeepHold(ctx, tx, before.Hold))
	})
}
