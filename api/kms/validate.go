package kms

import (
	"eucad/store/cloud"
	"eucad/store/kms"
)

// Limits of an encryption context, whose pairs become condition keys.
const (
	maxContextPairs = 100
	maxContextBytes = 8 << 10
)

// violation returns the Fault for a member that breaks a constraint of AWS's model. It does not repeat
// the member's value, which may be a secret.
func violation(member, constraint string, args ...any) error {
	return cloud.Faultf("ValidationException",
		"1 validation error detected: Value at '"+member+"' failed to satisfy constraint: Member must "+constraint, args...)
}

func checkLength(member string, length, low, high int) error {
	if length < low || length > high {
		return violation(member, "have length between %d and %d", low, high)
	}
	return nil
}

func checkRange(member string, value, low, high int) error {
	if value < low || value > high {
		return violation(member, "have value between %d and %d", low, high)
	}
	return nil
}

func unsupported(feature string) error {
	return cloud.Faultf("UnsupportedOperationException",
		"This cloud does not support %s. It has only single-Region symmetric encryption keys.", feature)
}

func valueOr[T any](p *T, otherwise T) T {
	if p == nil {
		return otherwise
	}
	return *p
}

func aliasNotSupported() error {
	return cloud.Faultf("InvalidArnException", "Key aliases are not supported for this operation.")
}

func checkContext(c kms.Context) error {
	size := 0
	for key, value := range c {
		size += len(key) + len(value)
	}
	if len(c) > maxContextPairs || size > maxContextBytes {
		return violation("encryptionContext", "have at most %d pairs and %d bytes", maxContextPairs, maxContextBytes)
	}
	return nil
}

// dryRun returns the Fault that ends a successful dry run, and so rolls back its transaction.
func dryRun(requested bool) error {
	if requested {
		return cloud.Faultf("DryRunOperationException", "The request would have succeeded, but the DryRun option is set.")
	}
	return nil
}
