package s3

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"eucad/store"
)

// kmsKeyNames returns the values of s3:x-amz-server-side-encryption-aws-kms-key-id: the ARN of the key that will
// encrypt an upload. The header counts as well, because stored policies may require an alias or a key ID.
func (x keyContext) kmsKeyNames() []string {
	sent := present(x.header(kmsKeyHeader))
	if x.bucket == nil || x.action != "s3:PutObject" && !x.creating {
		return sent
	}
	return slices.Compact(append(present(x.effectiveKey()), sent...))
}

// effectiveKey returns "" for an upload without a KMS key.
func (x keyContext) effectiveKey() (arn string) {
	c := x.c
	if c.params.Has("uploadId") {
		if m := x.upload(); m != nil && m.hasKMSKey() {
			return m.Encryption.KMS.ARN
		}
		return ""
	}
	config := encryptionOf(x.bucket)
	key, ok := c.chooseKMSKey(x.bucket, config)
	if !ok {
		return ""
	}
	// Unlike with noteError, no failure may pass for a missing key.
	x.err = cmp.Or(x.err, c.readStore(func(rx store.Rx) (err error) {
		arn, _, err = c.s.deps.Keys.Find(c.Context(), rx, key.account, key.name)
		if arn != "" && strings.Contains(key.name, ":alias/") && !c.mayUse(rx, key, config) {
			arn = "" // a policy must not reveal what another account's alias names; the upload fails anyway
		}
		return err
	}))
	return cmp.Or(arn, key.name) // alias/aws/s3 has no ARN before its first use
}

func (c *call) mayUse(rx store.Rx, key kmsKey, config encryptionConfig) bool {
	e, err := c.newKMSEncryption(config)
	return err == nil && c.s.deps.Keys.Authorize(c.viaS3(), rx, c.keyUse(key, e)) == nil
}

type transactionKey struct{}

// inTransaction returns the context of a call that another service makes in its transaction, which must not open
// a second one.
func inTransaction(ctx context.Context, rx store.Rx) context.Context {
	return context.WithValue(ctx, transactionKey{}, rx)
}

func (c *call) readStore(read func(store.Rx) error) error {
	if rx, ok := c.Context().Value(transactionKey{}).(store.Rx); ok {
		return read(rx)
	}
	return c.s.deps.DB.Read(c.Context(), read)
}
