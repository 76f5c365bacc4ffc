package kms

import (
	"cmp"
	"context"
	"slices"

	"eucad/store"
)

var restorePolicies = []store.RestorePolicy{
	store.Merge(keys, mergeRestrictions),
	store.Follow(aliases), // a policy can grant access by alias
	store.Follow(grants),
}

var restoreRules = []store.RestoreRule{
	store.DropDangling(aliases, "key_id", keys),
	store.DropDangling(grants, "key_id", keys),
}

// mergeRestrictions keeps a key unusable. A deleted key returns disabled, because restored data may need its material.
func mergeRestrictions(k, newest *Key) {
	if k.State == Enabled && newest.State != Enabled && !k.Managed() {
		k.State = Disabled
	}
	if newest.ID != "" {
		k.Policy, k.Bindings = newest.Policy, newest.Bindings
	}
}

// recoverKeys takes the key material of all replaced stores.
func recoverKeys(ctx context.Context, r *store.Restoration) error {
	var sources []Source
	for n, replaced := range slices.Concat(r.Recent, r.Outdated) {
		s, _ := ReadSource(replaced) // the restore reports damage
		s.Outdated = n >= len(r.Recent)
		if err := s.takeNewestDeletions(ctx, r); err != nil {
			return err
		}
		sources = append(sources, s)
	}
	merged, err := Merge(ctx, r.Tx, sources...)
	if n := len(merged.Added) + len(merged.Updated); n > 0 {
		r.Notef("KMS keys that were created, rotated or saved from deletion after the backup are kept: %d.", n)
	}
	r.NoteList("These KMS keys belong to accounts that are newer than the backup, and come back when eucad orphan adopt "+
		"ACCOUNT-ID recreates the account. Until then, keep every replaced-TIME directory", merged.Ownerless)
	r.NoteList("MISSING: the replaced store has damaged material for these KMS keys, so objects that they "+
		"encrypted after the backup may be unreadable", merged.Damaged)
	return err
}

// takeNewestDeletions corrects the state of the keys that the backup has pending deletion. The restore of a wrong
// backup cancels such a deletion, which must not pass for the owner's decision.
func (s Source) takeNewestDeletions(ctx context.Context, r *store.Restoration) error {
	for id, k := range s.keys {
		saved, _, err := keys.Find(ctx, r, id)
		if err != nil {
			return err
		}
		if saved.State == PendingDeletion && !r.InDoubt(keys.Kind, id) {
			newest := cmp.Or(store.ChangeOf(r, keys, id).Newest, &saved)
			k.State, k.Deletion = newest.State, newest.Deletion
			s.keys[id] = k
		}
	}
	return nil
}
