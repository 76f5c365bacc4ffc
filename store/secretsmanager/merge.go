package secretsmanager

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"eucad/store"
	"eucad/store/kms"
)

func readReplaced(file string) (found []*store.ReplacedResource, err error) {
	all, err1 := store.ReadReplacedRows(secrets, file)
	rows, err2 := store.ReadReplacedRows(values, file)
	for _, s := range all {
		found = append(found, &store.ReplacedResource{Account: s.AccountID, Name: s.AccountID + "/" + s.Name,
			KeepIfNewer: func(ctx context.Context, tx store.Tx) (bool, error) { return s.keepIfNewer(ctx, tx, rows) }})
	}
	return found, cmp.Or(err1, err2)
}

// keepIfNewer replaces the restored secret of the same name with s, whose values are among rows.
func (s *Secret) keepIfNewer(ctx context.Context, tx store.Tx, rows map[string]value) (bool, error) {
	own, exists, err := FindByName(ctx, tx, s.AccountID, s.Name)
	if err != nil || own.Revision >= s.Revision {
		return false, err
	}
	kept, err := s.salvage(ctx, tx.Rx, rows)
	if err == nil && exists {
		err = own.Delete(ctx, tx)
	}
	for i := 0; i < len(kept) && err == nil; i++ {
		err = values.Put(ctx, tx, kept[i])
	}
	if err != nil {
		return false, err
	}
	return true, secrets.Put(ctx, tx, *s)
}

// salvage returns the values of s. The restored store supplies those that are damaged among rows.
func (s *Secret) salvage(ctx context.Context, rx store.Rx, rows map[string]value) (kept []value, _ error) {
	for _, v := range s.Versions {
		restored, err := s.Ciphertext(ctx, rx, v)
		if err != nil {
			return nil, err
		}
		copies := [][]byte{rows[s.value(v, nil).ID].Ciphertext, restored}
		i := slices.IndexFunc(copies, func(ciphertext []byte) bool {
			err := kms.Check(ctx, rx, ciphertext, s.EncryptionContext(v.ID))
			return err == nil || errors.Is(err, kms.ErrDeleted)
		})
		if i < 0 {
			return nil, store.ErrUndecryptable
		}
		kept = append(kept, s.value(v, copies[i]))
	}
	return kept, nil
}
