package store

import (
	"crypto/aes"
	"crypto/cipher"
	"encoding/base64"
	"fmt"
	"strings"
)

// A SettingKey seals and unseals rows of the table "setting" for a standby front end, which has the store's key
// file but cannot open the store.
type SettingKey struct{ seal sealer }

// NewSettingKey returns the key for the content of a store's key file.
func NewSettingKey(key []byte) (SettingKey, error) {
	if len(key) != keySize {
		return SettingKey{}, fmt.Errorf("the store's key has %d bytes instead of %d", len(key), keySize)
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return SettingKey{}, err
	}
	aead, err := cipher.NewGCMWithRandomNonce(block)
	return SettingKey{sealer{aead: aead}}, err
}

// Seal returns what the table holds for a secret setting.
func (k SettingKey) Seal(name, value string) string {
	return sealedPrefix + base64.StdEncoding.EncodeToString(k.seal.seal([]byte(value), "setting "+name))
}

// Unseal returns the value of a setting, given what the table holds. A value that is not sealed is unchanged.
func (k SettingKey) Unseal(name, stored string) (string, error) {
	text, sealed := strings.CutPrefix(stored, sealedPrefix)
	if !sealed {
		return stored, nil
	}
	b, err := base64.StdEncoding.DecodeString(text)
	if err == nil {
		b, err = k.seal.open(b, "setting "+name)
	}
	return string(b), err
}

// KnowsMigration reports whether this eucad has a migration that a store's table "migration" names. If not, a newer
// eucad has written that store, and a standby must not try to take it over.
func KnowsMigration(name string) bool {
	_, err := migrations.ReadFile(name)
	return err == nil
}
