package ssm

import (
	"cmp"
	"context"
	"encoding/base64"
	"fmt"

	"eucad/store"
	"eucad/store/module/kms"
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

// check is verify, except that it also returns an error if the key is absent.
func (p *Parameter) check(ctx context.Context, rx store.Rx, v Version) error {
	if v.Type != SecureString || v.EncryptedFor == "" {
		return p.verify(ctx, rx, v)
	}
	ciphertext, badText := base64.StdEncoding.DecodeString(v.Value)
	return cmp.Or(badText, kms.Check(ctx, rx, ciphertext, v.EncryptionContext()))
}

// eachUndecryptable calls fn for each version of a SecureString that cannot be decrypted, and says whether that is
// because its key is absent.
func eachUndecryptable(ctx context.Context, rx store.Rx, fn func(name string, absent bool, why error)) error {
	return eachVersion(ctx, rx, func(account, name string, v Version) {
		p := Parameter{AccountID: account, Name: name}
		if err := p.check(ctx, rx, v); err != nil {
			fn(fmt.Sprintf("%s (version %d)", rowID(account, name), v.Number), p.verify(ctx, rx, v) == nil, err)
		}
	})
}

func (p *Parameter) damaged(v Version, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("decrypt version %d of parameter %s of account %s: %w", v.Number, p.Name, p.AccountID, err)
}

// eachKeyUse calls fn with the KMS key ID of each version of each SecureString in the cloud.
func eachKeyUse(ctx context.Context, r store.Reader, fn func(account, name, keyID string)) error {
	return eachVersion(ctx, r, func(account, name string, v Version) {
		ciphertext, _ := base64.StdEncoding.DecodeString(v.Value) // eucad check reports damage
		if m, err := kms.ParseCiphertext(ciphertext); err == nil && v.Type == SecureString {
			fn(account, name, m.KeyID)
		}
	})
}

func eachVersion(ctx context.Context, r store.Reader, visit func(account, name string, v Version)) error {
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
