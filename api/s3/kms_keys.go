package s3

import (
	"context"

	"eucad/store/object"
)

// kmsKeyPath is where a stored meta has Encryption.KMS.ARN.
const kmsKeyPath = "$.e.m.a"

// KMSKeysOf returns the ARNs of the KMS keys that encrypt the object versions and uploads of a bucket.
func KMSKeysOf(ctx context.Context, s *object.Store, b *object.Bucket) ([]string, error) {
	return s.MetaValues(ctx, b, kmsKeyPath)
}
