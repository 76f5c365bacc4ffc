package logs

import (
	"context"
	"fmt"
	"slices"

	"eucad/store"
	"eucad/store/module/kms"
)

// A DataKey encrypts events, and is encrypted under a KMS key.
type DataKey struct {
	ID, KeyARN string
	Wrapped    []byte
}

// KeySize is the length of a data key.
const KeySize = 32

// EncryptionContext returns the one that AWS uses, which key policies may test.
func (g *Group) EncryptionContext() map[string]string {
	return map[string]string{"aws:logs:arn": g.ARN}
}

// CurrentKey returns the data key under KeyARN, or the zero DataKey.
func (g *Group) CurrentKey() DataKey {
	if i := slices.IndexFunc(g.Keys, func(k DataKey) bool { return k.KeyARN == g.KeyARN }); i >= 0 {
		return g.Keys[i]
	}
	return DataKey{}
}

func (g *Group) key(id string) *DataKey {
	if i := slices.IndexFunc(g.Keys, func(k DataKey) bool { return k.ID == id }); i >= 0 {
		return &g.Keys[i]
	}
	return nil
}

func eachKey(ctx context.Context, r store.Reader, visit func(*Group, DataKey)) error {
	all, err := Groups.All(ctx, r)
	for _, g := range all {
		for _, k := range g.Keys {
			visit(&g, k)
		}
	}
	return err
}

func checkKeys(ctx context.Context, rx store.Rx) (problems []string, err error) {
	err = eachKey(ctx, rx, func(g *Group, k DataKey) {
		if err := kms.Verify(ctx, rx, k.Wrapped, g.EncryptionContext()); err != nil {
			problems = append(problems, fmt.Sprintf("a data key of the log group %s is damaged: %v", g.ARN, err))
		}
	})
	return problems, err
}

func eachUndecryptable(ctx context.Context, rx store.Rx, fn func(name string, absent bool, why error)) error {
	return eachKey(ctx, rx, func(g *Group, k DataKey) {
		c := g.EncryptionContext()
		if err := kms.Check(ctx, rx, k.Wrapped, c); err != nil {
			fn(g.AccountID+"/"+g.Name, kms.Verify(ctx, rx, k.Wrapped, c) == nil, err)
		}
	})
}

func eachKeyUse(ctx context.Context, r store.Reader, fn func(account, name, keyID string)) error {
	return eachKey(ctx, r, func(g *Group, k DataKey) {
		if m, err := kms.ParseCiphertext(k.Wrapped); err == nil { // checkKeys reports damage
			fn(g.AccountID, g.Name, m.KeyID)
		}
	})
}

// readReplaced keeps the groups and data keys that a restored store lacks, because their events outlive the restore.
func readReplaced(file store.ReplacedStore) (found []*store.ReplacedResource, err error) {
	all, err := store.ReadReplacedRows(Groups, file)
	for _, g := range all {
		found = append(found,
			&store.ReplacedResource{Account: g.AccountID, Name: g.AccountID + "/" + g.Name, KeepIfNewer: g.keepIfNewer})
	}
	return found, err
}

func (g *Group) keepIfNewer(ctx context.Context, tx store.Tx) (bool, error) {
	own, exists, err := Groups.Find(ctx, tx, g.ARN)
	if err != nil {
		return false, err
	}
	if !exists {
		return true, Groups.Put(ctx, tx, *g)
	}
	missing := slices.DeleteFunc(slices.Clone(g.Keys), func(k DataKey) bool { return own.key(k.ID) != nil })
	if own.ID != g.ID || len(missing) == 0 {
		return false, nil
	}
	own.Keys = append(own.Keys, missing...)
	return false, Groups.Put(ctx, tx, own) // its newer events need these keys, but its settings stay the backup's
}
