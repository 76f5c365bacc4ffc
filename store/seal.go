package store

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"eucad/store/base/file"
)

// A sealer encrypts secrets with a key that lies in a file beside the store, so
// that a copy of the database alone does not give them away: those of access keys
// and of secretSettings, user data, and what consoles say. All else is in the
// clear: names, addresses, tags, keys' public halves, who did what.
type sealer struct {
	aead cipher.AEAD
	key  []byte // for deriving other keys
}

// KeySuffix makes the name of its key's file of that of a store.
const KeySuffix = ".key"

// keySize is that of a key in bytes: AES-256.
const keySize = 32

// keyWithout refuses to begin a new store where one was lost. A key is made when
// its store has its tables, so that no crash leaves one without the other.
func keyWithout(ctx context.Context, c *conn, store string) error {
	if _, err := os.Stat(store + KeySuffix); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if tables, err := (Rx{c: c}).texts(ctx, c.dialect.tables); err != nil || len(tables) > 0 {
		return err
	}
	if c.file == nil {
		return fmt.Errorf("the database is empty, but %s is the key of an existing cloud. Check the database's URL; "+
			"move a cloud from SQLite with eucad database migrate; or restore a backup with eucad restore. "+
			"Do not delete the key", store+KeySuffix)
	}
	return fmt.Errorf("the store is empty but its key file exists, so the cloud's store was lost. Restore a backup "+
		"with eucad restore; or, to create a new cloud, move %s elsewhere. Do not delete it: only this key decrypts "+
		"the old cloud's encrypted S3 objects", store+KeySuffix)
}

// openSealer reads the key of a store, or makes it for a store without secrets.
func openSealer(ctx context.Context, c *conn, store string) (sealer, error) {
	name := store + KeySuffix
	key, err := os.ReadFile(name)
	if errors.Is(err, fs.ErrNotExist) {
		var sealed bool
		// Access keys may all have been deleted. The setting tells of secrets since the first start; see sealOld.
		if err := c.queryRow(ctx, `SELECT EXISTS (SELECT id FROM access_key) OR
			EXISTS (SELECT key FROM setting WHERE key IN (?, ?))`, sealedSetting, keyCheckSetting).Scan(&sealed); err != nil {
			return sealer{}, err
		}
		if sealed && c.file == nil {
			return sealer{}, fmt.Errorf("the database holds a cloud, but its key file %s is missing: join this host "+
				"as a front end, or copy the file from another front end", name)
		}
		if sealed {
			return sealer{}, fmt.Errorf("the store's key file %s is missing, and the secrets cannot be decrypted "+
				"without it: restore it from a backup (eucad restore)", name)
		}
		key = make([]byte, keySize)
		rand.Read(key)
		key, err = file.Make(name, key)
	}
	if err != nil {
		return sealer{}, fmt.Errorf("store key: %w", err)
	}
	if len(key) != keySize {
		return sealer{}, fmt.Errorf("the store's key file %s has %d bytes instead of %d: restore it from a backup "+
			"(eucad restore)", name, len(key), keySize)
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return sealer{}, fmt.Errorf("store key: %w", err)
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return sealer{aead, key}, err
}

// keyCheckSetting holds a sealed constant, which only the right key opens.
const keyCheckSetting = "key-check"

// checkKey refuses the key of another cloud. With PostgreSQL each front end has its own copy of the key, and one
// with a wrong copy would seal secrets that no other can read.
func checkKey(ctx context.Context, c *conn, store string) error {
	if c.file != nil {
		return nil
	}
	tx := Tx{Rx{c: c}}
	check, err := tx.Setting(ctx, keyCheckSetting)
	if err == nil && check == "" { // the store is new, or was copied from SQLite
		err = trySecrets(ctx, tx.Rx)
		if err == nil {
			err = tx.PutSetting(ctx, keyCheckSetting, "1")
		}
	}
	if errors.Is(err, ErrWrongKey) {
		return fmt.Errorf("%s is not the key of the cloud in this database: check the database's URL, or copy the "+
			"file from another front end", store+KeySuffix)
	}
	return err
}

// trySecrets opens the secret settings and one access key.
func trySecrets(ctx context.Context, rx Rx) error {
	for _, key := range secretSettings {
		if _, err := rx.Setting(ctx, key); err != nil {
			return err
		}
	}
	k, ok, err := AccessKeys.First(ctx, rx, AccessKeys.core.all+" LIMIT 1")
	if ok {
		_, err = rx.Unseal(k.Sealed, k.ID)
	}
	return err
}

// Seal encrypts a secret with the key of the store. Unseal needs the same label, so use the
// id of the row: a secret that is copied to another row then does not open.
func (rx Rx) Seal(secret []byte, label string) []byte { return rx.c.seal.seal(secret, label) }

// Unseal decrypts what Seal returned.
func (rx Rx) Unseal(sealed []byte, label string) ([]byte, error) {
	return rx.c.seal.open(sealed, label)
}

// DeriveKey returns a 256-bit key that depends only on the store's key and on label.
func (rx Rx) DeriveKey(label string) []byte { return rx.c.seal.derive(label) }

// DeriveKey is Rx.DeriveKey for data that is stored outside the database.
func (db *DB) DeriveKey(label string) []byte { return db.seal.derive(label) }

func (s sealer) derive(label string) []byte {
	mac := hmac.New(sha256.New, s.key)
	mac.Write([]byte(label))
	return mac.Sum(nil)
}

// SettingKey returns the key of this store's secret settings.
func (rx Rx) SettingKey() SettingKey { return SettingKey{rx.c.seal} }

// Seal is Rx.Seal for a secret that is stored outside the database.
func (db *DB) Seal(secret []byte, label string) []byte { return db.seal.seal(secret, label) }

// Unseal decrypts what Seal returned.
func (db *DB) Unseal(sealed []byte, label string) ([]byte, error) { return db.seal.open(sealed, label) }

// seal encrypts secret; what must be said again to open it.
func (s sealer) seal(secret []byte, what string) []byte {
	return s.aead.Seal(nil, nil, secret, []byte(what))
}

// ErrWrongKey is in the chain of the error for a secret that cannot be decrypted.
var ErrWrongKey = errors.New("the store's key file does not decrypt it; restore the matching key with eucad restore")

func (s sealer) open(sealed []byte, what string) ([]byte, error) {
	b, err := s.aead.Open(nil, nil, sealed, []byte(what))
	if err != nil {
		return nil, fmt.Errorf("secret of %s: %w: %w", what, ErrWrongKey, err)
	}
	return b, nil
}

// sealedSetting is there once nothing of an older eucad lies in the clear any more.
const sealedSetting = "sealed"

// sealOld seals what an eucad without a key left in the clear.
func sealOld(ctx context.Context, tx Tx) (err error) {
	for _, key := range secretSettings {
		v, serr := tx.Setting(ctx, key)
		if serr == nil && v != "" {
			serr = tx.PutSetting(ctx, key, v)
		}
		err = errors.Join(err, serr)
	}
	for _, m := range tx.c.modules {
		if m.SealPlaintext != nil && err == nil {
			err = m.SealPlaintext(ctx, tx)
		}
	}
	return err
}
