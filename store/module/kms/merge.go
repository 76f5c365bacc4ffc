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
	// Outdated says that the store has moved on since. It then takes only material from this Source, and no key that
	// it has deleted.
	Outdated bool

	deleted []string // key IDs
	keys    map[string]Key
	aliases map[string][]Alias // by key ID
	grants  map[string][]Grant // by key ID
}

// ReadSource reads a store file. If that is missing or damaged, it returns an error with what it could read.
func ReadSource(file store.ReplacedStore) (Source, error) {
	all, keysErr := store.ReadReplacedRows(keys, file)
	named, aliasesErr := store.ReadReplacedRows(aliases, file)
	granted, grantsErr := store.ReadReplacedRows(grants, file)
	deleted, deletedErr := keys.ReadTombstones(file)
	s := Source{deleted: deleted, keys: all, aliases: map[string][]Alias{}, grants: map[string][]Grant{}}
	for _, a := range named {
		s.aliases[a.KeyID] = append(s.aliases[a.KeyID], a)
	}
	for _, g := range granted {
		s.grants[g.KeyID] = append(s.grants[g.KeyID], g)
	}
	return s, cmp.Or(keysErr, aliasesErr, grantsErr, deletedErr)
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
	Damaged   []string // some or all of their material cannot be unsealed
}

// Merge adds what the store lacks to decrypt everything that the sources can. It never removes or replaces material,
// and no quota refuses it. Sources are sorted newest first: the first that knows a key decides whether it exists and
// whether it is to be deleted.
func Merge(ctx context.Context, tx store.Tx, sources ...Source) (out Merged, err error) {
	decided := map[string]bool{}
	for _, s := range sources {
		for _, id := range slices.Sorted(maps.Keys(s.keys)) {
			if err := s.mergeKey(ctx, tx, s.keys[id], s.Outdated || decided[id], &out); err != nil {
				return out, err
			}
			decided[id] = true
		}
		for _, id := range s.deleted {
			if !decided[id] {
				err = cmp.Or(err, RecordDeletion(ctx, tx, id))
			}
			decided[id] = true
		}
	}
	for _, arns := range []*[]string{&out.Updated, &out.Ownerless, &out.Damaged} {
		slices.Sort(*arns)
		*arns = slices.Compact(*arns)
	}
	return out, err
}

func (s Source) mergeKey(ctx context.Context, tx store.Tx, k Key, outdated bool, out *Merged) error {
	account, hasAccount, err1 := store.Accounts.Find(ctx, tx, k.AccountID)
	own, exists, err2 := keys.Find(ctx, tx, k.ID)
	deleted, err3 := keys.HasTombstone(ctx, tx.Rx, k.ID)
	intact := k.intactRotations(tx.Rx)
	if hasAccount && !outdated && intact < max(1, len(k.Materials)) {
		out.Damaged = append(out.Damaged, k.ARN)
	}
	k.Materials = k.Materials[:intact]
	switch err := cmp.Or(err1, err2, err3); {
	case err != nil:
		return err
	case intact == 0: // it is damaged, or of another cloud
	case !exists && deleted && outdated:
	case !hasAccount:
		out.Ownerless = append(out.Ownerless, k.ARN)
	case account.State != cloud.AccountActive: // it is being deleted
	case !exists:
		if outdated && k.State == Enabled && !k.Managed() { // its owner may have disabled it, or revoked its use
			k.State = Disabled
		}
		out.Added = append(out.Added, k.ARN)
		return s.add(ctx, tx, k)
	case own.catchUp(k, outdated):
		out.Updated = append(out.Updated, k.ARN)
		return own.Save(ctx, tx)
	}
	return nil
}

// intactRotations returns how many rotations of k, from the first on, the store's key decrypts.
func (k *Key) intactRotations(rx store.Rx) int {
	for rotation := range k.Materials {
		if _, err := k.material(rx, uint32(rotation)); err != nil {
			return rotation
		}
	}
	return len(k.Materials)
}

// catchUp takes all further material from other and, unless that is outdated, a cancelled or later deletion. It
// reports whether k changed.
func (k *Key) catchUp(other Key, outdated bool) (changed bool) {
	for n, m := range other.Materials {
		if n == len(k.Materials) {
			k.Materials, changed = append(k.Materials, m), true
			if !outdated {
				k.RotationDays, k.NextRotation = other.RotationDays, other.NextRotation
			}
		}
		own := &k.Materials[n]
		for _, sealed := range append([][]byte{m.Sealed}, m.Alternates...) {
			same := func(b []byte) bool { return bytes.Equal(b, sealed) }
			if !same(own.Sealed) && !slices.ContainsFunc(own.Alternates, same) {
				own.Alternates, changed = append(own.Alternates, sealed), true
			}
		}
	}
	if !outdated && k.State == PendingDeletion && (other.State != PendingDeletion || other.Deletion.After(k.Deletion)) {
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
