package kms

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"eucad/store"
	"eucad/store/cloud"
)

// A Source holds the keys of another version of the store. Objects and disks are not rolled back with the store, so
// an older version needs the key material of a newer one to decrypt them.
type Source struct {
	keys    map[string]Key
	aliases map[string][]Alias // by key ID
	grants  map[string][]Grant // by key ID
}

// ReadSource reads a store file. If that is missing or damaged, it returns an error with what it could read.
func ReadSource(file string) (Source, error) {
	all, keysErr := store.ReadReplacedRows(keys, file)
	named, aliasesErr := store.ReadReplacedRows(aliases, file)
	granted, grantsErr := store.ReadReplacedRows(grants, file)
	s := Source{all, map[string][]Alias{}, map[string][]Grant{}}
	for _, a := range named {
		s.aliases[a.KeyID] = append(s.aliases[a.KeyID], a)
	}
	for _, g := range granted {
		s.grants[g.KeyID] = append(s.grants[g.KeyID], g)
	}
	return s, cmp.Or(keysErr, aliasesErr, grantsErr)
}

// Select returns the part of s whose keys match.
func (s Source) Select(match func(Key) bool) Source {
	s.keys = maps.Clone(s.keys)
	maps.DeleteFunc(s.keys, func(_ string, k Key) bool { return !match(k) })
	return s
}

// Exceeds reports whether s has key material that older lacks.
func (s Source) Exceeds(older Source) bool {
	for id, k := range s.keys {
		if len(k.Materials) > len(older.keys[id].Materials) {
			return true
		}
	}
	return false
}

// Merged lists keys by what Merge did with them, as ARNs.
type Merged struct {
	Added     []string
	Updated   []string // they got newer rotations, or their deletion was cancelled or postponed
	Ownerless []string // left out, because the store lacks their account
	Conflicts []string // left out, because their material is damaged or contradicts the store's
}

// Merge adds what the store lacks to decrypt everything that s can. It never removes or replaces material, and no
// quota refuses it.
func (s Source) Merge(ctx context.Context, tx store.Tx) (out Merged, err error) {
	for _, id := range slices.Sorted(maps.Keys(s.keys)) {
		if err := s.mergeKey(ctx, tx, s.keys[id], &out); err != nil {
			return out, err
		}
	}
	return out, nil
}

func (s Source) mergeKey(ctx context.Context, tx store.Tx, k Key, out *Merged) error {
	account, hasAccount, err := store.Accounts.Find(ctx, tx, k.AccountID)
	if err != nil {
		return err
	}
	own, exists, err := keys.Find(ctx, tx, k.ID)
	switch intact := k.unseals(tx.Rx); {
	case err != nil:
		return err
	case !hasAccount && !intact: // it is of another cloud
	case !hasAccount:
		out.Ownerless = append(out.Ownerless, k.ARN)
	case account.State != cloud.AccountActive: // it is being deleted
	case !intact || !own.agreesWith(k):
		out.Conflicts = append(out.Conflicts, k.ARN)
	case !exists:
		out.Added = append(out.Added, k.ARN)
		return s.add(ctx, tx, k)
	case own.catchUp(k):
		out.Updated = append(out.Updated, k.ARN)
		return own.Save(ctx, tx)
	}
	return nil
}

// unseals reports whether the store's key decrypts all the material of k.
func (k *Key) unseals(rx store.Rx) bool {
	for rotation := range max(1, len(k.Materials)) {
		if _, err := k.material(rx, uint32(rotation)); err != nil {
			return false
		}
	}
	return true
}

// agreesWith reports whether two versions of a key have the same material in the rotations that both have.
func (k *Key) agreesWith(other Key) bool {
	n := min(len(k.Materials), len(other.Materials))
	return slices.EqualFunc(k.Materials[:n], other.Materials[:n], func(a, b Material) bool {
		return bytes.Equal(a.Sealed, b.Sealed)
	})
}

// catchUp takes further rotations and a cancelled or later deletion from other, and reports whether k changed.
func (k *Key) catchUp(other Key) (changed bool) {
	if len(other.Materials) > len(k.Materials) {
		k.Materials, k.RotationDays, k.NextRotation = other.Materials, other.RotationDays, other.NextRotation
		changed = true
	}
	if k.State == PendingDeletion && (other.State != PendingDeletion || other.Deletion.After(k.Deletion)) {
		k.State, k.Deletion = other.State, other.Deletion
		changed = true
	}
	return changed
}

// add stores a missing key with its grants, and with those of its aliases whose names are free.
func (s Source) add(ctx context.Context, tx store.Tx, k Key) error {
	if k.State == PendingDeletion { // the date may have passed, and recovered data would be lost at once
		if err := k.CancelDeletion(); err != nil {
			return err
		}
	}
	if err := keys.Add(ctx, tx, k); err != nil {
		return err
	}
	for _, a := range s.aliases[k.ID] {
		_, taken, err := FindAlias(ctx, tx, a.AccountID, a.Name)
		if err == nil && !taken {
			err = aliases.Add(ctx, tx, a)
		}
		if err != nil {
			return err
		}
	}
	for _, g := range s.grants[k.ID] {
		if err := grants.Put(ctx, tx, g); err != nil {
			return err
		}
	}
	return nil
}
