package backup

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"

	"eucad/store"
	"eucad/store/backup/identity"
	"eucad/store/module/deletion"
)

// verifyStorage refuses to back up storage that is not the cloud's: such a backup would displace the good ones. name is
// a migrated copy of the store of dir, and tmp has the copy of its index.
func verifyStorage(ctx context.Context, name, dir, tmp string) error {
	return store.Inspect(ctx, name, func(rx store.Rx) error {
		return identity.FrontEnd{Dir: dir, IndexDir: tmp}.Verify(ctx, rx)
	})
}

// bindRestored binds a restored store to the storage of dir. Its index is staged in tmp, or else is in current.
func bindRestored(ctx context.Context, db *store.DB, dir, tmp, current string) error {
	if there(Databases(tmp).Index) {
		current = tmp
	}
	return identity.FrontEnd{Dir: dir, IndexDir: current}.Restored(ctx, db)
}

// noteOrigin records what keeps a backup from displacing others. tmp has the checked copy of the store.
func (m *manifest) noteOrigin(ctx context.Context, tmp string) error {
	return store.Inspect(ctx, filepath.Join(tmp, checkDir, StoreFile), func(rx store.Rx) error {
		gate, gateErr := deletion.Load(ctx, rx)
		loss, err := identity.LastLoss(ctx, rx)
		m.Rehearsal, m.LastLoss = gate.Rehearsal, loss
		return errors.Join(gateErr, err)
	})
}

// refusedStorage returns why the store in current refuses the storage of dir, or "". A restore cannot tell a lost disk
// from an unmounted one.
func refusedStorage(ctx context.Context, dir, current string) string {
	if m, ok := errors.AsType[*identity.Mismatch](verifyStorage(ctx, Databases(current).Store, dir, current)); ok {
		return m.Cause
	}
	return ""
}

// isOtherCloud reports whether the backup in tmp has another store key than dir, and so is of another cloud.
func isOtherCloud(dir, tmp string) (bool, error) {
	own, err1 := os.ReadFile(filepath.Join(dir, StoreFile+store.KeySuffix))
	saved, err2 := os.ReadFile(filepath.Join(tmp, StoreFile+store.KeySuffix))
	err := errors.Join(err1, err2)
	return err == nil && !bytes.Equal(own, saved), err
}
