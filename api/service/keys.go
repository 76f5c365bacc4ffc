package service

import (
	"context"

	"eucad/store"
)

// Keys are KMS keys as other services use them, inside their own transactions. Each use is authorized for
// the caller of ctx, which should come from authz.Via. Errors have KMS's codes, such as DisabledException.
type Keys interface {
	// Find returns the ARN of the key that a key ID, an alias or the ARN of either names, and whether it exists.
	// It does not find asymmetric and HMAC keys, which the other methods refuse with InvalidKeyUsageException.
	Find(ctx context.Context, rx store.Rx, account, name string) (arn string, ok bool, err error)

	// Managed returns the ARN of the key alias/aws/SERVICE of an account, and creates it on first use.
	Managed(ctx context.Context, tx store.Tx, account, service string) (arn string, err error)

	// Authorize returns a Fault if the key is not enabled, or the caller may not use it in this way.
	Authorize(ctx context.Context, rx store.Rx, use KeyUse) error

	// CheckManaged returns a Fault if a policy explicitly denies the caller a use of its account's key
	// alias/aws/SERVICE, which need not exist yet. It ignores use.ARN.
	CheckManaged(ctx context.Context, rx store.Rx, service string, use KeyUse) error

	// Encrypt is Authorize, and then encrypts a key or another small secret.
	Encrypt(ctx context.Context, rx store.Rx, use KeyUse, plaintext []byte) ([]byte, error)

	// Decrypt opens what Encrypt returned. It needs kms:Decrypt and the same encryption context.
	Decrypt(ctx context.Context, rx store.Rx, ciphertext []byte, encryptionContext map[string]string) ([]byte, error)
}

// A KeyUse is an action with a key.
type KeyUse struct {
	ARN     string
	Action  string            // as AWS's service would call it: "GenerateDataKey"
	Context map[string]string // the encryption context
}
