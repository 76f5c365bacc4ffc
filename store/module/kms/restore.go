package kms

import (
	"context"

	"eucad/store"
)

// recoverKeys takes the key material of all readable stores, because data is not rolled back.
func recoverKeys(ctx context.Context, r *store.Restoration) error {
	newest, _ := ReadSource(r.Newest) // the restore reports damage
	sources := []Source{newest}
	for _, other := range r.Others {
		s, _ := ReadSource(other)
		s.Outdated = true
		sources = append(sources, s)
	}
	merged, err := Merge(ctx, r.Tx, sources...)
	if n := len(merged.Added) + len(merged.Updated); n > 0 {
		r.Notef("KMS keys that were created, rotated or saved from deletion later are kept: %d.", n)
	}
	r.NoteList("These KMS keys belong to accounts that are newer than the restored records, and come back when "+
		"eucad orphan adopt ACCOUNT-ID recreates the account. Until then, keep every replaced-TIME directory",
		merged.Ownerless)
	r.NoteList("MISSING: the replaced store has damaged material for these KMS keys, so objects that they "+
		"encrypted later may be unreadable", merged.Damaged)
	return err
}
