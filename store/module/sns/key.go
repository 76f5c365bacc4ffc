package sns

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"

	"eucad/store"
)

// SigningKey returns the key that signs all notifications, and creates it on first use.
func SigningKey(ctx context.Context, db *store.DB) (*rsa.PrivateKey, error) {
	der, err := db.SecretSetting(ctx, "sns-signing-key", func() ([]byte, error) {
		key, err := rsa.GenerateKey(rand.Reader, 2048)
		if err != nil {
			return nil, err
		}
		return x509.MarshalPKCS1PrivateKey(key), nil
	})
	if err != nil {
		return nil, err
	}
	return x509.ParsePKCS1PrivateKey(der)
}
