package backup

import (
	"errors"
	"path/filepath"
	"testing"

	"eucad/store"
	"eucad/store/cloud"
	"eucad/store/module/kms"
)

// The object index is copied after the store, so its objects may be under newer key material.
func TestKeysCreatedDuringABackup(t *testing.T) {
	t.Parallel()
	f, tmp, ctx := newFrontEnd(t), t.TempDir(), t.Context()
	var rotated kms.Key
	f.change(func(tx store.Tx) error {
		rotated = kms.NewKey(tx.Rx, "us-east-1", "a")
		return rotated.Save(ctx, tx)
	})
	if _, err := copyDatabases(t.Context(), f.dir, nil, tmp, records); err != nil {
		t.Fatal(err)
	}
	ciphertexts := map[string][]byte{} // by plaintext
	f.change(func(tx store.Tx) error {
		created, err := kms.ManagedKey(ctx, tx, "us-east-1", "a", "s3")
		err = errors.Join(err, rotated.RotateOnDemand(tx.Rx), rotated.Save(ctx, tx))
		for text, k := range map[string]kms.Key{"created": created, "rotated": rotated} {
			if err == nil {
				ciphertexts[text], err = k.Encrypt(tx.Rx, []byte(text), nil)
			}
		}
		return err
	})
	if complete, err := addNewerKMSKeys(ctx, f.dir, tmp); err != nil || !complete {
		t.Fatalf("complete: %v, %v", complete, err)
	}

	f.change(func(tx store.Tx) error {
		k := kms.NewKey(tx.Rx, "us-east-1", "b")
		return errors.Join(store.Accounts.Put(ctx, tx, cloud.Account{ID: "b", Name: "bob"}), k.Save(ctx, tx))
	})
	if complete, err := addNewerKMSKeys(ctx, f.dir, tmp); err != nil || complete {
		t.Fatalf("with the key of a newer account, complete: %v, %v", complete, err)
	}

	if err := copyInto(tmp, filepath.Join(f.dir, StoreFile+store.KeySuffix)); err != nil {
		t.Fatal(err)
	}
	copied := &frontEnd{t: t, dir: tmp}
	copied.change(func(tx store.Tx) error {
		for want, ciphertext := range ciphertexts {
			k, m, err := kms.KeyOf(ctx, tx.Rx, ciphertext)
			if err != nil {
				return err
			}
			if got, err := k.Decrypt(tx.Rx, m, nil); err != nil || string(got) != want {
				t.Errorf("decrypted %q, %v; want %q", got, err, want)
			}
		}
		return nil
	})
}
