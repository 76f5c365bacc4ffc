package resource

import (
	"errors"
	"strings"
	"time"

	"eucad/store/cloud"
)

// A Waiting error asks for the handler to be run again later.
type Waiting struct {
	Reason string    // shown if the wait times out
	Until  time.Time // if set, the handler limits the wait itself, and ends it by then

	cause error
}

func (w *Waiting) Error() string { return w.Reason }

// Wait returns the error of a handler that waits. The step fails if it makes no progress for too long.
func Wait(reason string) error { return &Waiting{Reason: reason} }

// WaitUntil is Wait for a handler that has its own deadline.
func WaitUntil(deadline time.Time, reason string) error {
	return &Waiting{Reason: reason, Until: deadline}
}

// Retry is Wait after the error of a Write, which is then tried again.
func Retry(err error) error { return &Waiting{Reason: Describe(err), cause: err} }

const failure = "ValidationError"

// Failf returns the error of a handler that fails. An error that is not a Fault is retried, like a full disk.
func Failf(format string, args ...any) error { return cloud.Faultf(failure, format, args...) }

// Describe returns a Fault as a status reason shows it.
func Describe(err error) string {
	f, ok := errors.AsType[*cloud.Fault](err)
	switch {
	case !ok:
		return "An internal error has occurred. The operator's log has the cause."
	case f.Code == failure:
		return f.Msg
	}
	return f.Msg + " (Error Code: " + f.Code + ")"
}

// IsThrottled reports whether a call was refused for now, whatever it asked for.
func IsThrottled(err error) bool {
	return listed(cloud.TooManyCalls+" SlowDown Blocked Unavailable ServiceUnavailable", cloud.FaultCode(err))
}

// NotFound reports whether an error says that a resource does not exist.
func NotFound(err error) bool { return codeHas(err, "NotFound NoSuch NonExistent DoesNotExist") }

// inUse reports whether an error says that something still depends on a resource.
func inUse(err error) bool { return codeHas(err, "DependencyViolation InUse") }

func codeHas(err error, parts string) bool {
	for part := range strings.FieldsSeq(parts) {
		if strings.Contains(cloud.FaultCode(err), part) {
			return true
		}
	}
	return false
}

// Ignore returns nil if err has one of the listed codes, or says that a resource does not exist and "NotFound" is
// listed.
func Ignore(err error, codes string) error {
	if listed(codes, cloud.FaultCode(err)) || listed(codes, "NotFound") && NotFound(err) {
		return nil
	}
	return err
}
