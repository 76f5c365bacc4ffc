package store

import (
	"context"
	"encoding/hex"

	"eucad/store/sql/sqlite"
)

// IdentityKeySetting is the SecretSetting that signs instance identity documents. Verifiers pin its certificate.
const IdentityKeySetting = "identity-document-key"

// SecretSetting returns an encrypted setting. On first use it stores the result of create, which runs outside any
// transaction because generating a key is slow.
func (db *DB) SecretSetting(ctx context.Context, key string, create func() ([]byte, error)) ([]byte, error) {
	var stored string
	err := db.Read(ctx, func(rx Rx) (err error) {
		stored, err = rx.Setting(ctx, key)
		return err
	})
	if err == nil && stored == "" {
		var secret []byte
		if secret, err = create(); err != nil {
			return nil, err
		}
		err = db.Write(ctx, func(tx Tx) (err error) {
			if stored, err = tx.Setting(ctx, key); err != nil || stored != "" {
				return err
			}
			stored = hex.EncodeToString(tx.Seal(secret, key))
			return tx.PutSetting(ctx, key, stored)
		})
	}
	if err != nil {
		return nil, err
	}
	sealed, _ := hex.DecodeString(stored) // Unseal reports any damage
	return db.Unseal(sealed, key)
}

// keepSecretSetting gives a restored store a SecretSetting that was first used later.
func (r *Restoration) keepSecretSetting(ctx context.Context, key string) error {
	stored, err := r.Setting(ctx, key)
	if err != nil || stored != "" {
		return err
	}
	intact := r.ReadNewest(func(c *sqlite.Conn) error {
		if err := c.Row(`SELECT value FROM setting WHERE key = ?`, key).Scan(&stored); err != nil {
			return err
		}
		sealed, _ := hex.DecodeString(stored) // Unseal reports any damage
		_, err := r.Unseal(sealed, key)
		return err
	})
	if !intact {
		return nil
	}
	return r.PutSetting(ctx, key, stored)
}
