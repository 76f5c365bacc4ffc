package kms

import (
	"context"
	"fmt"

	"eucad/store"
)

// Verify returns an error if a stored ciphertext is damaged, whatever the state of its key.
// Once the key is deleted, it can only check the header.
func Verify(ctx context.Context, rx store.Rx, ciphertext []byte, c Context) error {
	k, m, err := KeyOf(ctx, rx, ciphertext)
	if err == nil {
		_, err = k.open(rx, m, c)
	}
	if Unavailable(err) {
		return nil
	}
	return err
}

// KeyOf parses a ciphertext and returns the key that it names.
func KeyOf(ctx context.Context, rx store.Rx, ciphertext []byte) (Key, Ciphertext, error) {
	m, err := ParseCiphertext(ciphertext)
	if err != nil {
		return Key{}, m, err
	}
	k, err := getKey(ctx, rx, m.KeyID)
	return k, m, err
}

func getKey(ctx context.Context, rx store.Rx, id string) (Key, error) {
	k, ok, err := keys.Find(ctx, rx, id)
	if err == nil && !ok {
		err = NotFound(id)
	}
	return k, err
}

// Encrypt encrypts with the newest material of k, which must be enabled.
func (k *Key) Encrypt(rx store.Rx, plaintext []byte, c Context) ([]byte, error) {
	if err := k.CheckUse("Encrypt", Symmetric); err != nil {
		return nil, err
	}
	rotation := uint32(len(k.Materials) - 1)
	material, err := k.material(rx, rotation)
	if err != nil {
		return nil, fmt.Errorf("encrypt with %s: %w", k.ARN, err)
	}
	return sealMessage(material, k.ID, rotation, plaintext, c)
}

// Decrypt decrypts a message of any rotation of k, which must be enabled.
func (k *Key) Decrypt(rx store.Rx, m Ciphertext, c Context) ([]byte, error) {
	if err := k.CheckUse("Decrypt", Symmetric); err != nil {
		return nil, err
	}
	return k.open(rx, m, c)
}

func (k *Key) open(rx store.Rx, m Ciphertext, c Context) ([]byte, error) {
	if k.Kind() != DefaultKind || int64(m.rotation) >= int64(len(k.Materials)) {
		return nil, invalidCiphertext()
	}
	material, err := k.material(rx, m.rotation)
	if err != nil {
		return nil, fmt.Errorf("decrypt with %s: %w", k.ARN, err)
	}
	plaintext, err := m.open(material, c)
	for _, sealed := range k.Materials[m.rotation].Alternates {
		if err == nil {
			break
		}
		if material, err = rx.Unseal(sealed, k.sealLabel(m.rotation)); err == nil {
			plaintext, err = m.open(material, c)
		}
	}
	return plaintext, err
}
