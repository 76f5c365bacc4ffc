package secretsmanager

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"eucad/store"
	"eucad/store/module/kms"
)

func readReplaced(file store.ReplacedStore) (found []*store.ReplacedResource, err error) {
	all, err1 := store.ReadReplacedRows(secrets, file)
	rows, err2 := store.ReadReplacedRows(values, file)
	for _, s := range all {
		r := &store.ReplacedResource{Account: s.AccountID, Name: s.AccountID + "/" + s.Name}
		r.KeepIfNewer = func(ctx context.Context, tx store.Tx) (bool, error) {
			own, exists, err := FindByName(ctx, tx, s.AccountID, s.Name)
			if err != nil {
				return false, err
			}
			if exists && own.ARN != s.ARN {
				r.Name += " (instead of the backup's " + own.ARN + ")"
			}
			return s.keepIfNewer(ctx, tx, own, rows)
		}
		found = append(found, r)
	}
	return found, cmp.Or(err1, err2)
}

// absorb adds the versions that only another copy of s has, and reports whether there were any. Copies diverge when a
// cloud runs on the wrong backup. The staging labels are those of the copy with the newest value.
func (s *Secret) absorb(other *Secret) bool {
	count := len(s.Versions)
	for _, v := range other.Versions {
		if s.Version(v.ID) == nil {
			s.Versions = append(s.Versions, v)
		}
	}
	if len(s.Versions) == count {
		return false
	}
	newest := s.Versions[len(s.Versions)-1]
	slices.SortStableFunc(s.Versions, func(a, b *Version) int { return a.Created.Compare(b.Created) })
	if s.Versions[len(s.Versions)-1] == newest {
		s.Stages = other.Stages
	}
	return true
}

// keepIfNewer merges s, whose values are among rows, with the restored secret of the same name, which may be empty.
func (s *Secret) keepIfNewer(ctx context.Context, tx store.Tx, own *Secret, rows map[string]value) (bool, error) {
	switch same := own.ARN == s.ARN; {
	case own.Revision < s.Revision && same:
		s.absorb(own)
	case own.Revision < s.Revision:
	case same && own.absorb(s):
		s = own
	default:
		return false, nil
	}
	kept, err := s.salvage(ctx, tx.Rx, rows)
	if err == nil && own.ARN != "" && own.ARN != s.ARN {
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
