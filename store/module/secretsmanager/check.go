package secretsmanager

import (
	"context"
	"fmt"

	"eucad/store"
	"eucad/store/module/kms"
)

// eachValue visits all values in the cloud, and holds one in memory at a time.
func eachValue(ctx context.Context, r store.Reader, visit func(s *Secret, versionID string, ciphertext []byte)) error {
	all, err := secrets.All(ctx, r)
	for _, s := range all {
		for _, v := range s.Versions {
			ciphertext, err := s.Ciphertext(ctx, r, v)
			if err != nil {
				return err
			}
			visit(&s, v.ID, ciphertext)
		}
	}
	return err
}

// checkValues reports values that are missing or damaged. A key that is disabled or deleted is no damage.
func checkValues(ctx context.Context, rx store.Rx) (problems []string, err error) {
	err = eachValue(ctx, rx, func(s *Secret, id string, ciphertext []byte) {
		if err := kms.Verify(ctx, rx, ciphertext, s.EncryptionContext(id)); err != nil {
			problems = append(problems, fmt.Sprintf("version %q of the secret %s is missing or damaged: %v", id, s.ARN, err))
		}
	})
	return problems, err
}

func eachUndecryptable(ctx context.Context, rx store.Rx, fn func(name string, absent bool, why error)) error {
	return eachValue(ctx, rx, func(s *Secret, id string, ciphertext []byte) {
		c := s.EncryptionContext(id)
		if err := kms.Check(ctx, rx, ciphertext, c); err != nil {
			fn(fmt.Sprintf("%s/%s (version %q)", s.AccountID, s.Name, id), kms.Verify(ctx, rx, ciphertext, c) == nil, err)
		}
	})
}

func eachKeyUse(ctx context.Context, r store.Reader, fn func(account, name, keyID string)) error {
	return eachValue(ctx, r, func(s *Secret, _ string, ciphertext []byte) {
		if m, err := kms.ParseCiphertext(ciphertext); err == nil { // checkValues reports damage
			fn(s.AccountID, s.Name, m.KeyID)
		}
	})
}
