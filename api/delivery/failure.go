package delivery

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"eucad/store/base/backoff"
	"eucad/store/cloud"
)

// ErrObsolete is a Sender's answer for a delivery that is no longer wanted. It does not count as a failure.
var ErrObsolete = errors.New("the delivery is no longer wanted")

// invalidPayload is Lambda's code for an event that is no JSON.
const invalidPayload = "InvalidRequestContentException"

var errExpired = errors.New("the message has reached its maximum age")

// A verdict is an error with a Sender's decision about it.
type verdict struct {
	error
	delay     time.Duration
	temporary bool
}

func (v verdict) Unwrap() error { return v.error }

// RetryAfter is a Sender's answer if it has its own schedule of retries.
func RetryAfter(delay time.Duration, err error) error { return verdict{err, delay, true} }

// Permanent is a Sender's answer if no retry should follow.
func Permanent(err error) error { return verdict{error: err} }

// A rejection is a failure that no API has answered with.
type rejection struct{ reason, message string }

func (r rejection) Error() string { return r.message }

// Reject returns a final error, of which Describe returns the arguments.
func Reject(reason, message string) error { return Permanent(rejection{reason, message}) }

// maxBackOff spreads EventBridge's 185 retries over about a day.
const maxBackOff = 10 * time.Minute

// retryDelay reports whether err is worth another attempt, and when.
func retryDelay(err error, attempts int) (delay time.Duration, temporary bool) {
	if v, ok := errors.AsType[verdict](err); ok {
		return v.delay, v.temporary
	}
	code := cloud.FaultCode(err)
	delay = backoff.After(attempts, time.Second, maxBackOff)
	return delay/2 + rand.N(delay/2),
		err != nil && (code == "" || isThrottling(err) || containsAny(code, "Unavailable", "Internal", "Blocked"))
}

// Temporary reports whether an error of Send says nothing about the target's existence or policy.
func Temporary(err error) bool {
	_, temporary := retryDelay(err, 0)
	return temporary
}

// Each service has its own spelling of these codes.
func isThrottling(err error) bool {
	return containsAny(cloud.FaultCode(err), "Throttl", "LimitExceeded", "OverLimit", "TooManyRequests")
}

func containsAny(s string, parts ...string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(s, part) })
}

// Describe returns what a source's owner may know of an error, with one of EventBridge's codes for dead letters.
func Describe(err error) (code, message string) {
	if r, ok := errors.AsType[rejection](err); ok {
		return r.reason, r.message
	}
	switch f, ok := errors.AsType[*cloud.Fault](err); {
	case errors.Is(err, errExpired):
		return "TIMEOUT", errExpired.Error()
	case errors.Is(err, ErrFull):
		return "THROTTLING", ErrFull.Error()
	case !ok:
		return "ERROR_FROM_TARGET", "The target did not accept the message."
	case errors.Is(err, errRole):
		return "FAILED_TO_ASSUME_ROLE", f.Msg
	case containsAny(f.Code, "AccessDenied", "Authorization"):
		return "NO_PERMISSIONS", f.Msg
	case containsAny(f.Code, "NotFound", "NotExist", "NonExistent"):
		return "NO_RESOURCE", f.Msg
	case f.Code == invalidPayload:
		return "INVALID_JSON", f.Msg
	case isThrottling(err):
		return "THROTTLING", f.Msg
	default:
		return "ERROR_FROM_TARGET", f.Code + ": " + f.Msg
	}
}
