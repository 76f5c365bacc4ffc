// Package backoff computes retry delays that double up to a limit.
//
// It neither waits nor keeps state, because callers use different clocks, and some store their delay in a row.
package backoff

import "time"

// Next returns twice the last delay, but at least first and at most limit. Pass 0 for last to start again.
func Next(last, first, limit time.Duration) time.Duration {
	if last > limit/2 { // doubling could overflow
		return limit
	}
	return min(max(2*last, first), limit)
}

// After returns the delay after a number of retries: first, doubled that many times, but at most limit.
func After(retries int, first, limit time.Duration) time.Duration {
	retries = max(retries, 0)
	if first > limit>>retries {
		return limit
	}
	return first << retries
}
