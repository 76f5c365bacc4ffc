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
