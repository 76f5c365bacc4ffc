package ssm

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"

	"eucad/store"
	"eucad/store/kms"
)

// EncryptionContext returns the context with which KMS encrypts a SecureString.
func (v Version) EncryptionContext() map[string]string {
	return map[string]string{"PARAMETER_ARN": v.EncryptedFor}
}

// Unseal returns the plain text of a SecureString that has no EncryptedFor.
func (p *Parameter) Unseal(rx store.Rx, v Version) (string, error) {
	sealed, badText := base64.StdEncoding.DecodeString(v.Value)
	plain, err := rx.Unseal(sealed, versionID(p.AccountID, p.Name, v.Number))
	return string(plain), p.damaged(v, cmp.Or(badText, err))
}

// verify returns an error if v is a damaged SecureString. A key that is disabled or deleted is no damage.
func (p *Parameter) verify(ctx context.Context, rx store.Rx, v Version) error {
	switch {
	case v.Type != SecureString:
		return nil
	case v.EncryptedFor == "":
		_, err := p.Unseal(rx, v)
		return err
	}
	ciphertext, badText := base64.StdEncoding.DecodeString(v.Value)
	return p.damaged(v, cmp.Or(badText, kms.Verify(ctx, rx, ciphertext, v.EncryptionContext())))
}

func (p *Parameter) damaged(v Version, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("decrypt version %d of parameter %s of account %s: %w", v.Number, p.Name, p.AccountID, err)
}

// EachKeyUse calls fn with the KMS key ID of each version of each SecureString in the cloud.
func EachKeyUse(ctx context.Context, r store.Reader, fn func(account, name, keyID string)) error {
	visit := func(account, name string, v Version) {
		ciphertext, _ := base64.StdEncoding.DecodeString(v.Value) // eucad check reports damage
		if m, err := kms.ParseCiphertext(ciphertext); err == nil && v.Type == SecureString {
			fn(account, name, m.KeyID)
		}
	}
	latest, err := parameters.All(ctx, r)
	if err != nil {
		return err
	}
	for _, p := range latest {
		visit(p.AccountID, p.Name, p.Latest)
	}
	history, err := versions.All(ctx, r)
	for _, e := range history {
		visit(e.AccountID, e.Name, e.Version)
	}
	return err
}
