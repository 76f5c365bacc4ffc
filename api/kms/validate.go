package kms

import "eucad/store/cloud"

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
