package store

import (
	"errors"
	"testing"

	"eucad/store/cloud"
)

func TestRevOf(t *testing.T) {
	t.Parallel()
	db, ctx := open(t), t.Context()
	key := cloud.AccessKey{ID: "AKIA1", AccountID: "a"}
	put := func(tx Tx) error { return AccessKeys.Put(ctx, tx, key) }
	refused := errors.New("refused")
	for _, step := range []struct {
		name    string
		write   func(Tx) error
		changes bool
	}{
		{"put", put, true},
		{"other kind", func(tx Tx) error { return keyPairs.Put(ctx, tx, cloud.KeyPair{ID: "key-1", AccountID: "a"}) }, false},
		{"rollback", func(tx Tx) error { return errors.Join(put(tx), refused) }, false},
		{"delete after a rollback", func(tx Tx) error { return AccessKeys.Delete(ctx, tx, key) }, true},
		{"put again", put, true},
		{"delete with the account", func(tx Tx) error { return AccessKeys.core.deleteAll(ctx, tx, "a") }, true},
	} {
		before := db.RevOf(KindAccessKey)
		if err := db.Write(ctx, step.write); err != nil && !errors.Is(err, refused) {
			t.Fatalf("%s: %v", step.name, err)
		}
		if changed := db.RevOf(KindAccessKey) != before; changed != step.changes {
			t.Errorf("%s: changed is %v, want %v", step.name, changed, step.changes)
		}
	}
}
