package kms

import (
	"cmp"
	"context"

	"eucad/api/query"
	"eucad/api/service"
	"eucad/store/cloud"
	"eucad/store/module/kms"
)

// Limits of an encryption context, whose pairs become condition keys.
const (
	maxContextPairs = 100
	maxContextBytes = 8 << 10
)

func invalid(format string, args ...any) error {
	return cloud.Faultf("ValidationException", format, args...)
}

func aliasNotSupported() error {
	return cloud.Faultf("InvalidArnException", "Key aliases are not supported for this operation.")
}

func checkContext(ctx context.Context, c kms.Context) error {
	size := 0
	for key, value := range c {
		size += len(key) + len(value)
	}
	if len(c) > maxContextPairs || size > maxContextBytes {
		return service.Violation(ctx, "encryptionContext", "have at most %d pairs and %d bytes",
			maxContextPairs, maxContextBytes)
	}
	return nil
}

// finish returns the error of an action with the members GrantTokens and DryRun. A successful dry run ends with a
// Fault, which rolls back its transaction.
func finish(err error, tokens []string, dryRun *bool) error {
	if err = cmp.Or(err, checkTokens(tokens)); err == nil && query.Val(dryRun) {
		return cloud.Faultf("DryRunOperationException", "The request would have succeeded, but the DryRun option is set.")
	}
	return err
}
